import {
  type Configuration,
  DecodeError,
  type LogIndex,
  logIndex,
  type NodeId,
} from '../../../common/base/index.ts';
import {
  type CommandOutline,
  expandedBytes,
  isPartOfTransaction,
  outlineOf,
  READ_LEASES,
} from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import type { OtherMembers } from '../peers/other-members.ts';
import type { ReadQuorum } from '../shared-reads/read-quorum.ts';
import type { SharedReadState } from '../shared-reads/shared-read-state.ts';

/** The pages of a larger entry are not listed: reads under the lease then wait until it is applied. */
const LISTED_BYTES_MAX = 1024 * 1024;
const NEVER = Number.NEGATIVE_INFINITY;

export interface ReadStateNode extends NodeContext {
  readonly otherMembers: OtherMembers;
  readonly cluster: { readonly name: string; differs(name: string): boolean };
}

/** Keeps `SharedReadState` equal to the Raft state. A step that changes nothing for reads costs a few comparisons. */
export class ReadStateWriter {
  readonly #node: ReadStateNode;
  readonly #shared: SharedReadState;
  // The Raft state from which the published quorum was derived.
  #term = 0;
  #leader: NodeId = 0n;
  #configuration: Configuration | undefined;
  #canConfirmWithPartner = false;
  #canConfirmAlone = false;
  #cluster = '';
  /** False if a member may be a C node, which votes immediately after a restart and so breaks a lease (M7). */
  #mayLease = false;
  #index = logIndex(0);
  #listedAfter = logIndex(0);
  #until = NEVER;

  constructor(node: ReadStateNode, shared: SharedReadState) {
    this.#node = node;
    this.#shared = shared;
  }

  /** Called after each Raft step, before its output is carried out. `isRead` = reads under the lease are expected. */
  update(isRead: boolean): void {
    const { raft, cluster, options } = this.#node;
    const isSame =
      raft.term === this.#term &&
      raft.leader === this.#leader &&
      raft.configurations.current === this.#configuration &&
      raft.canConfirmWithPartner === this.#canConfirmWithPartner &&
      raft.canConfirmAlone === this.#canConfirmAlone &&
      cluster.name === this.#cluster;
    if (!isSame) this.reset();
    if (this.#canConfirmAlone) this.#shared.recordStep();
    const until = isRead && this.#mayLease ? raft.leasedUntil : NEVER;
    // The index comes first, so that a new lease is never seen with an old index.
    if (raft.role === 'leader' || until !== NEVER) this.#advance(raft.leasedIndex);
    if (until === this.#until) return;
    this.#until = until;
    this.#shared.setLease(until, options.clock);
  }

  /** Publishes the quorum anew, and no lease until the next `update`. */
  reset(): void {
    const { raft, otherMembers, cluster, stopping } = this.#node;
    this.#term = raft.term;
    this.#leader = raft.leader;
    this.#configuration = raft.configurations.current;
    this.#canConfirmWithPartner = raft.canConfirmWithPartner;
    this.#canConfirmAlone = raft.canConfirmAlone;
    this.#cluster = cluster.name;
    this.#mayLease = !stopping && (raft.role !== 'leader' || otherMembers.allQuorate);
    this.#index = raft.leasedIndex;
    this.#listedAfter = this.#index;
    this.#until = NEVER;
    this.#shared.setQuorum(this.#quorum(), this.#index);
  }

  #quorum(): ReadQuorum | undefined {
    const { raft, otherMembers, cluster, stopping } = this.#node;
    const { term, id, configurations } = raft;
    const isReplica = this.#node.options.replicaOf !== undefined;
    const partners =
      isReplica && raft.canConfirmWithPartner
        ? configurations.current.members.filter((member) => member.id === raft.leader)
        : raft.partners;
    const isLeader = raft.role === 'leader';
    // Only the leader knows the abilities of all members. A follower relies on it to refuse while any lacks this one.
    const isKnown = isLeader
      ? otherMembers.allCan(READ_LEASES)
      : otherMembers.can(raft.leader, READ_LEASES);
    const hasMajority = raft.canConfirmAlone || (partners.length > 0 && isKnown);
    if (stopping || !hasMajority) return undefined;
    const followers = isReplica
      ? configurations.current.members.filter(
          ({ id, role }) => role === 'voter' && id !== raft.leader,
        )
      : [];
    return { term, id, cluster: cluster.name, isLeader, isReplica, partners, followers };
  }

  /** Publishes a new index. The pages of the new entries are listed only while a lease is published. */
  #advance(index: LogIndex): void {
    if (index === this.#index) return;
    const isListed =
      this.#until !== NEVER &&
      index > this.#index &&
      this.#index + 1 >= this.#node.raft.log.firstCachedIndex;
    if (isListed) this.#list(logIndex(this.#index + 1), index);
    else this.#listedAfter = index;
    this.#index = index;
    this.#shared.setIndex(index, this.#listedAfter);
  }

  #list(first: LogIndex, last: LogIndex): void {
    const { raft } = this.#node;
    // The commit index that comes with a lease may be beyond this log, or among entries that the leader will replace.
    const isLeadersLog = raft.log.termOf(last) === raft.term;
    const entries = isLeadersLog ? raft.entries(first, last, Number.POSITIVE_INFINITY) : [];
    if (entries.length === 0) this.#listedAfter = last;
    for (const [i, { type, data }] of entries.entries()) {
      if (type !== 'command') continue;
      const index = logIndex(first + i);
      const command = listable(data);
      if (command === undefined) this.#listedAfter = index;
      else this.#shared.listPages(index, command.database, command.pageNumbers);
    }
  }
}

/** Decodes a command if a short list of pages says all that it changes. */
function listable(data: Uint8Array): CommandOutline | undefined {
  // The last entry of a large transaction also makes the pages of the earlier ones visible (M18).
  if (expandedBytes(data) > LISTED_BYTES_MAX || isPartOfTransaction(data)) return undefined;
  try {
    return outlineOf(data);
  } catch (error) {
    // The state machine reports an unreadable command, if it is ever committed.
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

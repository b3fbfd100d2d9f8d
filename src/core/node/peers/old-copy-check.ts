import {
  type Member,
  must,
  type NodeId,
  sameAddress,
  type Timer,
} from '../../../common/base/index.ts';
import { ABILITIES, type WhoAnswer, type WhoQuestion } from '../../../common/wire/index.ts';
import type { Debt } from '../../raft/index.ts';
import { FIRST_RESTORED_INDEX } from '../founded-directory.ts';
import type { DiallingNode } from './dialler.ts';
import type { OwnStarts } from './own-starts.ts';

/** While its directory is suspect, a node queries the others and logs whom it waits for at this interval, in ms. */
const ASK_MS = 1_000;
/** Size limit of `#askers`: more than any cluster has members. */
const ASKERS = 1_000;

const JOIN_ANEW =
  'stop it, rename its directory, and start it with --join and the addresses of other members: it joins under a new id and the old one is removed';
const WAY_OUT = `If one of them is lost, remove it from the cluster. Or give this one up: ${JOIN_ANEW}`;
const ALONE =
  'this node is quarantined: its directory dates from when it was the only voter of its cluster, so it may have served alone since. What was written to it ' +
  `then is in this directory only. To take part again, ${JOIN_ANEW}`;

interface CheckedNode extends DiallingNode {
  readonly isDamaged: boolean;
  readonly hasFollowed: boolean;
  readonly transport: { drop(): void };
  readonly streams: { end(peer: NodeId): void };
}

/**
 * Detects that this node runs on an old copy of its directory, using the starts and acknowledgements that other members
 * remember of it. If they remember more than the directory holds, the node is "in doubt": it stays quarantined until
 * all others have reported their term and log (M19).
 */
export class OldCopyCheck {
  readonly #node: CheckedNode;
  readonly #starts: OwnStarts;
  /** For each member, the mark (a random id chosen at startup) of its current process, if known. */
  readonly #marks = new Map<NodeId, bigint>();
  /**
   * Nodes that have sent a Who request to this process, each with the random id of its own start. A request proves that
   * its sender reaches this process and not a clone. This node's log may be too old to list the senders as members.
   */
  readonly #askers = new Map<NodeId, bigint | undefined>();
  /** Answers of restarted members. Each is recorded only after that member was sent our record of its last start. */
  readonly #untold = new Map<NodeId, WhoAnswer>();
  #isInDoubt = false;
  /** Answers from other nodes since this node began to suspect that its directory is old. */
  readonly #answers = new Map<NodeId, WhoAnswer>();
  /** Log message about a new cluster in which a member continues without this node; undefined = there is none. */
  #leftOutside: string | undefined;
  #settling = false;
  #timer: Timer | undefined;

  constructor(node: CheckedNode, starts: OwnStarts) {
    this.#node = node;
    this.#starts = starts;
  }

  get question(): WhoQuestion {
    const { id, address } = this.#node.options;
    return { id, address, start: this.#starts.record };
  }

  /** Call this when the configuration is known or has changed. */
  start(): void {
    if (this.#isInDoubt || this.#node.stopping) return;
    if (this.#starts.contradictedBy !== 0n && !this.#node.isDamaged) this.#enterDoubt();
  }

  /** Whether node `id` has sent Who to this process. The answer lets `id` detect an old copy of this node later. */
  wasAskedBy(id: NodeId): boolean {
    return this.#askers.has(id);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  answer(question: WhoQuestion): WhoAnswer {
    const { raft, memory } = this.#node;
    const { term, configurations } = raft;
    const { lastIndex } = raft.log;
    memory.refresh();
    const member = this.#members.find(({ id }) => id === question.id);
    const remembered = memory.recall(question.id);
    this.#askedBy(question, member);
    return {
      ...this.question,
      cluster: this.#node.cluster.name,
      abilities: ABILITIES,
      term,
      lastIndex,
      lastTerm: must(raft.log.termOf(lastIndex), 'the last entry has no term'),
      configuration: configurations.current,
      configurationIndex: configurations.index,
      remembered,
    };
  }

  answered(answer: WhoAnswer, address: string): void {
    const { options, raft } = this.#node;
    if (this.#node.stopping || answer.id === options.id) return;
    const isMember = raft.configurations.current.members.some(
      (member) => member.id === answer.id && member.address === address,
    );
    if (isMember) this.#met(answer);
    if (this.#isInDoubt) {
      this.#answers.set(answer.id, answer);
      this.#settle();
      return;
    }
    const { remembered } = answer;
    if (raft.quarantined) return;
    const reason = remembered && this.#starts.contradiction(remembered, raft.log.lastIndex);
    if (reason !== undefined) this.#doubt(answer, reason);
  }

  /**
   * Whether an operator has made a new cluster from a member's data, without this node. The nodes left out may be a
   * majority of the old cluster, which must not come back beside the new one (M20). If this node has followed a leader
   * since it started, the old cluster never ended.
   */
  leavesOutside(answer: WhoAnswer, address: string): boolean {
    const { raft, notice, cluster, hasFollowed, stopping } = this.#node;
    const { id } = this.#node.options;
    const { current, index } = raft.configurations;
    const wasMember = current.members.some(
      (member) => member.id === answer.id && sameAddress(member.address, address),
    );
    const { members } = answer.configuration;
    const isOutside = members.length > 0 && members.every((member) => member.id !== id);
    // A starting node may not know the name of its own cluster.
    const isLater = cluster.differs(answer.cluster) || answer.configurationIndex > index;
    const isRecovered = answer.lastIndex >= FIRST_RESTORED_INDEX && isLater;
    if (!wasMember || !isOutside || !isRecovered || hasFollowed || stopping) return false;
    this.#leftOutside =
      `${address} goes on without this node: the cluster was recovered after the loss of a majority, restored from a backup, or has removed this node. It is ` +
      `quarantined, so that the old cluster does not come back beside the new one. To take part, ${JOIN_ANEW}`;
    notice.say(this.#leftOutside, { id }, 'error');
    if (!this.#isInDoubt && !raft.quarantined) this.#quarantineFor(answer);
    return true;
  }

  #askedBy({ id, start }: WhoQuestion, member: Member | undefined): void {
    const isNewHere = !this.#askers.has(id);
    this.#askers.delete(id);
    this.#askers.set(id, start?.mark);
    // A sender can claim any id, so the number of entries is limited, and the oldest is dropped.
    const [oldest = id] = this.#askers.keys();
    if (this.#askers.size > ASKERS) this.#askers.delete(oldest);
    // The member seems to have restarted. Any sender can claim its id, so verify that at the member's address.
    if (member !== undefined && start !== undefined && start.mark !== this.#marks.get(id)) {
      this.#node.otherMembers.look(member.address);
    }
    const untold = this.#untold.get(id);
    if (untold !== undefined) this.#remember(untold);
    if (isNewHere && this.#isInDoubt) this.#settle();
  }

  #met(answer: WhoAnswer): void {
    const { id, start } = answer;
    if (start === undefined) return;
    const { memory, raft, streams, consensus } = this.#node;
    const mark = this.#marks.get(id) ?? memory.recall(id)?.start.mark;
    this.#marks.set(id, start.mark);
    memory.refresh();
    this.#remember(answer);
    if (mark === undefined || mark === start.mark || raft.role !== 'leader') return;
    streams.end(id);
    consensus.step({ kind: 'restarted', peer: id });
  }

  /** Records a member's new start, but only after the member got our old record, to check its directory against. */
  #remember(answer: WhoAnswer): void {
    const { id, start } = answer;
    if (this.#askers.get(id) !== start?.mark) {
      this.#untold.set(id, answer);
      return;
    }
    this.#untold.delete(id);
    this.#node.memory.found(answer);
  }

  #askAll(): void {
    for (const { address } of this.#others) this.#node.otherMembers.look(address);
  }

  /** Members of the newest configuration in the log or in others' answers, since this node's log may be outdated. */
  get #members(): readonly Member[] {
    const { current, index } = this.#node.raft.configurations;
    let newest = { configuration: current, configurationIndex: index };
    for (const answer of this.#answers.values()) {
      if (answer.configurationIndex > newest.configurationIndex) newest = answer;
    }
    return newest.configuration.members;
  }

  get #others(): readonly Member[] {
    return this.#members.filter(({ id }) => id !== this.#node.options.id);
  }

  #doubt(witness: WhoAnswer, reason: string): void {
    const { options, notice } = this.#node;
    const { id, address, logger } = options;
    this.#answers.set(witness.id, witness);
    // A sole voter is not quarantined, since no other node can lead. It may overwrite entries that non-voters hold.
    if (this.#others.every(({ role }) => role !== 'voter')) {
      this.#answers.clear();
      notice.say(
        `this node is the only voter, and runs on an old copy of its directory: according to ${witness.address}, ${reason}. What was written since ` +
          'is not here any more; that member may have it: see quorate backup --from. Then remove it, and let it join again with another directory',
        { id },
        'error',
      );
      return;
    }
    logger(
      'error',
      `this node runs on an old copy of its directory, or lost a part of it: according to ${witness.address}, ${reason}. It is quarantined: ` +
        'it neither votes nor acknowledges until all other members have said what they have',
      { id, address },
    );
    this.#quarantineFor(witness);
  }

  #quarantineFor(witness: WhoAnswer): void {
    const { consensus, transport } = this.#node;
    consensus.step({ kind: 'quarantine' });
    // Drop the connections, so that queued votes and acknowledgements are never sent.
    transport.drop();
    this.#starts.doubt(witness.id).catch((error: unknown) => this.#node.fatal(error));
    this.#enterDoubt();
    this.#answers.set(witness.id, witness);
  }

  /** Queries all other members now and at intervals, until the quarantine for an old directory ends. */
  #enterDoubt(): void {
    this.#isInDoubt = true;
    this.#askAll();
    this.#timer = this.#node.options.clock.after(ASK_MS, () => {
      if (!this.#isInDoubt) return;
      this.#sayMissing();
      this.#enterDoubt();
    });
  }

  /** Members that have not reported their term and log yet, or have not yet reached this node at its address. */
  get #missing(): readonly Member[] {
    return this.#others.filter(({ id }) => !this.#answers.has(id) || !this.#askers.has(id));
  }

  /** The address listed for this node, if it runs at another one. It may then be a clone of the node running there. */
  get #otherAddress(): string | undefined {
    const { id, address } = this.#node.options;
    const own = this.#members.find((member) => member.id === id);
    return own === undefined || sameAddress(own.address, address) ? undefined : own.address;
  }

  /** Logs why the quarantine lasts. */
  #sayMissing(): void {
    const { options, raft, notice } = this.#node;
    const { id } = options;
    if (this.#leftOutside !== undefined) {
      notice.say(this.#leftOutside, { id }, 'error');
      return;
    }
    // A removed member has nothing to wait for. Its removal is reported elsewhere.
    if (!this.#members.some((member) => member.id === id)) return;
    const names = this.#missing.map(({ address }) => address);
    const listed = this.#otherAddress;
    const text =
      listed === undefined
        ? `this node is quarantined and waits for ${names.join(', ')}. ${WAY_OUT}`
        : `this node is quarantined, since its cluster looks for it at ${listed}: it may be a copy of the member there. Start it there, or rename its directory and start it with --join`;
    notice.say(raft.isOnlyVoter ? ALONE : text, { id });
  }

  /** Ends the quarantine once all others have answered, passing Raft their highest term and the newest voter's log. */
  #settle(): void {
    const others = this.#others;
    const { options, raft, consensus } = this.#node;
    const { id, logger } = options;
    // A sole voter stays quarantined: entries it committed alone may conflict with other members' of the same term.
    if (this.#settling || raft.isOnlyVoter || this.#missing.length > 0) return;
    if (this.#otherAddress !== undefined) return;
    const told = others.flatMap((member) => this.#answers.get(member.id) ?? []);
    const voters = others.filter(({ role }) => role === 'voter').map((member) => member.id);
    const newest = told.filter((answer) => voters.includes(answer.id)).reduce(newerLog, told[0]);
    const debt: Debt = {
      term: told.reduce((highest, { term }) => (term > highest ? term : highest), raft.term),
      lastTerm: newest.lastTerm,
      lastIndex: newest.lastIndex,
    };
    this.#settling = true;
    const remembered = told.flatMap((answer) => answer.remembered ?? []);
    const settled = this.#starts.settle(remembered, debt).then((isStored) => {
      this.#settling = false;
      if (!isStored || this.#node.stopping) return;
      this.#isInDoubt = false;
      this.#answers.clear();
      this.#timer?.cancel();
      logger('info', 'all members have reported their logs: this node takes part again', { id });
      consensus.step({ kind: 'readmit', debt });
      // `OwnStarts.settle` has recorded a new start of this node, so tell the other members about it.
      this.#askers.clear();
      this.#askAll();
    });
    settled.catch((error: unknown) => this.#node.fatal(error));
  }
}

function newerLog(a: WhoAnswer, b: WhoAnswer): WhoAnswer {
  if (a.lastTerm !== b.lastTerm) return a.lastTerm > b.lastTerm ? a : b;
  return a.lastIndex >= b.lastIndex ? a : b;
}

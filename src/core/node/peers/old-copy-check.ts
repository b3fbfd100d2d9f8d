import {
  type Member,
  must,
  type NodeId,
  sameAddress,
  setNewest,
  settingNamed,
  type Timer,
} from '../../../common/base/index.ts';
import type { WhoRequest, WhoResponse } from '../../../common/wire/index.ts';
import type { VoteRestriction } from '../../raft/index.ts';
import { FIRST_RESTORED_INDEX } from '../restored-directory.ts';
import type { DiallingNode } from './dialler.ts';
import type { RestartTracker } from './restart-tracker.ts';

/** Interval in ms at which a node whose data directory may be outdated queries the members and logs who is missing. */
const ASK_MS = 1_000;
/** Maximum number of nodes remembered as having asked for this node's identity. More than any cluster has members. */
const ASKERS = 1_000;

const REJOIN_ADVICE =
  `stop this node, and start it on a new, empty data directory, with ${settingNamed('--join', 'join')} and the addresses of other members. ` +
  'It then joins under a new id, and its old id is removed';
const LOST_MEMBER_ADVICE = `If one of them is permanently lost, remove it from the cluster. Alternatively, ${REJOIN_ADVICE}`;
const WAS_ONLY_VOTER =
  'this node is quarantined: its data directory dates from when it was the only voter of its cluster, ' +
  'so it may since have accepted writes on its own. Any such writes exist only in this directory. ' +
  `To rejoin the cluster, ${REJOIN_ADVICE}`;

interface CheckedNode extends DiallingNode {
  readonly transport: {
    readonly peers: ReadonlyMap<NodeId, { replace(): void }>;
    drop(): void;
  };
  readonly streams: { end(peer: NodeId): void };
}

/**
 * Detects that this node runs on an old copy of its data directory: other members remember more restarts or
 * acknowledged entries of it than the directory shows. The node is then quarantined: it neither votes
 * nor acknowledges until all others have reported their term and log (M19).
 */
export class OldCopyCheck {
  readonly #node: CheckedNode;
  readonly #starts: RestartTracker;
  /** True if the log on disk is missing or incomplete. The node then can never vote or acknowledge under its id. */
  readonly isDamaged: boolean;
  /** True if this process has known a leader since it started. */
  #hasFollowed = false;
  /** For each member, the mark (a random id chosen at startup) of its current process, if known. */
  readonly #marks = new Map<NodeId, bigint>();
  /**
   * Nodes that have asked this process for its identity, each with the random id that the asker chose at startup. This
   * proves that they reach this process and not a clone. Non-members count too, as this node's log may be outdated.
   */
  readonly #askers = new Map<NodeId, bigint | undefined>();
  /** Reports of members that restarted, held back until each has been told what this node remembers about it. */
  readonly #deferredAnswers = new Map<NodeId, WhoResponse>();
  #isSuspected = false;
  /** Answers from other nodes since this node began to suspect that its directory is old. */
  readonly #answers = new Map<NodeId, WhoResponse>();
  /** The error to log if a member has created a new cluster without this node; undefined = that has not happened. */
  #exclusionMessage: string | undefined;
  #isReadmitting = false;
  #timer: Timer | undefined;

  constructor(node: CheckedNode, starts: RestartTracker, isDamaged: boolean) {
    this.#node = node;
    this.#starts = starts;
    this.isDamaged = isDamaged;
  }

  get question(): WhoRequest {
    const { id, address } = this.#node.options;
    return { id, address, start: this.#starts.record };
  }

  /** Call this when the configuration is known or has changed. */
  start(): void {
    if (this.#isSuspected || this.#node.stopping) return;
    if (this.#starts.contradictedBy !== 0n && !this.isDamaged) this.#pollMembers();
  }

  /** This node now follows `leader`, or leads itself; 0n = none. */
  follow(leader: NodeId): void {
    this.#hasFollowed ||= leader !== 0n;
  }

  /** Whether node `id` has asked for this process's identity, which lets it detect an old copy of this node later. */
  wasAskedBy(id: NodeId): boolean {
    // Nobody asks a replica, which never starts twice on a directory.
    return this.#askers.has(id) || this.#node.options.replicaOf !== undefined;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  answer(question: WhoRequest): WhoResponse {
    const { raft, memory } = this.#node;
    const { term, configurations } = raft;
    const { lastIndex } = raft.log;
    memory.refresh();
    const member = this.#members.find(({ id }) => id === question.id);
    const remembered = memory.recordOf(question.id);
    this.#askedBy(question, member);
    return {
      ...this.question,
      cluster: this.#node.cluster.name,
      abilities: this.#node.logFormat.abilities,
      term,
      lastIndex,
      lastTerm: must(raft.log.termOf(lastIndex), 'the term of the last log entry is unknown'),
      configuration: configurations.current,
      configurationIndex: configurations.index,
      remembered,
    };
  }

  answered(answer: WhoResponse, address: string): void {
    const { options, raft } = this.#node;
    if (this.#node.stopping || answer.id === options.id) return;
    const isMember = raft.configurations.current.members.some(
      (member) => member.id === answer.id && member.address === address,
    );
    if (isMember) this.#recordMember(answer);
    if (this.#isSuspected) {
      this.#answers.set(answer.id, answer);
      this.#readmit();
      return;
    }
    const { remembered } = answer;
    if (raft.quarantined) return;
    const reason = remembered && this.#starts.contradiction(remembered, raft.log.lastIndex);
    if (reason !== undefined) this.#handleOldCopy(answer, reason);
  }

  /**
   * Whether an operator has made a new cluster from a member's data, without this node. The nodes left out may be a
   * majority of the old cluster, which must not come back beside the new one (M20). If this node has followed a leader
   * since it started, the old cluster never ended.
   */
  detectRebuiltCluster(answer: WhoResponse, address: string): boolean {
    const { raft, notice, cluster, stopping } = this.#node;
    const { id } = this.#node.options;
    const { current, index } = raft.configurations;
    const wasMember = current.members.some(
      (member) => member.id === answer.id && sameAddress(member.address, address),
    );
    const { members } = answer.configuration;
    const isOutside = members.length > 0 && members.every((member) => member.id !== id);
    // Also compare the configuration indexes, because a starting node may not know its own cluster's name yet.
    const isLater = cluster.differs(answer.cluster) || answer.configurationIndex > index;
    const isRecovered = answer.lastIndex >= FIRST_RESTORED_INDEX && isLater;
    if (!wasMember || !isOutside || !isRecovered || this.#hasFollowed || stopping) return false;
    this.#exclusionMessage =
      `the cluster at ${address} has continued without this node: ` +
      'that cluster was recovered after losing its majority, was restored from a backup, or has removed this node. ' +
      `This node is quarantined, so that the old cluster cannot come back beside the new one. To rejoin, ${REJOIN_ADVICE}`;
    notice.log(this.#exclusionMessage, { id }, 'error');
    if (!this.#isSuspected && !raft.quarantined) this.#quarantineFor(answer);
    return true;
  }

  #askedBy({ id, start }: WhoRequest, member: Member | undefined): void {
    const isNewHere = !this.#askers.has(id);
    // A sender can claim any id, so the number of entries is limited, and the oldest is dropped.
    setNewest(this.#askers, id, start?.mark, ASKERS);
    // The member seems to have restarted. Any sender can claim its id, so verify that at the member's address.
    if (member !== undefined && start !== undefined && start.mark !== this.#marks.get(id)) {
      this.#node.otherMembers.askInBackground(member.address);
    }
    const deferred = this.#deferredAnswers.get(id);
    if (deferred !== undefined) this.#remember(deferred);
    if (isNewHere && this.#isSuspected) this.#readmit();
  }

  #recordMember(answer: WhoResponse): void {
    const { id, start } = answer;
    if (start === undefined) return;
    const { memory, raft, streams, transport, consensus } = this.#node;
    const mark = this.#marks.get(id) ?? memory.recordOf(id)?.start.mark;
    this.#marks.set(id, start.mark);
    memory.refresh();
    this.#remember(answer);
    if (mark === undefined || mark === start.mark || raft.role !== 'leader') return;
    streams.end(id);
    transport.peers.get(id)?.replace();
    consensus.step({ kind: 'restarted', peer: id });
  }

  /** Records that a member restarted, but only after sending it the previous record, to check its directory against. */
  #remember(answer: WhoResponse): void {
    const { id, start } = answer;
    if (this.#askers.get(id) !== start?.mark) {
      this.#deferredAnswers.set(id, answer);
      return;
    }
    this.#deferredAnswers.delete(id);
    this.#node.memory.recordStart(answer);
  }

  #askAll(): void {
    for (const { address } of this.#others) this.#node.otherMembers.askInBackground(address);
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

  #handleOldCopy(witness: WhoResponse, reason: string): void {
    const { options, notice } = this.#node;
    const { id, address, logger } = options;
    this.#answers.set(witness.id, witness);
    // A sole voter carries on despite its old directory, as no other node can lead. Non-voters may lose entries.
    if (this.#others.every(({ role }) => role !== 'voter')) {
      this.#answers.clear();
      notice.log(
        'this node is the only voter, and runs on an old copy of its data directory: ' +
          `according to ${witness.address}, ${reason}. ` +
          'This node lacks the writes made since that copy, but ' +
          `the member at ${witness.address} may have them: ` +
          'save them with quorate backup --from. Then remove that member, and let it rejoin with an empty data directory',
        { id },
        'error',
      );
      return;
    }
    logger(
      'error',
      'this node runs on an old copy of its data directory, or has lost part of it: ' +
        `according to ${witness.address}, ${reason}. ` +
        'The node is quarantined: it neither votes nor acknowledges writes until it has heard from all other members',
      { id, address },
    );
    this.#quarantineFor(witness);
  }

  #quarantineFor(witness: WhoResponse): void {
    const { consensus, transport } = this.#node;
    consensus.step({ kind: 'quarantine' });
    // Drop the connections, so that queued votes and acknowledgements are never sent.
    transport.drop();
    this.#starts.markOutdated(witness.id).catch((error: unknown) => this.#node.fatal(error));
    this.#pollMembers();
    this.#answers.set(witness.id, witness);
  }

  /** Queries all other members now and at intervals, until this node with its outdated directory may vote again. */
  #pollMembers(): void {
    this.#isSuspected = true;
    this.#askAll();
    this.#timer = this.#node.options.clock.after(ASK_MS, () => {
      if (!this.#isSuspected) return;
      this.#logWaiting();
      this.#pollMembers();
    });
  }

  /** Members that have not reported their term and log yet, or have not yet reached this node at its address. */
  get #missing(): readonly Member[] {
    return this.#others.filter(({ id }) => !this.#answers.has(id) || !this.#askers.has(id));
  }

  /** This node's address in the member list, if it differs from the actual one. This node may then be a clone. */
  get #otherAddress(): string | undefined {
    const { id, address } = this.#node.options;
    const own = this.#members.find((member) => member.id === id);
    return own === undefined || sameAddress(own.address, address) ? undefined : own.address;
  }

  /** Logs why this node may still neither vote nor acknowledge entries, such as which members it waits for. */
  #logWaiting(): void {
    const { options, raft, notice } = this.#node;
    const { id } = options;
    if (this.#exclusionMessage !== undefined) {
      notice.log(this.#exclusionMessage, { id }, 'error');
      return;
    }
    // Log nothing if this node was removed from the cluster, because its removal is reported elsewhere.
    if (!this.#members.some((member) => member.id === id)) return;
    const names = this.#missing.map(({ address }) => address);
    const listed = this.#otherAddress;
    // All members have answered, so the quarantine ends as soon as that is on disk.
    if (names.length === 0 && listed === undefined && !raft.isOnlyVoter) return;
    const text =
      listed === undefined
        ? `this node is quarantined until it has heard from all other members, and is waiting for ${names.join(', ')}. ` +
          `${LOST_MEMBER_ADVICE}`
        : `this node is quarantined, because the cluster lists it at another address (${listed}), ` +
          'so it may be a clone of the member there. ' +
          `Start it at that address, or on a new, empty data directory with ${settingNamed('--join', 'join')}`;
    notice.log(raft.isOnlyVoter ? WAS_ONLY_VOTER : text, { id });
  }

  /** Lets this node vote again once all members have answered. Tells Raft the highest term and newest log reported. */
  #readmit(): void {
    const others = this.#others;
    const { options, raft, consensus } = this.#node;
    const { id, logger } = options;
    // Never readmit a sole voter: entries that it committed alone may conflict with others' entries of the same term.
    if (this.#isReadmitting || raft.isOnlyVoter || this.#missing.length > 0) return;
    if (this.#otherAddress !== undefined) return;
    const answers = others.flatMap((member) => this.#answers.get(member.id) ?? []);
    const voters = others.filter(({ role }) => role === 'voter').map((member) => member.id);
    const newest = answers
      .filter((answer) => voters.includes(answer.id))
      .reduce(newerLog, answers[0]);
    const restriction: VoteRestriction = {
      term: answers.reduce((highest, { term }) => (term > highest ? term : highest), raft.term),
      lastTerm: newest.lastTerm,
      lastIndex: newest.lastIndex,
    };
    this.#isReadmitting = true;
    const remembered = answers.flatMap((answer) => answer.remembered ?? []);
    const readmitted = this.#starts.recordReadmission(remembered, restriction).then((isStored) => {
      this.#isReadmitting = false;
      if (!isStored || this.#node.stopping) return;
      this.#isSuspected = false;
      this.#answers.clear();
      this.#timer?.cancel();
      logger('info', 'this node has heard from all other members and is no longer quarantined', {
        id,
      });
      consensus.step({ kind: 'readmit', restriction });
      // Readmission counts as a restart of this node, so contact all members to let them update their records of it.
      this.#askers.clear();
      this.#askAll();
    });
    readmitted.catch((error: unknown) => this.#node.fatal(error));
  }
}

function newerLog(a: WhoResponse, b: WhoResponse): WhoResponse {
  if (a.lastTerm !== b.lastTerm) return a.lastTerm > b.lastTerm ? a : b;
  return a.lastIndex >= b.lastIndex ? a : b;
}

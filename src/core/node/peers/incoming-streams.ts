import {
  type AppendEntries,
  assert,
  type Connection,
  type ConnectionEvents,
  type DecodeError,
  type NodeId,
  type RaftMessage,
  REPLACEMENT_ADVICE,
} from '../../../common/base/index.ts';
import { RaftDecoder, type RaftDecoderEvents } from '../../../common/wire/index.ts';
import type { Peer } from '../../raft/index.ts';
import type { Replica } from '../replica.ts';
import { askRole } from './role-question.ts';
import type { SendingNode } from './transport.ts';

const NOT_HEARD =
  'a node that is no member of this cluster sends raft messages, which are ignored: it was removed, or it belongs to another cluster, in which ' +
  'the address of this node stands for a member. Stop it, or remove that member there: quorate cluster remove ID';

const AMNESIA =
  'this node is quarantined: it is a voter of its cluster and has no log, so it has lost what it acknowledged, and neither votes nor ' +
  `acknowledges under this id. ${REPLACEMENT_ADVICE}`;

/** Streams of a peer: one, another while it sends a snapshot, and remains that a broken network has left. */
const STREAMS_PER_PEER = 4;
/** Maximum total number of streams from non-members, such as a leader that this node does not know yet. */
const NON_MEMBERS = 32;
const ARRIVING_PER_TIMEOUT = 4;
/** Size of the pieces passed on. A connection delivers smaller ones, and the disk is faster with larger ones. */
const CHUNK_BYTES = 256 * 1024;

export interface SnapshotReceiver {
  /** Takes the payload, and owns the whole buffer of each piece. */
  readonly content: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>>;
  /** Whether this node now has the snapshot. Never rejects. */
  readonly isInstalled: Promise<boolean>;
}

interface HearingNode extends Omit<SendingNode, 'snapshots'> {
  readonly replica: Replica;
  readonly snapshots: { takeReceiver(): SnapshotReceiver | undefined };
  pulse(): void;
}

/** All raft streams that peers opened to this node. */
export class IncomingStreams {
  readonly #node: HearingNode;
  /** Oldest first. */
  readonly #streams = new Set<IncomingStream>();

  constructor(node: HearingNode) {
    this.#node = node;
  }

  accept(connection: Connection, id: NodeId, address: string, alreadyRead: Uint8Array): void {
    const ended = (): unknown => this.#streams.delete(stream);
    const stream = new IncomingStream(this.#node, connection, { id, address }, ended);
    this.#streams.add(stream);
    this.#endSurplus(id);
    stream.start(alreadyRead);
  }

  /** Limits the number of streams, whatever ids are claimed: the oldest one ends for that of `id`, which is new. */
  #endSurplus(id: NodeId): void {
    const own = this.#of(id);
    const nonMembers = [...this.#streams].filter(({ from }) => !this.#node.isMember(from.id));
    const isCrowd = !this.#node.isMember(id) && nonMembers.length > NON_MEMBERS;
    if (own.length <= STREAMS_PER_PEER && !isCrowd) return;
    const [oldest] = own.length > STREAMS_PER_PEER ? own : nonMembers;
    this.#streams.delete(oldest);
    oldest.destroy();
  }

  #of(peer: NodeId): IncomingStream[] {
    return [...this.#streams].filter(({ from }) => from.id === peer);
  }

  refuse(peer: NodeId, { message: reason }: DecodeError): void {
    this.#node.options.logger('warn', 'a raft message was refused', { peer, reason });
    this.end(peer);
  }

  /** Ends the streams that this peer has opened. It may open others. */
  end(peer: NodeId): void {
    for (const stream of this.#of(peer)) stream.destroy();
  }

  stop(): void {
    for (const stream of [...this.#streams]) stream.destroy();
  }
}

/**
 * One raft stream that a peer opened to this node. The peer only sends (raft-rpc.md §1).
 *
 * This node's address may have belonged to a member of another cluster, whose nodes still send to it. So a sender that
 * is neither the leader nor a member is first asked for its members. A rightful leader whose configuration has not
 * arrived here lists this node.
 */
class IncomingStream implements ConnectionEvents, RaftDecoderEvents {
  readonly from: Peer;
  readonly #node: HearingNode;
  readonly #connection: Connection;
  readonly #ended: () => void;
  readonly #decoder = new RaftDecoder(this);
  /**
   * Data buffered while this node checks whether it belongs to an unknown peer's cluster; undefined = data is decoded
   * at once.
   */
  #held: Uint8Array[] | undefined;
  /** True if the peer was unknown, and has said that this node is a member of its cluster. */
  #isVouched = false;
  /** Time when a part of a long message last counted as a sign of life. */
  #arrivingAt = 0;
  #receiver: SnapshotReceiver | undefined;
  /** Content not passed on yet, and its length. */
  #chunk: Uint8Array<ArrayBuffer> | undefined;
  #chunkBytes = 0;
  #writing = 0;
  #closed = false;

  constructor(node: HearingNode, connection: Connection, from: Peer, ended: () => void) {
    this.#node = node;
    this.#connection = connection;
    this.from = from;
    this.#ended = ended;
  }

  start(alreadyRead: Uint8Array): void {
    const isKnown = this.#isKnown();
    if (!isKnown) {
      this.#held = [];
      this.#connection.pause();
    }
    this.data(alreadyRead);
    this.#connection.start(this);
    if (!isKnown) void this.#ask();
  }

  // — whether the peer is heard —

  #isKnown(): boolean {
    const { raft, transport, cluster } = this.#node;
    const { id, address } = this.from;
    return !cluster.isForeign(id) && (raft.knows(id, address) || transport.mayBeAt(id, address));
  }

  /** Asks whether to listen to a non-member. The answer yes is valid for the connection, no for an election timeout. */
  async #ask(): Promise<void> {
    const { raft, options, timers, consensus } = this.#node;
    const role = await askRole(this.#node, this.from);
    if (role === 'none') {
      this.#warn();
      // The sender connects again, and is asked again.
      options.clock.after(timers.electionTimeoutMs, () => this.destroy());
    } else if (role === undefined) this.destroy();
    else {
      // A member becomes a voter only after it has caught up. So a voter without a log has lost it, together with
      // acknowledged entries and its votes (M15). The options of the start do not show that, since `--start wait` is
      // the same for a new directory and a wiped one.
      if (role === 'voter' && raft.log.lastIndex === 0 && !raft.quarantined) {
        options.logger('error', AMNESIA, { id: raft.id });
        consensus.step({ kind: 'quarantine' });
      }
      this.#isVouched = true;
      const held = this.#held ?? [];
      this.#held = undefined;
      for (const bytes of held) this.data(bytes);
      if (this.#writing === 0 && !this.#closed) this.#connection.resume();
    }
  }

  /** Messages of members reach raft, those of others only if their cluster has this node as a member (M20). */
  #isHeard(): boolean {
    if (this.#isKnown()) return true;
    if (this.#node.raft.knowsAllLeaders) {
      this.#warn();
      return false;
    }
    // The sender was known when it connected. It is asked when it connects again.
    if (!this.#isVouched) this.destroy();
    return this.#isVouched;
  }

  #warn(): void {
    // A node that waits to join also gets messages for the member that had its address before. They must not stop it.
    if (!this.#node.isMember(this.#node.options.id)) return;
    this.#node.notice.say(NOT_HEARD, { peer: this.from.id, address: this.from.address });
  }

  // — what arrives —

  data(bytes: Uint8Array): void {
    if (this.#closed || bytes.length === 0) return;
    if (this.#held !== undefined) {
      this.#held.push(bytes.slice());
      return;
    }
    try {
      this.#decoder.write(bytes);
      const { arriving } = this.#decoder;
      if (arriving !== undefined) this.#arriving(arriving);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#node.options.logger('warn', 'a raft stream is malformed', {
        peer: this.from.id,
        reason,
      });
      this.destroy();
    }
  }

  message(message: RaftMessage): void {
    if (this.#closed || !this.#isHeard()) return;
    const { consensus, transport, snapshots } = this.#node;
    const { from } = this;
    if (message.type === 'install-snapshot') {
      // The core must say at once whether it wants the payload, which is already arriving.
      assert(!consensus.busy, 'a snapshot is offered inside a step');
      consensus.step({ kind: 'install-offered', from, message });
      this.#receiver = snapshots.takeReceiver();
      return;
    }
    transport.heard(from.id);
    consensus.step({ kind: 'receive', from, message });
    if (message.type === 'append-entries') this.#heardCommit(message);
  }

  /** Tells the replica how old it is. */
  #heardCommit(message: AppendEntries): void {
    const { raft, replica } = this.#node;
    // If a leader does not know this node's log, the commit index in its message is at most the message's last entry.
    // The real one may be higher.
    const { previousIndex, entries, commit } = message;
    if (entries.length > 0 && commit === previousIndex + entries.length) return;
    if (raft.leader === this.from.id && message.term === raft.term) {
      // A leader knows all committed entries once an entry of its own term is committed. More of them may be on their
      // way to this node.
      const known = commit < raft.log.lastIndex ? commit : raft.log.lastIndex;
      const isCurrent = raft.log.termOf(known) === message.term || this.#isIdleC(message);
      replica.heard(commit, isCurrent);
    }
    this.#node.pulse();
  }

  /** A C leader may append no entry of its own. It then knows all committed entries once its whole log is committed. */
  #isIdleC({ term, previousIndex, entries, commit }: AppendEntries): boolean {
    const { raft, otherMembers } = this.#node;
    const hasAppended = entries.length > 0 || raft.log.termOf(raft.log.lastIndex) === term;
    return otherMembers.isC(this.from.id) && !hasAppended && commit === previousIndex;
  }

  /** Heartbeats wait behind a long AppendEntries, so its parts count as heartbeats, as often as those would come. */
  #arriving({ term, previousIndex }: AppendEntries): void {
    const { consensus, options, transport, timers } = this.#node;
    const now = options.clock.now();
    const apartMs = timers.electionTimeoutMs / ARRIVING_PER_TIMEOUT;
    if (now - this.#arrivingAt < apartMs || !this.#isHeard()) return;
    this.#arrivingAt = now;
    transport.heard(this.from.id);
    consensus.step({ kind: 'arriving', from: this.from, term, previousIndex });
  }

  payload(bytes: Uint8Array, last: boolean): void {
    const receiver = this.#receiver;
    if (receiver === undefined || this.#closed) return;
    // The data is copied, because the connection uses its memory again.
    for (let at = 0; at < bytes.length; ) {
      this.#chunk ??= new Uint8Array(CHUNK_BYTES);
      const chunk = this.#chunk;
      const piece = bytes.subarray(at, at + chunk.length - this.#chunkBytes);
      chunk.set(piece, this.#chunkBytes);
      this.#chunkBytes += piece.length;
      at += piece.length;
      const isEnd = last && at === bytes.length;
      if (this.#chunkBytes === chunk.length || isEnd) void this.#handOn(receiver, chunk, isEnd);
    }
  }

  /** Passes a piece on, and reads no more until the receiver is ready. After the last one, that is when it is done. */
  async #handOn(
    { content, isInstalled }: SnapshotReceiver,
    memory: Uint8Array<ArrayBuffer>,
    last: boolean,
  ): Promise<void> {
    const chunk = memory.subarray(0, this.#chunkBytes);
    this.#chunk = undefined;
    this.#chunkBytes = 0;
    if (last) this.#receiver = undefined;
    if (this.#writing++ === 0) this.#connection.pause();
    try {
      await content.write(chunk);
      if (last) await content.close();
      if (last && !(await isInstalled)) this.destroy();
    } catch {
      this.destroy();
    }
    if (--this.#writing === 0 && !this.#closed) this.#connection.resume();
  }

  // — the end —

  destroy(): void {
    this.#end();
    this.#connection.destroy();
  }

  close(): void {
    this.#end();
    this.#ended();
  }

  #end(): void {
    this.#closed = true;
    const reason = new Error('the connection broke before the end of the snapshot');
    this.#receiver?.content.abort(reason).catch(() => undefined);
    this.#receiver = undefined;
  }
}

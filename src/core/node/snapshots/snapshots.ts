import {
  assert,
  type LogIndex,
  type NodeId,
  QuorateError,
  waitAtMost,
} from '../../../common/base/index.ts';
import { isFull, type SnapshotWriter } from '../../log/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import type { SnapshotReceiver } from '../peers/incoming-streams.ts';
import type { PeerNotice } from '../peers/notices.ts';
import type { SendingNode } from '../peers/transport.ts';
import { Checkpointer } from './checkpointer.ts';
import { reportFailure } from './cut-task.ts';
import { type KeepingNode, MissedLog } from './missed-log.ts';
import { fitsTwice, keepsPreviousSnapshot, spareBytes } from './policy.ts';
import { SnapshotRestore } from './restore.ts';
import { Scrubber } from './scrubber.ts';
import { sendSnapshot, type Transfer } from './sender.ts';
import { SnapshotTaker } from './taker.ts';

/** How long a planned stop waits for its checkpoint. */
const LAST_CHECKPOINT_MS = 2_000;
/** How long a leader's snapshot waits until the pages that the previous one replaced have left the disk. */
const SHORTENING_MS = 10_000;

type Content = Uint8Array<ArrayBuffer>;
type SnapshotNode = KeepingNode &
  SendingNode & {
    readonly fullDisk: { lackedSpace(retryMs: number): void };
    readonly mismatch: { found(index: number): void; store(): Promise<void> };
  };

const done = (): Promise<void> => Promise.resolve();
const STORED_ALREADY: SnapshotWriter = {
  write: done,
  finish: done,
  abort: done,
};

/** Snapshots of this node: taken, sent to followers, received from the leader. */
export class Snapshots {
  readonly #node: SnapshotNode;
  readonly #taker: SnapshotTaker;
  readonly #checkpointer: Checkpointer;
  readonly #missedLog: MissedLog;
  readonly scrubber: Scrubber;
  /**
   * Last log index at startup. No snapshot is taken until this entry is applied, because an earlier snapshot would be
   * outdated before it was written.
   */
  readonly #recovered: LogIndex;
  readonly #sending = new Map<NodeId, Transfer | undefined>();
  #receiver: SnapshotReceiver | undefined;
  /** True if the last snapshot from the leader did not fit on disk. The next is loaded without using the page file. */
  #didNotFit = false;
  /** How many snapshots have not fitted since the last one that was installed. Only this class changes it. */
  installsWithoutSpace = 0;

  constructor(node: SnapshotNode) {
    this.#node = node;
    this.#recovered = node.raft.log.lastIndex;
    this.#missedLog = new MissedLog(node);
    this.#taker = new SnapshotTaker(node, {
      archivedTo: () => this.scrubber.archivedTo(),
      missedEntries: (index, facts) => this.#missedLog.entriesBefore(index, facts),
      isSending: () => node.raft.isSendingSnapshot,
      shrunk: () => this.#checkpointer.shorten(),
    });
    this.#checkpointer = new Checkpointer(node, this.#taker);
    this.scrubber = new Scrubber(node, this.#taker, this.#checkpointer);
  }

  /** Call this when entries that were committed earlier have become durable here. */
  stored(): void {
    this.#taker.stored();
    this.#checkpointer.check();
  }

  check(): void {
    const facts = this.#node.storage.facts();
    if (this.#node.localData.applied.index >= this.#recovered) {
      this.#missedLog.check(facts);
      this.#taker.check(facts);
    }
    this.#checkpointer.check(facts);
    this.#node.throttle.update(facts);
    if (this.#sending.size > 0 && spareBytes(facts) < 0) this.#abortOutdated();
  }

  /** A snapshot that the log no longer continues would not let a follower catch up, and its file takes needed space. */
  #abortOutdated(): void {
    for (const transfer of this.#sending.values()) {
      if (transfer !== undefined && transfer.index + 1 < this.#node.log.firstIndex)
        transfer.abort();
    }
  }

  abortSending(to: NodeId): void {
    this.#sending.get(to)?.abort();
  }

  prepareRestart(): Promise<void> {
    // A checkpoint waits for the end of a large transaction, which may never come.
    const { clock } = this.#node.options;
    return waitAtMost(clock, LAST_CHECKPOINT_MS, this.#checkpointer.prepareRestart());
  }

  /** Call this after loading the databases at startup or from the leader's snapshot. `bytes` is their total size. */
  restored(bytes: number, logBytes: number): void {
    if (this.#node.log.pages.hasUnpublishedPages) this.#checkpointer.makeDue();
    this.#taker.restored(bytes, logBytes);
  }

  /** Called when the disk is full. Frees space by removing the missed log, or else by compacting the log with a snapshot. */
  freeDiskSpace(): void {
    if (!this.#missedLog.drop()) this.#taker.freeDiskSpace();
  }

  /**
   * Makes Raft send a snapshot to a follower that cannot read the entries up to `index`, by dropping the log before a
   * snapshot that covers them. If no snapshot does, one is taken first, and Raft's next attempt calls this again.
   */
  replaceEntries(index: LogIndex): void {
    const { log, consensus } = this.#node;
    const { snapshot } = log;
    if (snapshot === undefined || snapshot.index < index) this.#taker.makeDue();
    else consensus.step({ kind: 'snapshot-taken', snapshot, trailing: 0 });
  }

  noticed(from: NodeId, { kind, value }: PeerNotice): void {
    if (kind === 'commit-time') this.#node.logFormat.sawTime(value);
    else this.#repair(from, value);
  }

  /** Sends a snapshot to a member that the delta at `index` does not fit (M33), or takes one, and the member asks again. */
  #repair(id: NodeId, index: number): void {
    const { members, raft, isLeader, localData, log, mismatch } = this.#node;
    const member = members.find((each) => each.id === id) ?? raft.subscriber(id);
    if (member === undefined || !isLeader || localData.applied.index < index) return;
    mismatch.found(index);
    if ((log.snapshot?.index ?? 0) < index) this.#taker.makeDue();
    else void this.send(id, member.address);
  }

  /** Sends the newest snapshot to a follower and reports the result to the Raft core. Never rejects. */
  async send(to: NodeId, address: string): Promise<void> {
    if (this.#sending.has(to)) return;
    this.#sending.set(to, undefined);
    const { log, raft } = this.#node;
    const sent = log.snapshot;
    const isReplica = raft.subscriber(to) !== undefined;
    const opened = (transfer: Transfer): void => {
      this.#sending.set(to, transfer);
      if (isReplica && raft.subscriber(to) === undefined) transfer.abort();
    };
    let ok = false;
    try {
      await sendSnapshot(this.#node, to, address, opened);
      ok = true;
    } catch (error) {
      const isDamaged = error instanceof QuorateError && error.code === 'LOG_DAMAGED';
      // A replica may go at any time, and reports its own problems.
      if (isDamaged || !isReplica)
        reportFailure(this.#node, `a snapshot could not be sent to ${address}`, error);
      // The snapshot is damaged, which a start from the page file does not detect. Take a new one for the next attempt.
      if (isDamaged) this.#taker.makeDue();
    }
    this.#sending.delete(to);
    if (log.snapshot !== sent) this.#taker.removePrevious();
    this.#node.consensus.step({ kind: 'snapshot-sent', to, ok });
  }

  /**
   * Receives a snapshot from the leader, writing it both to disk and to new page stores beside the current ones. The
   * state machine checks the content before it becomes durable, and switches to it only afterwards (S14). If there
   * is no space for both, the pages are loaded from the new snapshot once it has replaced the old one and the log.
   */
  install(info: SnapshotInfo, contentBytes: number): void {
    const { readable, writable } = new TransformStream<Content, Content>();
    const isInstalled = this.#install(info, contentBytes, readable);
    this.#receiver = { content: writable.getWriter(), isInstalled };
  }

  async #install(
    info: SnapshotInfo,
    contentBytes: number,
    content: ReadableStream<Content>,
  ): Promise<boolean> {
    const { options, calls, log, localData, cluster, leader } = this.#node;
    const { clock, recorder } = options;
    const startedAt = clock.now();
    const task = 'receiving a snapshot from the leader';
    const restore = new SnapshotRestore(calls, task, recorder.work);
    const isRepair = this.#node.raft.installation?.isRepair === true;
    let writer: SnapshotWriter | undefined;
    const pages = this.#didNotFit ? undefined : log.pages;
    let loadsLater = false;
    try {
      assert(contentBytes > 0, "the leader's snapshot is empty");
      if (leader !== undefined) await cluster.ask(leader);
      await cluster.store();
      await this.#node.logFormat.store();
      await this.#node.mismatch.store();
      localData.applyQueue.pause();
      if (!fitsTwice(this.#node.storage.facts(), contentBytes))
        await waitAtMost(this.#node.options.clock, SHORTENING_MS, this.#checkpointer.shortened());
      await this.cancel();
      const facts = this.#node.storage.facts();
      loadsLater = !fitsTwice(facts, contentBytes);
      writer = isRepair
        ? await this.#beginRepair(info, contentBytes)
        : await log.beginInstall(info, contentBytes, keepsPreviousSnapshot(facts));
      restore.begin(info, contentBytes, loadsLater ? undefined : pages, loadsLater);
      for await (const bytes of content) {
        await writer.write(bytes);
        await restore.chunk(bytes);
      }
      // Check the snapshot before making it durable, because from then on every restart would load it.
      await restore.check();
      await writer.finish();
    } catch (error) {
      // Cancel the incoming stream, or its writer would wait forever for the rest of the snapshot to be read.
      content.cancel(error).catch(() => undefined);
      if (writer !== undefined) await this.#discard(writer, restore);
      this.#notInstalled(error, clock.now() - startedAt);
      return false;
    }
    try {
      if (loadsLater) {
        restore.begin(info, contentBytes, pages);
        for await (const bytes of (await log.readSnapshot(info)).chunks) await restore.chunk(bytes);
      }
      await restore.finish(true);
      await log.pages.keep();
    } catch (error) {
      // The new snapshot is on disk but the state machine could not switch to it, so the node cannot continue.
      this.#node.fatal(error);
      return false;
    }
    this.#installed(info, contentBytes, clock.now() - startedAt, isRepair);
    return true;
  }

  /** A repair keeps the whole log, so its snapshot is stored like one of this node's own. */
  async #beginRepair(info: SnapshotInfo, bytes: number): Promise<SnapshotWriter> {
    const { log } = this.#node;
    // After a crash in an earlier repair, the node has started from its old checkpoint although it has the snapshot.
    if (log.snapshot?.index === info.index) return STORED_ALREADY;
    return await log.beginSnapshot(info, bytes, info.index);
  }

  async #discard(writer: SnapshotWriter, restore: SnapshotRestore): Promise<void> {
    try {
      await writer.abort().catch(() => undefined);
      await restore.finish(false);
      await this.#node.log.pages.abort();
    } catch {
      // This cleanup fails only while the node is stopping. The old state is still intact, so ignore the error.
    }
  }

  #notInstalled(error: unknown, ms: number): void {
    if (this.#node.stopping) return;
    this.#didNotFit = isFull(error);
    if (this.#didNotFit) this.installsWithoutSpace++;
    // The leader tries again after a pause, and that attempt may get further.
    if (this.#didNotFit)
      this.#node.fullDisk.lackedSpace(this.#node.timers.electionTimeoutMs + 2 * ms);
    reportFailure(this.#node, 'a snapshot from the leader could not be received', error);
    this.#node.localData.applyQueue.resume(undefined);
    this.#finishInstall(false);
  }

  /** Completes an installation, once the snapshot is on disk and loaded into the state machine. */
  #installed(info: SnapshotInfo, bytes: number, ms: number, isRepair: boolean): void {
    if (this.#node.stopping) return;
    this.#node.counters.snapshotsInstalled++;
    this.#didNotFit = false;
    this.installsWithoutSpace = 0;
    this.restored(bytes, 0);
    this.#checkpointer.shorten();
    // The checkpoint still fits the log, but has the wrong pages.
    if (isRepair) this.#checkpointer.makeDue();
    this.#finishInstall(true);
    this.#node.localData.installed(info, isRepair);
    this.#node.emit({ kind: 'snapshot', index: info.index, bytes, ms, installed: true });
  }

  #finishInstall(ok: boolean): void {
    this.#taker.isCancelled = false;
    this.#checkpointer.isCancelled = false;
    this.#node.consensus.step({ kind: 'install-finished', ok });
  }

  /** Returns the receiver for the snapshot that was just offered; undefined = Raft does not want that snapshot. */
  takeReceiver(): SnapshotReceiver | undefined {
    const receiver = this.#receiver;
    this.#receiver = undefined;
    return receiver;
  }

  /** Cancels any snapshot or checkpoint that is being written. */
  async cancel(): Promise<void> {
    await Promise.all([this.#taker.cancel(), this.#checkpointer.cancel()]);
  }
}

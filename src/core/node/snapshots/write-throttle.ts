import type { NodeContext } from '../context.ts';
import { diskSpareBytes, type StorageFacts, shareBytes } from './policy.ts';

/** Without spare space, the log still grows by a share of the working space in this time, so that DELETE gets through. */
const TRICKLE_MS = 8_000;

interface ThrottledNode extends Pick<NodeContext, 'log' | 'raft' | 'options' | 'stopping'> {
  readonly fullDisk: { lackedSpace(): void };
  /** Called when `holdsWriters` has changed. */
  updateGate(): void;
}

/**
 * Slows writes down while they would take the space of the next snapshot (N9). A follower delays its appends. A leader
 * delays new transactions instead, since it commits without its own disk, and its checkpoints need those entries.
 *
 * All limits are values of `DurableLog.appendedBytes`.
 */
export class WriteThrottle {
  readonly #node: ThrottledNode;
  holdsWriters = false;
  /** The limit that a running snapshot sets. */
  snapshotLimit = Number.POSITIVE_INFINITY;
  #trickle: { readonly limit: number; readonly at: number } | undefined;

  constructor(node: ThrottledNode) {
    this.#node = node;
  }

  /** Call this regularly, and whenever the log has grown or space was freed. */
  update(facts: StorageFacts): void {
    const { log, raft, stopping, fullDisk } = this.#node;
    if (stopping) return;
    const isLeader = raft.role === 'leader';
    const isHeldBack = this.#trickle !== undefined && log.appendedBytes > this.#trickle.limit;
    if (isHeldBack && !isLeader) fullDisk.lackedSpace();
    const limit = Math.min(this.snapshotLimit, this.#diskLimit(facts));
    log.limitAppends(isLeader ? Number.POSITIVE_INFINITY : limit);
    const holdsWriters = isLeader && log.appendedBytes > limit;
    if (holdsWriters === this.holdsWriters) return;
    this.holdsWriters = holdsWriters;
    this.#node.updateGate();
  }

  /** Releases the appends, for which a node that stops has to wait. */
  stop(): void {
    this.#node.log.limitAppends(Number.POSITIVE_INFINITY);
  }

  #diskLimit(facts: StorageFacts): number {
    const { appendedBytes } = this.#node.log;
    const spare = diskSpareBytes(facts);
    if (spare > 0) {
      this.#trickle = undefined;
      // The same changes also reach the page file.
      return appendedBytes + spare / 2;
    }
    const at = this.#node.options.clock.now();
    const share = shareBytes(facts);
    const last = this.#trickle ?? { limit: appendedBytes, at };
    // A large entry is paid off for a limited time, and an idle time is not saved up.
    const earned =
      Math.max(last.limit, appendedBytes - share / 2) + (share * (at - last.at)) / TRICKLE_MS;
    this.#trickle = { limit: Math.min(earned, appendedBytes + share / 16), at };
    return this.#trickle.limit;
  }
}

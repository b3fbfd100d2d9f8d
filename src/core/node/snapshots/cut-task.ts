import { type Clock, messageOf, QuorateError } from '../../../common/base/index.ts';
import type { NodeContext } from '../context.ts';
import type { Cut } from '../machine-calls.ts';
import { SNAPSHOT_THRESHOLDS, type SnapshotThresholds } from '../options.ts';
import type { ClusterName } from '../peers/cluster-name.ts';
import type { Replica } from '../replica.ts';

const REST_MS_MAX = 20;

export interface CuttingNode extends NodeContext {
  readonly replica: Replica;
  /** The cluster's name must be stored in its file before a restart can skip the log entry that contains it. */
  readonly cluster: ClusterName;
}

/** Stores a pinned state of all databases from time to time, in the background. */
export abstract class CutTask {
  protected readonly node: CuttingNode;
  protected readonly thresholds: SnapshotThresholds;
  protected running: Promise<void> | undefined;
  /** While true, no snapshot or checkpoint starts. */
  isCancelled = false;
  /** Id of the pending request to pin the databases. Its answer may have to wait for a large transaction to end. */
  protected asked: number | undefined;

  constructor(node: CuttingNode) {
    this.node = node;
    this.thresholds = { ...SNAPSHOT_THRESHOLDS, ...node.options.snapshot };
  }

  protected get appliedBytes(): number {
    return this.node.replica.applyQueue.appliedBytes;
  }

  protected async cut(): Promise<Cut> {
    this.asked = this.node.calls.nextId();
    try {
      return await this.node.calls.cut(this.asked);
    } finally {
      this.asked = undefined;
    }
  }

  /** Cancels the running task and waits for it to end. */
  async cancel(): Promise<void> {
    this.isCancelled = true;
    // Withdraw the request: it may be waiting for a transaction that cannot end while applying is paused.
    if (this.asked !== undefined) this.node.calls.releaseCut(this.asked);
    await this.running;
  }
}

/** Logs a failure of background work, or stops the node if the disk has failed. */
export function reportFailure(node: NodeContext, what: string, error: unknown): void {
  if (node.stopping) return;
  if (error instanceof QuorateError && error.code === 'DISK_FAILED') node.fatal(error);
  else node.notice.say(what, { reason: messageOf(error) });
}

/** Pauses as long as the last step of a task took, at most 20 ms, to leave threads and disk to other work. */
export function pause(clock: Clock, tookMs: number): Promise<void> {
  return new Promise((resolve) => clock.after(Math.min(tookMs, REST_MS_MAX), resolve));
}

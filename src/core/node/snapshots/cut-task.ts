import { type Clock, QuorateError } from '../../../common/base/index.ts';
import type { NodeContext } from '../context.ts';
import type { Cut } from '../machine-calls.ts';
import { SNAPSHOT_THRESHOLDS, type SnapshotThresholds } from '../options.ts';
import type { ClusterName } from '../peers/cluster-name.ts';
import type { Replica } from '../replica.ts';

const REST_MS_MAX = 20;

export interface CuttingNode extends NodeContext {
  readonly replica: Replica;
  /** The cluster's name must be stored before a start no longer reads its entry. */
  readonly cluster: ClusterName;
}

/** Stores a pinned state of all databases from time to time, in the background. */
export abstract class CutTask {
  protected readonly node: CuttingNode;
  protected readonly thresholds: SnapshotThresholds;
  protected running: Promise<void> | undefined;
  /** No work starts while this is true. */
  isCancelled = false;
  /** The requested cut. Its answer may have to wait for the end of a large transaction. */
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

  /** Gives up the present work. */
  async cancel(): Promise<void> {
    this.isCancelled = true;
    // While no entries are applied, the transaction for which the cut waits does not end.
    if (this.asked !== undefined) this.node.calls.releaseCut(this.asked);
    await this.running;
  }
}

/** Logs that background work has failed, or stops the node if its disk has. */
export function reportFailure(node: NodeContext, what: string, error: unknown): void {
  if (node.stopping) return;
  if (error instanceof QuorateError && error.code === 'DISK_FAILED') node.fatal(error);
  else node.notice.say(what, { reason: error instanceof Error ? error.message : String(error) });
}

/** Pauses for as long as a part of a long task took, but at most 20 ms, in which threads and disk are free. */
export function pause(clock: Clock, tookMs: number): Promise<void> {
  return new Promise((resolve) => clock.after(Math.min(tookMs, REST_MS_MAX), resolve));
}

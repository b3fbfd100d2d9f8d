import { type Clock, messageOf, QuorateError } from '../../../common/base/index.ts';
import type { NodeContext } from '../context.ts';
import type { LocalData } from '../local-data.ts';
import type { Cut } from '../machine-calls.ts';
import type { ClusterName } from '../peers/cluster-name.ts';
import type { StorageMeter } from './storage-meter.ts';
import type { WriteThrottle } from './write-throttle.ts';

const REST_MS_MAX = 20;

export interface CuttingNode extends NodeContext {
  readonly localData: LocalData;
  readonly storage: StorageMeter;
  readonly throttle: WriteThrottle;
  /** The cluster's name. It must be saved to disk before a snapshot or checkpoint covers the entry that set it. */
  readonly cluster: ClusterName;
}

/** Base class of the background tasks that write a consistent state of all databases: snapshots and checkpoints. */
export abstract class CutTask {
  protected readonly node: CuttingNode;
  protected running: Promise<void> | undefined;
  /** While true, no snapshot or checkpoint starts. */
  isCancelled = false;
  /** Id of the pending request for a consistent view of all databases. A large transaction can delay its answer. */
  protected asked: number | undefined;

  constructor(node: CuttingNode) {
    this.node = node;
  }

  get isRunning(): boolean {
    return this.running !== undefined;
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
    // Withdraw the request for a view of the databases: it may wait for a transaction that is no longer being applied.
    if (this.asked !== undefined) this.node.calls.releaseCut(this.asked);
    await this.running;
  }
}

/** Logs a failure of background work, or stops the node if the disk has failed. */
export function reportFailure(node: NodeContext, what: string, error: unknown): void {
  if (node.stopping) return;
  if (error instanceof QuorateError && error.code === 'DISK_FAILED') node.fatal(error);
  else node.notice.log(what, { reason: messageOf(error) });
}

/** Pauses as long as the last step of a task took, at most 20 ms, to leave threads and disk to other work. */
export function pause(clock: Clock, tookMs: number): Promise<void> {
  return new Promise((resolve) => clock.after(Math.min(tookMs, REST_MS_MAX), resolve));
}

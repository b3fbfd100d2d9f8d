import { PAGE_SIZE_BYTES } from '../../../common/base/index.ts';
import type { UsageReport } from '../../machine/index.ts';
import type { NodeContext } from '../context.ts';
import { type SnapshotThresholds, snapshotThresholds } from '../options.ts';
import { type Backlog, keepsMissedLog, type StorageFacts } from './policy.ts';

const NOTHING: Backlog = { entries: 0, logBytes: 0, changedBytes: 0, dirtyBytes: 0 };

interface MeteredNode extends Pick<NodeContext, 'options' | 'limits' | 'log'> {
  readonly localData: { readonly applyQueue: { readonly appliedBytes: number } };
}

/** Collects the facts by which the policy decides on checkpoints, snapshots and disk space. */
export class StorageMeter {
  readonly #node: MeteredNode;
  readonly thresholds: SnapshotThresholds;
  capacityBytes = Number.POSITIVE_INFINITY;
  /** The state machine's last report. Only this class changes it. */
  usage: UsageReport = {
    dataPages: 0,
    freePages: 0,
    fewestFreePages: 0,
    changedPages: 0,
    dirtiedPages: 0,
    dirtyPagesMax: Number.POSITIVE_INFINITY,
  };
  #atCheckpoint = NOTHING;
  #atSnapshot = NOTHING;
  #snapshotDataBytes = 0;
  #peakDataBytes = 0;

  constructor(node: MeteredNode) {
    this.#node = node;
    this.thresholds = snapshotThresholds(node.limits, node.options.snapshot);
  }

  report(usage: UsageReport): void {
    this.usage = usage;
    this.notePeak(usage.dataPages * PAGE_SIZE_BYTES);
  }

  notePeak(dataBytes: number): void {
    this.#peakDataBytes = Math.max(this.#peakDataBytes, dataBytes);
  }

  /** The present values of the counters from which backlogs are computed. */
  totals(): Backlog {
    return this.#since(NOTHING);
  }

  markCheckpoint(): void {
    this.#atCheckpoint = this.totals();
  }

  /** Counts the distance to the next snapshot from `totals`, at which the data had the size `dataBytes`. */
  markSnapshot(totals = this.totals(), dataBytes = this.usage.dataPages * PAGE_SIZE_BYTES): void {
    this.#atSnapshot = totals;
    this.#snapshotDataBytes = dataBytes;
    this.#peakDataBytes = dataBytes;
  }

  facts(): StorageFacts {
    const files = this.#node.log.usage();
    const missedLogBytes = keepsMissedLog(this)
      ? Math.max(0, files.coveredBytes - this.thresholds.trailingBytes)
      : 0;
    return {
      thresholds: this.thresholds,
      files: { ...files, logBytes: files.logBytes - missedLogBytes },
      missedLogBytes,
      capacityBytes: this.capacityBytes,
      dataBytes: this.usage.dataPages * PAGE_SIZE_BYTES,
      snapshotDataBytes: this.#snapshotDataBytes,
      peakDataBytes: this.#peakDataBytes,
      dirtyBytesMax: this.usage.dirtyPagesMax * PAGE_SIZE_BYTES,
      sinceCheckpoint: this.#since(this.#atCheckpoint),
      sinceSnapshot: this.#since(this.#atSnapshot),
    };
  }

  #since(mark: Backlog): Backlog {
    const { log, localData } = this.#node;
    return {
      entries: log.applied - mark.entries,
      logBytes: localData.applyQueue.appliedBytes - mark.logBytes,
      changedBytes: this.usage.changedPages * PAGE_SIZE_BYTES - mark.changedBytes,
      dirtyBytes: this.usage.dirtiedPages * PAGE_SIZE_BYTES - mark.dirtyBytes,
    };
  }
}

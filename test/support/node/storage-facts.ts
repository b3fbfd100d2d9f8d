import { LIMITS } from '../../../src/common/base/index.ts';
import { snapshotThresholds } from '../../../src/core/node/options.ts';
import type { Backlog, StorageFacts } from '../../../src/core/node/snapshots/policy.ts';

export const MIB = 2 ** 20;

/** A node with the default options, which has applied `applied` since its last checkpoint and snapshot. */
export function storageFacts(
  dataMiB: number,
  snapshotMiB: number,
  applied: Partial<Backlog> = {},
): StorageFacts {
  const backlog = { entries: 0, logBytes: 0, changedBytes: 0, dirtyBytes: 0, ...applied };
  const dataBytes = dataMiB * MIB;
  return {
    thresholds: snapshotThresholds(LIMITS),
    files: {
      logBytes: (snapshotMiB + 24) * MIB + backlog.logBytes,
      snapshotBytes: snapshotMiB * MIB,
      coveredBytes: 0,
      unappliedBytes: 0,
      unfinishedBytes: 0,
      pageFileBytes: dataBytes,
      pageBytes: dataBytes,
      tableBytes: dataBytes / 512,
      segmentBytes: 8 * MIB,
    },
    missedLogBytes: 0,
    capacityBytes: Number.POSITIVE_INFINITY,
    dataBytes,
    snapshotDataBytes: dataBytes,
    peakDataBytes: dataBytes,
    dirtyBytesMax: Number.POSITIVE_INFINITY,
    sinceCheckpoint: backlog,
    sinceSnapshot: backlog,
  };
}

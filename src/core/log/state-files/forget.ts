import type { Disk } from '../../../common/base/index.ts';
import { CHECKPOINT_NAME, PAGES_NAME } from '../../../common/cluster/index.ts';
import { snapshotMetaName, sortListing } from '../files/file-names.ts';
import { removeDurably } from '../files/whole-file.ts';
import { ARCHIVE_RECORDS } from './archived-file.ts';
import { CLUSTER_FILE } from './cluster-file.ts';
import { COMMIT_FILE } from './commit-file.ts';
import { FLOOR_FILE } from './floor-file.ts';
import { FORMAT_FILE } from './format-file.ts';
import { LAST_RECOVERY_FILE } from './last-recovery-file.ts';
import { MEMBERS_NAME } from './members-file.ts';
import { MISMATCH_FILE } from './mismatch-file.ts';
import { START_FILE } from './start-file.ts';

const CLUSTER_FILES = [
  START_FILE.name,
  MEMBERS_NAME,
  CLUSTER_FILE.name,
  MISMATCH_FILE.name,
  ARCHIVE_RECORDS.begun.name,
  ARCHIVE_RECORDS.confirmed.name,
];

/** Removes an earlier node's state files from a directory without a log, so that a new node does not inherit them. */
export function forgetNode(disk: Disk): Promise<void> {
  const logFiles = [CHECKPOINT_NAME, PAGES_NAME, FLOOR_FILE.name, COMMIT_FILE.name];
  const nodeFiles = [FORMAT_FILE.name, LAST_RECOVERY_FILE.name];
  return removeDurably(disk, [...logFiles, ...nodeFiles, ...CLUSTER_FILES]);
}

/** Removes what the directory records about its cluster, when a node creates a new cluster from its data. */
export function forgetCluster(disk: Disk): Promise<void> {
  return removeDurably(disk, CLUSTER_FILES);
}

/** Removes the log and all other node state from the directory. Only for a node that was never started. */
export async function removeLog(disk: Disk): Promise<void> {
  const { closed, open, snapshots, leftovers } = sortListing(await disk.list());
  const names = [...closed, ...open, ...snapshots].map(({ name }) => name);
  const metaNames = snapshots.map(({ name }) => snapshotMetaName(name));
  await removeDurably(disk, [...names, ...metaNames, ...leftovers, 'metadata1', 'metadata2']);
  await forgetNode(disk);
}

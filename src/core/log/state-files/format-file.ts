import type { Disk } from '../../../common/base/index.ts';
import { flag, format, INTEGER, struct } from '../../../common/wire/index.ts';
import { ignoreFull, withDiskErrors } from '../log-errors.ts';
import { CLUSTER_FILE } from './cluster-file.ts';
import { FLOOR_FILE } from './floor-file.ts';
import { RecordFile } from './record-file.ts';

/** What a node must remember about its log even after a snapshot has replaced the entries. */
export interface FormatRecord {
  /** True if the cluster came from C dqlite. */
  readonly isFromDqlite: boolean;
  /** The newest commit time in the log, in ms since 1970; 0 = none. */
  readonly commitMs: number;
}

const RECORD = struct({
  format: format('log format', 1),
  isFromDqlite: flag(8),
  commitMs: INTEGER,
});
export const FORMAT_FILE = new RecordFile('quorate-log-format', RECORD);
const OWN_FILES = [FLOOR_FILE.name, CLUSTER_FILE.name, FORMAT_FILE.name];

/** Throws DISK_FAILED. */
export async function loadFormatRecord(disk: Disk): Promise<FormatRecord> {
  const record = await withDiskErrors(FORMAT_FILE.load(disk), `reading ${FORMAT_FILE.name}`);
  return record ?? { isFromDqlite: false, commitMs: 0 };
}

/** Returns false if the disk is full. Throws DISK_FAILED. */
export async function storeFormatRecord(disk: Disk, record: FormatRecord): Promise<boolean> {
  const storing = FORMAT_FILE.store(disk, record).then(() => true, ignoreFull);
  return (await withDiskErrors(storing, `writing ${FORMAT_FILE.name}`)) === true;
}

/**
 * Records that a directory with a log is that of a C node, if it has none of the files that Quorate would have written.
 * Call this before anything writes them. Throws DISK_FAILED.
 */
export async function recordOrigin(disk: Disk): Promise<void> {
  const files = await withDiskErrors(disk.list(), 'listing the data directory');
  if (files.some(({ name }) => OWN_FILES.includes(name))) return;
  await storeFormatRecord(disk, { isFromDqlite: true, commitMs: 0 });
}

import type { Disk } from '../../../common/base/index.ts';
import { format, INTEGER, struct } from '../../../common/wire/index.ts';
import { withDiskErrors } from '../log-errors.ts';
import { RecordFile } from './record-file.ts';

const RECORD = struct({ format: format('mismatch', 1), index: INTEGER });
export const MISMATCH_FILE = new RecordFile('quorate-mismatch', RECORD);

/** Returns the last log entry that did not fit a node's data and still needs a backup; 0 = none. Throws DISK_FAILED. */
export async function loadMismatch(disk: Disk): Promise<number> {
  const record = await withDiskErrors(MISMATCH_FILE.load(disk), `reading ${MISMATCH_FILE.name}`);
  return record?.index ?? 0;
}

/** Throws DISK_FULL, DISK_FAILED. */
export function storeMismatch(disk: Disk, index: number): Promise<void> {
  return withDiskErrors(MISMATCH_FILE.store(disk, { index }), `writing ${MISMATCH_FILE.name}`);
}

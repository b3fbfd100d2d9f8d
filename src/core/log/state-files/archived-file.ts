import { format, INTEGER, struct } from '../../../common/wire/index.ts';
import { RecordFile } from './record-file.ts';

/** Identifies a file of the archived log by the last index and the time in its name. */
export interface ArchivedFile {
  readonly last: number;
  readonly time: number;
}

const RECORD = struct({ format: format('archived', 1), last: INTEGER, time: INTEGER });

/** The last file that this node has archived. It outlasts the entries in that file, but not a revert of the disk. */
export const ARCHIVED_FILE: RecordFile<ArchivedFile> = new RecordFile('quorate-archived', RECORD);

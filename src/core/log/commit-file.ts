import type { Entry } from '../../common/base/index.ts';
import { crc32, format, INTEGER, struct, type Values } from '../../common/wire/index.ts';
import { RecordFile } from './record-file.ts';

export const POSITION_FIELDS = { index: INTEGER, term: INTEGER, checksum: INTEGER };
const RECORD = struct({ format: format('commit', 1), ...POSITION_FIELDS });

/**
 * Says how far the log was committed some time ago. Without it a starting node knows only its snapshot to be committed
 * until it hears a leader, and its local reads would be old.
 */
export const COMMIT_FILE = new RecordFile('quorate-commit', RECORD);

/** The newest entry that is certainly committed, and with it all entries before. */
export interface CommittedEntry {
  readonly index: number;
  readonly entry: Entry;
}

/** Position of a committed entry, as the file has it. */
export type CommittedPosition = Values<typeof POSITION_FIELDS>;

export function positionOf({ index, entry }: CommittedEntry): CommittedPosition {
  return { index, term: entry.term, checksum: crc32(entry.data) };
}

/**
 * Whether this is the entry that was committed. The directory may have another log by now, copied or begun anew, with
 * an entry of the same index, and after a recovery even of the same term.
 */
export function isCommitted({ term, data }: Entry, position: CommittedPosition): boolean {
  return term === position.term && crc32(data) === position.checksum;
}

import type { Entry } from '../../../common/base/index.ts';
import { crc32, format, INTEGER, struct, type Values } from '../../../common/wire/index.ts';
import { RecordFile } from './record-file.ts';

export const POSITION_FIELDS = { index: INTEGER, term: INTEGER, checksum: INTEGER };
const RECORD = struct({ format: format('commit', 1), ...POSITION_FIELDS });

/**
 * Stores a recent commit index. Without this file, a restarted node would know only its snapshot to be committed until
 * it heard from a leader, and its local reads would be stale.
 */
export const COMMIT_FILE = new RecordFile('quorate-commit', RECORD);

/** The newest log entry that is known to be committed. All earlier entries are then committed too. */
export interface CommittedEntry {
  readonly index: number;
  readonly entry: Entry;
}

/** Index, term and data checksum of a committed entry, as stored in the commit file. */
export type CommittedPosition = Values<typeof POSITION_FIELDS>;

export function positionOf({ index, entry }: CommittedEntry): CommittedPosition {
  return { index, term: entry.term, checksum: crc32(entry.data) };
}

/**
 * Whether the entry is the one that the commit file recorded. Compares the checksum too, because a log that was copied
 * from elsewhere, or rebuilt by disaster recovery, may have a different entry with the same index and term.
 */
export function isCommitted({ term, data }: Entry, position: CommittedPosition): boolean {
  return term === position.term && crc32(data) === position.checksum;
}

import type { Disk, NodeId } from '../../../common/base/index.ts';
import {
  type Field,
  format,
  INDEX,
  INTEGER,
  struct,
  TERM,
  U64,
  type Values,
} from '../../../common/wire/index.ts';
import { ignoreFull, withDiskErrors } from '../log-errors.ts';
import { RecordFile } from './record-file.ts';

/** Number of recent starts of the node that the file remembers, each by a random id (a mark). */
const MARKS_MAX = 32;
const MARKS: Field<readonly bigint[]> = {
  write: (writer, all) => {
    const marks = all.slice(-MARKS_MAX);
    writer.safe(marks.length);
    for (const mark of marks) writer.u64(mark);
    writer.zeros(8 * (MARKS_MAX - marks.length));
  },
  read: (reader) => Array.from({ length: reader.safe() }, () => reader.u64()),
};
const HISTORY = {
  /** A random, nonzero id that is created once for each data directory. */
  birth: U64,
  starts: INTEGER,
  /** Id of a member whose records show that this directory is outdated, like a restored copy; 0 = none. */
  contradictedBy: U64,
  /** After this node lost entries and was readmitted, its old acknowledgements up to this index no longer count. */
  waivedUpTo: INTEGER,
  /** Highest term and log position among the peers when this node rejoined after a data loss; zeros = no loss. */
  restriction: struct({ term: TERM, lastTerm: TERM, lastIndex: INDEX }),
  /** A random id for each of the node's most recent starts (at most 32), newest last. */
  marks: MARKS,
};
const RECORD = struct({ format: format('start', 1), owner: U64, ...HISTORY });
export const START_FILE = new RecordFile('quorate-start', RECORD);

export type StartHistory = Values<typeof HISTORY>;

export interface StoredStarts extends StartHistory {
  readonly owner: NodeId;
}

/**
 * Returns the stored record of how often node `id` has started; undefined if the file is missing, invalid, or was
 * copied from another node's directory. Throws DISK_FAILED.
 */
export async function loadStarts(disk: Disk, id: NodeId): Promise<StartHistory | undefined> {
  const stored = await loadAnyStarts(disk);
  return stored?.owner === id ? stored : undefined;
}

export function loadAnyStarts(disk: Disk): Promise<StoredStarts | undefined> {
  return withDiskErrors(START_FILE.load(disk), "reading the node's restart history");
}

/** Stores the node's start history durably. Returns false if the disk is full. Throws DISK_FAILED. */
export async function storeStarts(disk: Disk, id: NodeId, starts: StartHistory): Promise<boolean> {
  const writing = START_FILE.store(disk, { ...starts, owner: id }).then(() => true, ignoreFull);
  return (await withDiskErrors(writing, "writing the node's restart history")) ?? false;
}

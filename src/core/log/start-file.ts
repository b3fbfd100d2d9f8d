import type { Disk, NodeId } from '../../common/base/index.ts';
import {
  type Field,
  format,
  INDEX,
  INTEGER,
  struct,
  TERM,
  U64,
  type Values,
} from '../../common/wire/index.ts';
import { ignoreFull, reported } from './errors.ts';
import { RecordFile } from './record-file.ts';

/** Number of newest starts whose marks are kept. */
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
  /** Random, not 0; created once for each directory. */
  birth: U64,
  starts: INTEGER,
  /** The member that remembers more of this directory than the directory has; 0 = none does. */
  contradictedBy: U64,
  /** Up to this index, what other members remember as acknowledged by this node proves nothing. */
  forgiven: INTEGER,
  /** What this member still owes after another one contradicted its directory; zeros = nothing. */
  debt: struct({ term: TERM, lastTerm: TERM, lastIndex: INDEX }),
  /** Random, one for each start, for the newest 32 at most; the last one is the newest. */
  marks: MARKS,
};
const RECORD = struct({ format: format('start', 1), owner: U64, ...HISTORY });
export const START_FILE = new RecordFile('quorate-start', RECORD);

export type StartHistory = Values<typeof HISTORY>;

export interface StoredStarts extends StartHistory {
  readonly owner: NodeId;
}

/**
 * undefined = there are none that can be read, or they are those of a node whose directory was copied here. Throws
 * DISK_FAILED.
 */
export async function loadStarts(disk: Disk, id: NodeId): Promise<StartHistory | undefined> {
  const stored = await loadAnyStarts(disk);
  return stored?.owner === id ? stored : undefined;
}

export function loadAnyStarts(disk: Disk): Promise<StoredStarts | undefined> {
  return reported(START_FILE.load(disk), 'reading how often the node was started');
}

/** Makes the starts durable. Returns false if the disk is full. Throws DISK_FAILED. */
export async function storeStarts(disk: Disk, id: NodeId, starts: StartHistory): Promise<boolean> {
  const writing = START_FILE.store(disk, { ...starts, owner: id }).then(() => true, ignoreFull);
  return (await reported(writing, 'writing how often the node was started')) ?? false;
}

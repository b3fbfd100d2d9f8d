import {
  ByteReader,
  ByteWriter,
  DecodeError,
  type Entry,
  term,
} from '../../../common/base/index.ts';
import { BATCH_ENTRIES_MAX, crc32, format, INTEGER, struct } from '../../../common/wire/index.ts';
import { batchBytes, encodeBatch, readBatch } from './batch.ts';

const HEADER = struct({
  format: format('log', 1),
  first: INTEGER,
  previousTerm: INTEGER,
  time: INTEGER,
});
const HEADER_BYTES = 32;
/** The run that precedes a late one has this index and time, so that releases which do not know of it skip it. */
const NOTICE = { first: 0, time: 8_640_000_000_000_000 } as const;
const NOTICE_ENTRIES: readonly Entry[] = [
  { term: term(1), type: 'barrier', data: new Uint8Array(8) },
];

/** A run is late if its entries may have been committed more than this long before its `time`. */
export const LATE_RUN_MS = 3_000;

/** Consecutive committed entries, as stored in the log files that accompany a backup (disk-format.md §15). */
export interface LogRun {
  readonly first: number;
  /** Term of the entry before the first one; 0 = unknown. */
  readonly previousTerm: number;
  /** All entries were committed before this moment, in ms since 1970. */
  readonly time: number;
  /** Only in a late run: none of its entries was committed before this moment. When each of them was is unknown. */
  readonly since?: number | undefined;
  readonly entries: readonly Entry[];
}

export const RUN_ENTRIES_MAX: number = BATCH_ENTRIES_MAX;

/** Tells apart the entries that two histories have at one index. Only commands count with their content. */
export function entryChecksum(entry: Entry): string {
  return `${entry.term} ${entry.type === 'command' ? crc32(entry.data) : entry.type}`;
}

/** Encodes consecutive log entries for a backup, into a new buffer that can be transferred to another thread. */
export function encodeRun(run: LogRun): Uint8Array<ArrayBuffer> {
  const { since } = run;
  const runs =
    since === undefined
      ? [run]
      : [{ ...NOTICE, previousTerm: since, entries: NOTICE_ENTRIES }, run];
  const bytes = runs.reduce((sum, { entries }) => sum + HEADER_BYTES + batchBytes(entries), 0);
  const writer = new ByteWriter(bytes);
  for (const each of runs) {
    HEADER.write(writer, each);
    for (const chunk of encodeBatch(each.entries)) writer.raw(chunk);
  }
  return writer.finish();
}

/** Decodes the groups of entries in a backup's log file, without copying. Throws DecodeError at damaged bytes. */
export function* readRuns(bytes: Uint8Array): Generator<LogRun> {
  let since: number | undefined;
  for (let at = 0; at < bytes.length;) {
    const reader = new ByteReader(bytes, at);
    const { first, previousTerm, time } = HEADER.read(reader);
    const found = readBatch(bytes, reader.offset);
    if (found.kind !== 'batch') throw new DecodeError(found.what);
    const isNotice = first === NOTICE.first;
    if (!isNotice) yield { first, previousTerm, time, since, entries: found.entries };
    since = isNotice ? previousTerm : undefined;
    at = found.end;
  }
}

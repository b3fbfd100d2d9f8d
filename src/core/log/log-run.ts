import { ByteReader, ByteWriter, DecodeError, type Entry } from '../../common/base/index.ts';
import { BATCH_ENTRIES_MAX, format, INTEGER, struct } from '../../common/wire/index.ts';
import { batchBytes, encodeBatch, readBatch } from './batch.ts';

const HEADER = struct({
  format: format('log', 1),
  first: INTEGER,
  previousTerm: INTEGER,
  time: INTEGER,
});
const HEADER_BYTES = 32;

/** Consecutive committed entries, as stored in the log files that accompany a backup (disk-format.md §15). */
export interface LogRun {
  readonly first: number;
  /** Term of the entry before the first one; 0 = unknown. */
  readonly previousTerm: number;
  /** All entries were committed before this moment, in ms since 1970. */
  readonly time: number;
  readonly entries: readonly Entry[];
}

export const RUN_ENTRIES_MAX: number = BATCH_ENTRIES_MAX;

/** Encodes consecutive log entries for a backup, into a new buffer that can be transferred to another thread. */
export function encodeRun(run: LogRun): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(HEADER_BYTES + batchBytes(run.entries));
  HEADER.write(writer, run);
  for (const chunk of encodeBatch(run.entries)) writer.raw(chunk);
  return writer.finish();
}

/** Decodes the groups of entries in a backup's log file, without copying. Throws DecodeError at damaged bytes. */
export function* readRuns(bytes: Uint8Array): Generator<LogRun> {
  for (let at = 0; at < bytes.length; ) {
    const reader = new ByteReader(bytes, at);
    const { first, previousTerm, time } = HEADER.read(reader);
    const found = readBatch(bytes, reader.offset);
    if (found.kind !== 'batch') throw new DecodeError(found.what);
    yield { first, previousTerm, time, entries: found.entries };
    at = found.end;
  }
}

import { type ByteReader, type ByteWriter, DecodeError } from '../../base/index.ts';
import { readCount } from '../message-table.ts';
import {
  readName,
  type StatementText,
  skipParameters,
  writeParameters,
  writeString,
} from './value.ts';

/** Consecutive statements with the same text. */
export interface TextRun {
  readonly sql: string;
  /** Number of consecutive statements that have the text `sql`; at least 1. */
  readonly count: number;
}

/** A batch's statements. Repeated texts are stored once. Parameters stay encoded, as most threads only pass them on. */
export interface StatementBatch {
  readonly runs: readonly TextRun[];
  /** The encoded *parameters* of each statement, one after another, already checked to be well-formed. */
  readonly parameters: Uint8Array;
}

/** Upper limit on the buffer space that is preallocated for the parameters of a batch. */
const EXPECTED_BYTES_MAX = 1024 * 1024;

/** Encodes a batch of statements: first each SQL text with how often it repeats in a row, then all parameters. */
export function writeStatements(writer: ByteWriter, statements: readonly StatementText[]): void {
  const at = writer.length;
  writer.safe(0);
  let runs = 0;
  for (let first = 0, next = 0; first < statements.length; first = next) {
    const { sql } = statements[first];
    while (next < statements.length && statements[next].sql === sql) next++;
    writeString(writer, sql);
    writer.safe(next - first);
    runs++;
  }
  writer.patchU32(at, runs);
  const start = writer.length;
  for (let i = 0; i < statements.length; i++) {
    writeParameters(writer, statements[i].parameters);
    // Estimate the total size from the first statement, because the rows of a batch are usually alike.
    if (i === 0) {
      writer.expect(Math.min((writer.length - start) * statements.length, EXPECTED_BYTES_MAX));
    }
  }
}

/** Reads the protocol's *statements* field up to the end of the message. Copies the parameters to a new buffer. */
export function readStatements(reader: ByteReader): StatementBatch {
  const runs: TextRun[] = [];
  let statements = 0;
  for (let texts = readCount(reader); texts > 0; texts--) {
    const sql = readName(reader);
    const count = readCount(reader);
    if (count === 0) throw new DecodeError('an SQL string in a batch has a repeat count of 0');
    runs.push({ sql, count });
    statements += count;
  }
  const start = reader.offset;
  skipParameters(reader, statements);
  return { runs, parameters: reader.bytes.slice(start) };
}

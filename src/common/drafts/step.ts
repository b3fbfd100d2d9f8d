import {
  ByteReader,
  ByteWriter,
  DecodeError,
  isBytes,
  type LockReason,
  type Value,
} from '../base/index.ts';
import { placementOf } from '../paths/index.ts';
import { classify } from '../sql/index.ts';
import {
  COUNTERS,
  expectEnd,
  type Field,
  INTEGER,
  listOf,
  type RowFormat,
  type RowMode,
  readBytes,
  readName,
  readParameters,
  STRING,
  type StatementText,
  struct,
  writeBytes,
  writeParameters,
  writeString,
} from '../wire/index.ts';
import type { Shown } from './same-result.ts';
import type { Ticket } from './ticket.ts';

/** In the order of their numbers in the protocol. */
const CHECKED_TIMES = ['none', 'seconds', 'fractions'] as const;

/** A draft takes the write lock rather than show a result that changes with each second, or within a second. */
export type CheckedTime = (typeof CHECKED_TIMES)[number];

/** One statement of a concurrent transaction. Integers in its parameters are bigints, and numbers are floats. */
export interface Step extends StatementText {
  readonly rows: RowMode;
  readonly format: RowFormat;
  /** Set if the transaction has a ticket for the table into which this statement inserts. */
  readonly sequences?: Ticket['sequences'] | undefined;
  /** Set on a draft's first step if the transaction should take the write lock rather than show the time. */
  readonly checksClock?: CheckedTime | undefined;
  /** Set if the statement has run before. It must then show the same again. */
  readonly shown?: Shown | undefined;
  /** The bytes that random() and randomblob() gave it then. */
  readonly random?: Uint8Array | undefined;
}

/**
 * The first step of every draft. SQLite raises this number with each change of the schema, and Quorate with each
 * restore. So a draft never commits into a database that was restored meanwhile.
 */
export const SCHEMA_STEP: Step = {
  sql: 'PRAGMA schema_version',
  parameters: { kind: 'positional', values: [] },
  rows: 'send',
  format: 'extension',
};

/** Returns why a statement cannot be a step; undefined = it can. If SQLite then finds otherwise, it has the last word. */
export function lockReasonOf(sql: string): LockReason | undefined {
  const statement = classify(sql);
  const { kind, isDml, pragma, control } = statement;
  if (isDml || kind === 'select' || kind === 'invalid') return undefined;
  if (kind === 'begin' || kind === 'commit' || kind === 'rollback') return 'script';
  if (control !== undefined) return undefined;
  const placement = placementOf(statement);
  if (placement === 'reader') return undefined;
  return placement === 'state' && pragma?.name !== 'delete_database'
    ? 'connection-state'
    : 'schema';
}

/** What a step and a value count in addition to their content. */
const STEP_BYTES = 128;
const VALUE_BYTES = 16;

/** Returns about how many bytes a step takes, without its result. Its encoding is at most three times as long. */
export function bytesOf({ sql, parameters }: StatementText): number {
  let bytes = STEP_BYTES + sql.length;
  if (parameters.kind === 'positional')
    for (const value of parameters.values) bytes += sizeOf(value);
  else for (const [name, value] of parameters.values) bytes += sizeOf(name) + sizeOf(value);
  return bytes;
}

function sizeOf(value: Value): number {
  return VALUE_BYTES + (typeof value === 'string' || isBytes(value) ? value.length : 0);
}

const ROW_MODES: readonly RowMode[] = ['send', 'refuse', 'drop'];
const FORMATS: readonly RowFormat[] = ['extension', 'dqlite'];
export const NO_BYTES: Uint8Array = new Uint8Array(0);
export const BATCHES: Field<readonly Uint8Array[]> = listOf({ write: writeBytes, read: readBytes });

/** Flags that say which parts of a result the application has seen. */
const SEEN = {
  rowsAffected: 1,
  rowid: 2,
  counters: 4,
  someRows: 8,
  outcome: 16,
  keptChanges: 32,
} as const;

const SHOWN: Field<Shown> = {
  write: (writer, shown) => {
    const { error, keepsChanges, rowsAffected, lastInsertRowid, counters, rows, rowsRead } = shown;
    writer.safe(
      (rowsAffected === undefined ? 0 : SEEN.rowsAffected) |
        (lastInsertRowid === undefined ? 0 : SEEN.rowid) |
        (counters === undefined ? 0 : SEEN.counters) |
        (rowsRead === undefined ? 0 : SEEN.someRows) |
        (keepsChanges === undefined ? 0 : SEEN.outcome) |
        (keepsChanges ? SEEN.keptChanges : 0),
    );
    if (rowsAffected !== undefined) writer.safe(rowsAffected);
    if (lastInsertRowid !== undefined) writer.i64(lastInsertRowid);
    if (counters !== undefined) COUNTERS.write(writer, counters);
    if (rowsRead !== undefined) writer.safe(rowsRead);
    writeString(writer, error);
    BATCHES.write(writer, rows);
  },
  read: (reader) => {
    const seen = reader.safe();
    return {
      rowsAffected: seen & SEEN.rowsAffected ? reader.safe() : undefined,
      lastInsertRowid: seen & SEEN.rowid ? reader.i64() : undefined,
      counters: seen & SEEN.counters ? COUNTERS.read(reader) : undefined,
      rowsRead: seen & SEEN.someRows ? reader.safe() : undefined,
      error: readName(reader),
      keepsChanges: seen & SEEN.outcome ? (seen & SEEN.keptChanges) !== 0 : undefined,
      rows: BATCHES.read(reader),
    };
  },
};

const SEQUENCES = listOf(struct({ table: STRING, seq: INTEGER }));

const STEPS = listOf<Step>({
  write: (writer, step) => {
    const { sql, parameters, rows, format, sequences, shown, random = NO_BYTES } = step;
    writer.u8(ROW_MODES.indexOf(rows)).u8(FORMATS.indexOf(format));
    writer
      .u8(shown === undefined ? 0 : 1)
      .u8(sequences === undefined ? 0 : 1)
      .u8(CHECKED_TIMES.indexOf(step.checksClock ?? 'none'))
      .zeros(3);
    writeString(writer, sql);
    writeParameters(writer, parameters, true);
    if (sequences !== undefined) SEQUENCES.write(writer, sequences);
    if (shown === undefined) return;
    writeBytes(writer, random);
    SHOWN.write(writer, shown);
  },
  read: (reader) => {
    const rows = ROW_MODES.at(reader.u8());
    const format = FORMATS.at(reader.u8());
    if (rows === undefined || format === undefined)
      throw new DecodeError('a step has an unknown mode or format of rows');
    const hasRun = reader.u8() !== 0;
    const hasTicket = reader.u8() !== 0;
    const checksClock = CHECKED_TIMES.at(reader.u8()) ?? 'seconds';
    reader.skip(3);
    const sql = readName(reader);
    const parameters = readParameters(reader);
    const sequences = hasTicket ? SEQUENCES.read(reader) : undefined;
    const random = hasRun ? readBytes(reader) : undefined;
    return {
      sql,
      parameters,
      rows,
      format,
      sequences,
      checksClock,
      random,
      shown: hasRun ? SHOWN.read(reader) : undefined,
    };
  },
});

/** The result may share a larger buffer with other short messages. */
export function encodeSteps(steps: readonly Step[]): Uint8Array {
  const writer = ByteWriter.pooled();
  STEPS.write(writer, steps);
  return writer.finish();
}

/** Throws DecodeError. */
export function decodeSteps(bytes: Uint8Array): readonly Step[] {
  const reader = new ByteReader(bytes);
  const steps = STEPS.read(reader);
  expectEnd(reader);
  return steps;
}

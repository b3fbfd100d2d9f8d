import { assert, LIMITS, QuorateError, SQLITE } from '../../../common/base/index.ts';
import { ExtensionRowsWriter, RowSetWriter, type RowsWriter } from '../../../common/wire/index.ts';
import { COLUMN_TYPE, type Statement } from '../../engine/index.ts';
import type { RowFormat, RowMode } from '../messages.ts';

/** A trivial query, run first in a transaction, that makes SQLite start its read snapshot and load the schema. */
export const START_READ = 'SELECT 1 FROM sqlite_schema LIMIT 1';

/** A row has at most 2,000 columns, so it can exceed its limit only if one of its values is larger than this. */
const LARGE_VALUE_BYTES = LIMITS.resultRowBytes / 2000;

export function rowsWriter(format: RowFormat): RowsWriter {
  return format === 'dqlite' ? new RowSetWriter() : new ExtensionRowsWriter();
}

/**
 * An empty row set in Quorate's format, sent for each statement of a batch that has no result columns, because the
 * client matches row sets to statements by position. Its memory is not shared, and is never written to.
 */
export const COLUMNLESS_ROWS = emptyRowSet();

function emptyRowSet(): Uint8Array {
  const writer = new ExtensionRowsWriter();
  writer.beginFirst([]);
  return writer.end(false).slice();
}

/**
 * One execution of a bound statement. Its rows are encoded directly from the engine's memory into batches. It can stop
 * after each batch and continue later, so a slow client costs only one batch of memory.
 */
export class StatementRun {
  readonly statement: Statement;
  readonly #format: RowFormat;
  readonly #mode: RowMode;
  readonly #inBatch: boolean;
  /** The row encoder. Created for the first batch of rows, since most writing statements return no rows. */
  #writer: RowsWriter | undefined;
  #columns = 0;
  /** True if the statement has finished, and its last batch, if any, was returned. */
  done = false;

  constructor(statement: Statement, format: RowFormat, mode: RowMode, inBatch = false) {
    this.statement = statement;
    this.#format = format;
    this.#mode = mode;
    this.#inBatch = inBatch;
  }

  /**
   * Steps until a batch is complete or the statement has finished, and returns the batch, if any. Throws QuorateError:
   * SQLite's errors, RESULT_TOO_LARGE and ROWS_NOT_EXPECTED.
   */
  advance(): Uint8Array | undefined {
    assert(!this.done, 'a finished statement was advanced');
    const { statement } = this;
    let batch: RowsWriter | undefined;
    while (statement.step()) {
      if (this.#mode === 'drop') continue;
      if (this.#mode === 'refuse') throw rowsNotExpected();
      batch ??= this.#beginBatch();
      writeRow(batch, statement, this.#columns);
      if (batch.full) return batch.end(true);
    }
    this.done = true;
    if (this.#mode !== 'send') return undefined;
    // An empty result also contains the names of its columns.
    const none = this.#writer === undefined && statement.columns.names.length === 0;
    if (none && this.#format === 'extension') return this.#inBatch ? COLUMNLESS_ROWS : undefined;
    return (batch ?? this.#beginBatch()).end(false);
  }

  #beginBatch(): RowsWriter {
    if (this.#writer === undefined) {
      // The columns are read only now, because the first step recompiles the statement after a change of the schema.
      const { names, types } = this.statement.columns;
      this.#writer = rowsWriter(this.#format);
      this.#columns = names.length;
      this.#writer.beginFirst(names, types);
    } else this.#writer.beginNext();
    return this.#writer;
  }
}

function writeRow(writer: RowsWriter, statement: Statement, columns: number): void {
  writer.beginRow();
  for (let i = 0; i < columns; i++) {
    switch (statement.type(i)) {
      case COLUMN_TYPE.integer:
        writer.integer(statement.bigint(i));
        break;
      case COLUMN_TYPE.float:
        writer.float(statement.double(i));
        break;
      case COLUMN_TYPE.text:
        writer.text(withinRowLimit(statement, statement.textBytes(i)));
        break;
      case COLUMN_TYPE.blob:
        writer.blob(withinRowLimit(statement, statement.blobBytes(i)));
        break;
      default:
        writer.null();
    }
  }
}

/** Refuses a row before its first large value is copied. SQLite limits each value of a result, but not their sum. */
function withinRowLimit(statement: Statement, value: Uint8Array): Uint8Array {
  if (value.length <= LARGE_VALUE_BYTES || statement.rowBytes <= LIMITS.resultRowBytes)
    return value;
  throw new QuorateError(
    'RESULT_TOO_LARGE',
    `a row of the result is larger than ${LIMITS.resultRowBytes} bytes: select its large values in separate queries`,
    { rawCode: SQLITE.TOOBIG },
  );
}

export function rowsNotExpected(): QuorateError {
  return new QuorateError('ROWS_NOT_EXPECTED', 'rows yielded when none expected for EXEC request', {
    rawCode: SQLITE.ERROR,
  });
}

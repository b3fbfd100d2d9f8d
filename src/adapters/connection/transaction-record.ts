import {
  type Args,
  type CallOptions,
  contextOf,
  countersOf,
  ExactValues,
  type ResultSet,
  type Transaction,
  withContext,
} from '../../client/index.ts';
import { isBytes, NO_ROWID, QuorateError, type Value } from '../../common/base/index.ts';
import { differenceOf, type Shown, shownOf } from '../../common/drafts/index.ts';
import { ExtensionRowsWriter, NO_RESULT } from '../../common/wire/index.ts';
import {
  type ExternalStatement,
  type ExternalStatements,
  RECORD_BYTES_MAX,
  recordedBytes,
} from './external-statements.ts';
import { mapParameters } from './values.ts';

interface RecordedStatement {
  readonly sql: string;
  readonly args: Args;
  readonly options: CallOptions | undefined;
  /** Everything that the application has learned from the statement. Undefined until it is answered. */
  answer?: Shown;
}

/** The statements of a transaction, in the order in which they were sent, and their results or errors. */
export class TransactionRecord {
  readonly #statements: (RecordedStatement | ExternalStatements['load'])[] = [];
  #bytes = 0;

  get isTooLarge(): boolean {
    return this.#bytes > RECORD_BYTES_MAX;
  }

  add(sql: string, args: Args, options: CallOptions | undefined): RecordedStatement {
    this.#bytes += recordedBytes(sql, Object.values(args));
    // The application may use a buffer again for something else.
    const kept = mapParameters(args, (value) =>
      isBytes(value) ? new Uint8Array(value) : value,
    ) as Args;
    const statement = { sql, args: withContext(kept, contextOf(args)), options };
    this.#statements.push(statement);
    return statement;
  }

  answered(statement: RecordedStatement, outcome: ResultSet | QuorateError): void {
    statement.answer = shownBy(outcome, RECORD_BYTES_MAX - this.#bytes);
    for (const batch of statement.answer.rows) this.#bytes += batch.length;
  }

  addExternal({ bytes, load }: ExternalStatements): void {
    this.#bytes += bytes;
    this.#statements.push(load);
  }

  *#all(): Generator<RecordedStatement> {
    for (const entry of this.#statements) {
      if (typeof entry === 'function') yield* entry().map(recorded);
      else yield entry;
    }
  }

  /** Runs the answered statements again, and returns whether all answers are the same. Throws if `transaction` ends. */
  async rerunIn(transaction: Transaction): Promise<boolean> {
    for (const { sql, args, options, answer } of this.#all()) {
      if (answer === undefined) continue;
      const outcome = await transaction.execute(sql, args, options).catch((error: unknown) => {
        if (transaction.closed || !(error instanceof QuorateError)) throw error;
        return error;
      });
      if (differenceOf(answer, shownBy(outcome, RECORD_BYTES_MAX)) !== undefined) return false;
    }
    return true;
  }
}

function recorded(statement: ExternalStatement): RecordedStatement {
  const { sql, values, context, bigints, columns, rows, rowsAffected, counters } = statement;
  return {
    sql,
    args: withContext(ExactValues.from(values), context),
    options: { rows: 'indexed', integers: bigints ? 'bigint' : 'auto' },
    // The application has the row id from the counters.
    answer: shownOf(
      { rowsAffected, lastInsertRowid: undefined, counters },
      encoded(columns, rows, RECORD_BYTES_MAX),
    ),
  };
}

/** Returns all that the application can learn from an outcome. Rows beyond `bytesMax` are left out. */
function shownBy(outcome: ResultSet | QuorateError, bytesMax: number): Shown {
  if (outcome instanceof QuorateError) return shownOf(NO_RESULT, [], outcome);
  const { rowsAffected, lastInsertRowid = NO_ROWID, columns, rows } = outcome;
  const result = { rowsAffected, lastInsertRowid, counters: countersOf(outcome) };
  return shownOf(result, encoded(columns, rows, bytesMax));
}

function encoded(
  columns: readonly string[],
  rows: readonly Iterable<Value>[],
  bytesMax: number,
): Uint8Array[] {
  const writer = new ExtensionRowsWriter();
  const batches: Uint8Array[] = [];
  let bytes = 0;
  writer.beginFirst(columns);
  for (const row of rows) {
    writer.beginRow();
    for (const value of row) writer.value(value);
    if (!writer.full) continue;
    const batch = writer.end(true);
    batches.push(batch);
    bytes += batch.length;
    writer.beginNext();
    if (bytes > bytesMax) break;
  }
  batches.push(writer.end(false));
  return batches;
}

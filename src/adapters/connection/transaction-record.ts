import {
  type Args,
  type CallOptions,
  contextOf,
  countersOf,
  type ResultSet,
  type Transaction,
  withContext,
} from '../../client/index.ts';
import { isBytes, NO_ROWID, QuorateError } from '../../common/base/index.ts';
import { differenceOf, type Shown, shownOf } from '../../common/drafts/index.ts';
import { ExtensionRowsWriter, NO_RESULT } from '../../common/wire/index.ts';
import { mapParameters } from './values.ts';

/** Limit of a record's estimated size, and what a statement and a value count in addition to their content. */
const BYTES_MAX = 8 * 2 ** 20;
const STATEMENT_BYTES = 512;
const VALUE_BYTES = 32;

interface RecordedStatement {
  readonly sql: string;
  readonly args: Args;
  readonly options: CallOptions | undefined;
  /** Everything that the application has learned from the statement. Undefined until it is answered. */
  answer?: Shown;
}

/** The statements of a transaction, in the order in which they were sent, and their results or errors. */
export class TransactionRecord {
  readonly #statements: RecordedStatement[] = [];
  #bytes = 0;

  get isTooLarge(): boolean {
    return this.#bytes > BYTES_MAX;
  }

  add(sql: string, args: Args, options: CallOptions | undefined): RecordedStatement {
    this.#bytes += STATEMENT_BYTES + sql.length;
    const kept = mapParameters(args, (value) => this.#keep(value)) as Args;
    const statement = { sql, args: withContext(kept, contextOf(args)), options };
    this.#statements.push(statement);
    return statement;
  }

  answered(statement: RecordedStatement, outcome: ResultSet | QuorateError): void {
    statement.answer = shownBy(outcome, BYTES_MAX - this.#bytes);
    for (const batch of statement.answer.rows) this.#bytes += batch.length;
  }

  #keep(value: unknown): unknown {
    this.#bytes += VALUE_BYTES + (typeof value === 'string' || isBytes(value) ? value.length : 0);
    // The application may use a buffer again for something else.
    return isBytes(value) ? new Uint8Array(value) : value;
  }

  /** Runs the answered statements again, and returns whether all answers are the same. Throws if `transaction` ends. */
  async rerunIn(transaction: Transaction): Promise<boolean> {
    for (const { sql, args, options, answer } of this.#statements) {
      if (answer === undefined) continue;
      const outcome = await transaction.execute(sql, args, options).catch((error: unknown) => {
        if (transaction.closed || !(error instanceof QuorateError)) throw error;
        return error;
      });
      if (differenceOf(answer, shownBy(outcome, BYTES_MAX)) !== undefined) return false;
    }
    return true;
  }
}

/** Returns all that the application can learn from an outcome. Rows beyond `bytesMax` are left out. */
function shownBy(outcome: ResultSet | QuorateError, bytesMax: number): Shown {
  if (outcome instanceof QuorateError) return shownOf(NO_RESULT, [], outcome);
  const { rowsAffected, lastInsertRowid = NO_ROWID, columns, rows } = outcome;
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
  return shownOf({ rowsAffected, lastInsertRowid, counters: countersOf(outcome) }, batches);
}

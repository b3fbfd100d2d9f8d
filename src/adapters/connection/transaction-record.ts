import {
  type Args,
  type CallOptions,
  contextOf,
  countersOf,
  type ResultSet,
  type Transaction,
  withContext,
} from '../../client/index.ts';
import { isBytes, QuorateError } from '../../common/base/index.ts';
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
  answer?: readonly unknown[];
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
    const answer: unknown[] = [];
    for (const value of valuesOf(outcome)) {
      if (this.isTooLarge) break;
      answer.push(this.#keep(value));
    }
    statement.answer = answer;
  }

  #keep(value: unknown): unknown {
    this.#bytes += VALUE_BYTES + (typeof value === 'string' || isBytes(value) ? value.length : 0);
    // The application may use a buffer again for something else.
    return isBytes(value) ? new Uint8Array(value) : value;
  }

  /** Runs the answered statements again, and returns whether all answers are the same. Throws if `transaction` ends. */
  async replayIn(transaction: Transaction): Promise<boolean> {
    for (const { sql, args, options, answer } of this.#statements) {
      if (answer === undefined) continue;
      const outcome = await transaction.execute(sql, args, options).catch((error: unknown) => {
        if (transaction.closed || !(error instanceof QuorateError)) throw error;
        return error;
      });
      const values = [...valuesOf(outcome)];
      if (values.length !== answer.length) return false;
      if (!values.every((value, at) => isSame(value, answer[at]))) return false;
    }
    return true;
  }
}

function* valuesOf(outcome: ResultSet | QuorateError): Generator<unknown> {
  if (outcome instanceof QuorateError) return yield* [outcome.code, outcome.message];
  const { rowsAffected, lastInsertRowid, columns, rows } = outcome;
  yield* [rowsAffected, lastInsertRowid, columns.length, ...columns];
  yield* Object.values(countersOf(outcome) ?? {});
  for (const row of rows) yield* row;
}

function isSame(one: unknown, other: unknown): boolean {
  return isBytes(one) && isBytes(other) ? Buffer.compare(one, other) === 0 : Object.is(one, other);
}

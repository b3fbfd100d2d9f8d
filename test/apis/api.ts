// What every way to a database has in common for a program that sends one statement after another.
import type { Database, Row } from '../../dist/index.js';

/** An embedded node, or a client that connects to one. */
export interface DatabaseSource {
  database(name: string): Database<Row>;
}

export interface Answer {
  readonly columns?: readonly string[] | undefined;
  /** Each as its values in order, or by name. */
  readonly rows: readonly (readonly unknown[] | Readonly<Record<string, unknown>>)[];
  /** Where the API tells it of every statement. */
  readonly rowsAffected?: number | undefined;
}

export interface ApiSession {
  run(sql: string): Promise<Answer>;
  /** Where the API has transactions of its own. */
  readonly isInTransaction?: boolean;
  close(): Promise<void>;
}

export interface Api {
  readonly name: string;
  /** A statement that fails leaves nothing behind, whatever SQLite would leave. */
  readonly isAtomic?: boolean;
  /** The same, but only outside a transaction, as with the option `settleOutcomes`. */
  readonly settlesOutcomes?: boolean;
  /** DROP TABLE leaves the rows of other tables alone, with or without a setting. */
  readonly sparesOthers?: boolean;
  open(database: string): Promise<ApiSession>;
}

/** What an API has for transactions, in the place of BEGIN and COMMIT as texts. */
export interface OwnTransaction {
  run(sql: string): Promise<Answer>;
  commit(): Promise<unknown>;
  rollback(): Promise<unknown>;
  /** A COMMIT that failed has ended it. */
  readonly isOver?: boolean;
}

const BEGIN = /^begin/i;
const COMMIT = /^(?:commit|end)/i;
const ROLLBACK = /^rollback(?! to)/i;
const NOTHING: Answer = { rows: [] };

/** Uses the transactions of an API where a program begins and ends one. */
export class WithOwnTransactions implements ApiSession {
  readonly #outside: ApiSession;
  readonly #begin: () => Promise<OwnTransaction>;
  #transaction: OwnTransaction | undefined;

  constructor(outside: ApiSession, begin: () => Promise<OwnTransaction>) {
    this.#outside = outside;
    this.#begin = begin;
  }

  get isInTransaction(): boolean {
    return this.#transaction !== undefined;
  }

  async run(sql: string): Promise<Answer> {
    const transaction = this.#transaction;
    if (transaction === undefined) {
      if (!BEGIN.test(sql)) return this.#outside.run(sql);
      this.#transaction = await this.#begin();
      return NOTHING;
    }
    if (ROLLBACK.test(sql)) {
      this.#transaction = undefined;
      await transaction.rollback();
      return NOTHING;
    }
    if (!COMMIT.test(sql)) return transaction.run(sql);
    try {
      await transaction.commit();
      this.#transaction = undefined;
    } finally {
      if (transaction.isOver) this.#transaction = undefined;
    }
    return NOTHING;
  }

  async close(): Promise<void> {
    await this.#transaction?.rollback();
    await this.#outside.close();
  }
}

// Plain SQLite, from its own JavaScript binding, which says what each statement must do.
import { createHash } from 'node:crypto';
import sqlite3, { type Database } from '@sqlite.org/sqlite-wasm';
import { withTextFunctions } from '../support/text-functions.ts';

const library = await sqlite3();
library.config.warn = () => undefined;
const { capi } = library;

const CONSTRAINT = 19;
const CONSTRAINT_DATATYPE = 3091;

interface Call {
  readonly sql: string;
  readonly args: (string | number | null)[];
}

/** What a statement has answered: its rows and the number of changed rows, or its error. */
export type Answer =
  | { readonly rows: string; readonly changes: number }
  | { readonly code: number; readonly message: string };

/** Returns rows as one short string that can be compared and printed. */
export function describeRows(rows: readonly Iterable<unknown>[]): string {
  const short = (value: unknown): unknown => {
    if (typeof value === 'bigint') return Number(value);
    if (typeof value !== 'string' || value.length <= 60) return value;
    return `${value.length} characters, ${createHash('md5').update(value).digest('hex').slice(0, 8)}`;
  };
  return JSON.stringify(rows.map((row) => Array.from(row, short)));
}

export const isWrite = ({ sql }: Call): boolean => /^(?:insert|update|delete)/.test(sql);

export class Oracle {
  readonly #database: Database = withTextFunctions(new library.oo1.DB(':memory:', 'c'));
  readonly #dump: readonly string[];
  /** total_changes() when the current session began. */
  #totalBefore = 0;
  /** changes() after the last write. FTS5 overwrites SQLite's value whenever a savepoint makes it write its buffer. */
  #changes = 0;

  constructor(schema: readonly string[], dump: readonly string[]) {
    this.#dump = dump;
    capi.sqlite3_extended_result_codes(this.#database, 1);
    this.#database.exec('pragma foreign_keys = on');
    for (const sql of schema) this.#database.exec(sql);
    // Each transaction of the test is a session of its own, whose counters begin at zero.
    const total = (): number => this.#database.changes(true) - this.#totalBefore;
    this.#database.createFunction('total_changes', total, { arity: 0 });
    this.#database.createFunction('changes', () => this.#changes, { arity: 0 });
  }

  get inTransaction(): boolean {
    return capi.sqlite3_get_autocommit(this.#database) === 0;
  }

  /** Sets the counters to those of a new connection. */
  beginSession(): void {
    this.control('delete from audit where 0');
    capi.sqlite3_set_last_insert_rowid(this.#database, 0n);
    this.#totalBefore = this.#database.changes(true);
  }

  /** Leaves a gap in the ids of an AUTOINCREMENT table, up to `last`. No id can come again that way. */
  skipIds(table: string, last: number): void {
    const start =
      'insert into sqlite_sequence select ?1, 0 where ?1 not in (select name from sqlite_sequence)';
    const rowid = capi.sqlite3_last_insert_rowid(this.#database);
    this.#database.exec({ sql: start, bind: [table] });
    capi.sqlite3_set_last_insert_rowid(this.#database, rowid);
    const sql = 'update sqlite_sequence set seq = ?2 where name = ?1 and seq < ?2';
    this.#database.exec({ sql, bind: [table, last] });
  }

  control(sql: string): Answer {
    return this.#run({ sql, args: [] });
  }

  /**
   * Runs a statement. In one point this is not plain SQLite: inside a transaction SQLite may keep half of a write that
   * fails for another reason than a conflict, and Quorate undoes it. The savepoint does the same here.
   */
  run(call: Call): Answer {
    if (!this.inTransaction || !isWrite(call)) return this.#run(call);
    this.#database.exec('savepoint whole');
    const answer = this.#run(call);
    if (!this.inTransaction) return answer;
    const code = 'code' in answer ? answer.code : CONSTRAINT;
    const isKept = (code & 255) === CONSTRAINT && code !== CONSTRAINT_DATATYPE;
    this.#database.exec(isKept ? 'release whole' : 'rollback to whole; release whole');
    return answer;
  }

  #run(call: Call): Answer {
    const { sql, args } = call;
    try {
      const bind = args.length === 0 ? {} : { bind: args };
      const rows = this.#database.exec({
        sql,
        ...bind,
        rowMode: 'array',
        returnValue: 'resultRows',
      });
      return { rows: describeRows(rows), changes: isWrite(call) ? this.#database.changes() : 0 };
    } catch (error) {
      if (!(error instanceof library.SQLite3Error)) throw error;
      return { code: error.resultCode, message: error.message };
    } finally {
      if (isWrite(call)) this.#changes = this.#database.changes();
    }
  }

  /** All that is stored, one string for each query of the dump. */
  dump(): string[] {
    return this.#dump.map((sql) => describeRows(this.#database.selectArrays(sql)));
  }

  close(): void {
    this.#database.close();
  }
}

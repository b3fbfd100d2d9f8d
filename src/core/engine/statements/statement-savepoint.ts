import { SQLITE } from '../../../common/base/index.ts';
import type { Execution } from '../execution.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';

const OPEN = 'SAVEPOINT quorate_statement';
const RELEASE = 'RELEASE quorate_statement';
const ROLL_BACK = 'ROLLBACK TO quorate_statement';

/**
 * A savepoint around one statement of an open transaction, so that the statement can be undone however it fails (M21).
 * SQLite by itself keeps a statement journal only if a constraint or a function may abort the statement. After other
 * errors, it may leave the rows written so far.
 *
 * The methods leave the connection's counters alone. If one fails, it rolls the whole transaction back and throws.
 */
export class StatementSavepoint {
  readonly #execution: Execution;
  readonly #compiled = new Map<string, Pointer>();

  constructor(execution: Execution) {
    this.#execution = execution;
  }

  open(): void {
    this.#run(OPEN);
  }

  /** Keeps what the statement has done. */
  release(): void {
    this.#run(RELEASE);
  }

  /** Undoes the statement, which must have been reset. */
  rollBack(): void {
    this.#run(ROLL_BACK);
    this.#run(RELEASE);
  }

  #run(sql: string): void {
    const { library } = this.#execution;
    const statement = this.#compiled.get(sql) ?? this.#compile(sql);
    const code = library.step(statement);
    if (code !== SQLITE.DONE) this.#fail(code);
    library.exports.sqlite3_reset(statement);
  }

  #compile(sql: string): Pointer {
    const { library, db } = this.#execution;
    const code = library.prepare(db, sql);
    if (code !== SQLITE.OK) this.#fail(code);
    const statement = library.words[library.out >> 2];
    this.#compiled.set(sql, statement);
    return statement;
  }

  #fail(code: number): never {
    const { library, db } = this.#execution;
    const error = this.#execution.errorOf(code);
    this.close();
    // This fails only if the error has ended the transaction already.
    library.execute(db, library.constantText('ROLLBACK'));
    library.takeFailure();
    throw error;
  }

  /** Frees the compiled statements. */
  close(): void {
    const { exports } = this.#execution.library;
    for (const statement of this.#compiled.values()) exports.sqlite3_finalize(statement);
    this.#compiled.clear();
  }
}

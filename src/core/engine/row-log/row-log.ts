import { SQLITE } from '../../../common/base/index.ts';
import type { Rename } from '../../../common/sql/index.ts';
import { CachedQueries } from '../cached-queries.ts';
import { mayBeFail } from '../conflicts.ts';
import type { Execution } from '../execution.ts';
import { SqlError } from '../nested-query.ts';
import { hasRowLog, LoggedSchemaChange } from './logged-schema.ts';
import { loggedTables } from './logged-tables.ts';
import { type RenamedSequence, useOldSequences, useStoredSequences } from './old-sequences.ts';
import { RowCollector } from './row-collector.ts';
import { RowEntries } from './row-entries.ts';
import type { RowHooks } from './row-hooks.ts';
import { WATCH_SAVEPOINTS } from './savepoint-table.ts';

/** How the names that SQLite has parsed differ from the stored ones, for a connection with old names. */
export interface ParsedNames {
  undoneNow(): readonly Rename[];
  sequencesNow(): readonly RenamedSequence[];
}

/** What the authorizer has found out about a statement. */
export interface LoggedTraits {
  readonly changesObjects: boolean;
  readonly changesLoggedRows: boolean;
  readonly droppedTable: string | undefined;
  readonly usesSequences: boolean;
}

/** One execution of a statement that concerns the row log. */
export interface LoggedRun {
  /** True if the statement is outside a transaction, so that one was begun to hold it together with its entries. */
  readonly ownsTransaction: boolean;
  readonly schemaChange: LoggedSchemaChange | undefined;
}

/**
 * Logs the rows that the statements of one connection change. They are collected while a statement runs, and appended
 * to the log after it, in the same transaction. If that fails, the whole transaction is rolled back, because it must
 * not commit rows without their entries (E11). The same wrapping lends AUTOINCREMENT counters their old names
 * (`old-sequences.ts`). Methods throw QuorateError.
 */
export class RowLog {
  readonly #execution: Execution;
  readonly #hooks: RowHooks;
  readonly #names: ParsedNames;
  readonly #queries: CachedQueries;
  /** Undefined until a statement may change a logged table. */
  #collector: RowCollector | undefined;
  /** How often WATCH_SAVEPOINTS had been recompiled when the collector got its tables; undefined = it needs them anew. */
  #compilation: number | undefined;
  /** The counters that have their old names while a statement runs. */
  #lent: readonly RenamedSequence[] = [];

  constructor(execution: Execution, hooks: RowHooks, names: ParsedNames) {
    this.#execution = execution;
    this.#hooks = hooks;
    this.#names = names;
    this.#queries = new CachedQueries(execution);
  }

  /** Call this before the first step of a statement. Returns undefined if the statement does not concern the log. */
  begin(traits: LoggedTraits): LoggedRun | undefined {
    const { changesObjects, changesLoggedRows, droppedTable, usesSequences } = traits;
    const ownsTransaction = !this.#inTransaction();
    try {
      const sequences = usesSequences && !changesObjects ? this.#names.sequencesNow() : [];
      const isLogged = changesObjects ? hasRowLog(this.#execution) : changesLoggedRows;
      if (!isLogged && sequences.length === 0) return undefined;
      // Compile the rollback now, since it may be needed because memory has run out.
      this.#queries.get('rollback');
      if (ownsTransaction) this.#queries.run('begin immediate');
      const schemaChange = changesObjects
        ? new LoggedSchemaChange(this.#execution, this.#queries, droppedTable)
        : undefined;
      if (sequences.length > 0) this.#lend(sequences);
      // DROP TABLE may change rows of other tables through foreign keys. No other change of the schema reports rows.
      if (!changesObjects || droppedTable !== undefined) this.#collect(droppedTable);
      this.refuseCommits();
      return { ownsTransaction, schemaChange };
    } catch (error) {
      const isBegun = ownsTransaction || changesObjects || this.#lent.length > 0;
      throw isBegun ? this.#abort(error) : this.#translated(error);
    }
  }

  #lend(sequences: readonly RenamedSequence[]): void {
    this.#lent = sequences;
    this.#execution.uncounted(() => useOldSequences(this.#queries, sequences));
  }

  /** Starts collecting the changed rows of all logged tables except `dropped`. */
  #collect(dropped: string | undefined): void {
    const execution = this.#execution;
    const collector = this.#collector ?? this.#createCollector();
    const watch = this.#queries.get(WATCH_SAVEPOINTS);
    execution.uncounted(() => watch.run());
    // SQLite recompiles that statement after each change of the schema, including one that was rolled back.
    if (watch.compilation !== this.#compilation || dropped !== undefined) {
      const tables = loggedTables(execution, this.#names.undoneNow());
      collector.watch(tables.filter(({ name }) => name !== dropped));
      this.#compilation = dropped === undefined ? watch.compilation : undefined;
    }
    this.#hooks.attach(execution.db, collector);
  }

  #createCollector(): RowCollector {
    const code = this.#hooks.savepointTable.addTo(this.#execution.db);
    if (code !== SQLITE.OK) throw this.#execution.errorOf(code);
    this.#collector = new RowCollector(this.#execution, this.#hooks.setup);
    return this.#collector;
  }

  /**
   * Call this when a statement returns its first row. SQLite has made all changes of a statement with RETURNING by then,
   * so they are logged at once, and the caller may stop reading at any time. `stop` resets the statement.
   */
  returnsRows(stop: () => void): void {
    try {
      this.#execution.uncounted(() => this.#append());
    } catch (error) {
      const translated = this.#translated(error);
      stop();
      throw this.#abort(translated);
    }
  }

  /** Call this after the statement was reset. `failure` is the error with which it has failed, if any. */
  end({ ownsTransaction, schemaChange }: LoggedRun, failure?: unknown): void {
    const execution = this.#execution;
    execution.rememberChanges();
    // SQLite writes the pages of a statement that it has undone, so a commit would make the failure look partly done.
    const keepsNothing = this.#collector?.keepsNothing === true;
    const isUndone = failure !== undefined && (keepsNothing || !mayBeFail(failure));
    if (!this.#inTransaction() || (ownsTransaction && isUndone)) {
      this.rollBack();
      return;
    }
    try {
      execution.uncounted(() => {
        this.#append();
        schemaChange?.finish();
      });
      this.#hooks.allowCommits(execution.db, true);
      if (ownsTransaction) execution.uninterrupted(() => this.#queries.run('commit'));
    } catch (error) {
      throw this.#abort(error);
    }
  }

  /** Stops collecting, appends what was collected, and gives the counters their stored names. */
  #append(): void {
    const collector = this.#collector;
    this.#hooks.detach(this.#execution.db);
    if (collector?.isEmpty === false) {
      const entries = new RowEntries(this.#queries);
      for (const entry of collector.entries()) entries.append(entry);
    }
    collector?.clear();
    useStoredSequences(this.#queries, this.#lent);
    this.#lent = [];
  }

  /** Rolls the transaction back because of `error`, and returns the error to throw. */
  #abort(error: unknown): unknown {
    const translated = this.#translated(error);
    this.rollBack();
    return translated;
  }

  /** Keeps the running statement from committing. `end` or `rollBack` must follow. */
  refuseCommits(): void {
    this.#hooks.allowCommits(this.#execution.db, false);
  }

  /** Rolls back the transaction of a statement that was reset. */
  rollBack(): void {
    const execution = this.#execution;
    this.#hooks.detach(execution.db);
    this.#hooks.allowCommits(execution.db, true);
    this.#collector?.clear();
    this.#lent = [];
    execution.discardChanges();
    if (!this.#inTransaction()) return;
    try {
      execution.uninterrupted(() => this.#queries.run('rollback'));
    } catch (error) {
      throw this.#translated(error);
    }
  }

  #translated(error: unknown): unknown {
    return error instanceof SqlError ? this.#execution.errorOf(error.code) : error;
  }

  #inTransaction(): boolean {
    const { library, db } = this.#execution;
    return library.exports.sqlite3_get_autocommit(db) === 0;
  }

  /** Frees the collected rows and their temporary file, without calling SQLite. */
  dropRows(): void {
    this.#collector?.clear();
  }

  close(): void {
    this.#hooks.detach(this.#execution.db);
    this.#collector?.close();
    this.#queries.close();
  }
}

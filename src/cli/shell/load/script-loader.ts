import { QuorateError, shellCommand } from '../../../common/base/index.ts';
import {
  classify,
  type FoundStatement,
  foldCase,
  insertValues,
  nameIn,
  ROW_LOG,
} from '../../../common/sql/index.ts';
import { isForeignKeyViolation, withMissingReferences } from '../../loading/missing-references.ts';
import { causeOf } from '../script-errors.ts';
import type { ShellSession } from '../shell-session.ts';
import { KeptCounters } from './kept-counters.ts';
import { LibsqlShadows } from './libsql-shadows.ts';
import { furthestApplied, MIGRATION_TABLES } from './migration-tables.ts';
import { StatementQueue, type StatementRunner } from './statement-queue.ts';
import { COUNTING_TABLE, systemStatements } from './system-tables.ts';
import { VirtualTables } from './virtual-tables.ts';

/** With foreign keys on, an INSERT fails with this message if the table that it refers to does not exist yet. */
const NO_TABLE = /^no such table: /;

/**
 * Runs an SQL script. Dumps, such as those of SQLite's shell, Python and DB Browser, are adapted, because they assume
 * that foreign keys are off and that sqlite_schema is writable. Other scripts keep their usual behaviour.
 */
export class ScriptLoader {
  readonly #session: ShellSession;
  readonly #runner: StatementRunner;
  readonly #queue: StatementQueue;
  readonly #virtualTables: VirtualTables;
  readonly #libsqlShadows = new LibsqlShadows();
  /** INSERTs to retry later, by table: the first one that violated a foreign key, and all later ones of its table. */
  readonly #postponedInserts = new Map<string, FoundStatement[]>();
  #hasJustBegun = false;
  #isDump = false;
  readonly #counters = new KeptCounters();
  /** Highest migration in the dump's history table, which is skipped. The user is told to run `migrate baseline`. */
  #applied: string | undefined;

  constructor(session: ShellSession, runner: StatementRunner) {
    this.#session = session;
    this.#runner = runner;
    this.#queue = new StatementQueue(session, (statement) => this.#run(statement));
    this.#virtualTables = new VirtualTables(
      async () => {
        await this.#queue.flush();
        return await session.connection();
      },
      () => this.#retryPostponedInserts(),
    );
  }

  /** Runs the statement, or buffers it until `flush` at the latest. May throw a buffered statement's error. */
  async add(statement: FoundStatement): Promise<void> {
    const { sql } = statement;
    const mayBeDump = this.#hasJustBegun || this.#isDump;
    // The leader creates the triggers of the log of changed rows itself. The log's entries describe another database,
    // so a listener must not continue with them.
    if (mayBeDump && createsOrFills(sql, ROW_LOG)) return;
    if (mayBeDump && createsOrFills(sql, MIGRATION_TABLES)) {
      this.#applied = furthestApplied(this.#applied, sql);
      return;
    }
    if (this.#libsqlShadows.isLeftOut(sql)) return;
    const instead =
      systemStatements(sql, this.#isDump) ?? (await this.#virtualTables.translated(sql));
    for (const each of instead ?? [sql]) await this.#queue.add({ ...statement, sql: each });
  }

  /** Begins a transaction for a dump that has no BEGIN. `first` is the statement to blame if that fails. */
  async beginDump(first: FoundStatement): Promise<void> {
    await this.#runner({ ...first, sql: 'BEGIN IMMEDIATE' });
    this.#isDump = true;
  }

  async flush(): Promise<void> {
    await this.#queue.flush();
  }

  async #run(statement: FoundStatement): Promise<void> {
    const { sql } = statement;
    if (this.#hasJustBegun) this.#isDump = beginsDump(sql);
    const { kind, target } = classify(sql);
    this.#hasJustBegun = kind === 'begin';
    const inserted = this.#isDump ? insertValues(sql) : undefined;
    const table = inserted && foldCase(nameIn(inserted.table));
    const waiting = table === undefined ? undefined : this.#postponedInserts.get(table);
    if (waiting !== undefined) {
      waiting.push(statement);
      return;
    }
    if (needsAllRows(sql)) await this.#retryPostponedInserts();
    if (!this.#isDump) this.#counters.clear();
    else if (kind === 'drop' && target?.type === 'table') {
      await this.#counters.remember(await this.#session.connection(), target.name);
    }
    try {
      await (kind === 'commit' ? this.#commit(statement) : this.#runner(statement));
      // A dump ends with its transaction. After that, an INSERT that violates a foreign key fails and is not postponed.
      this.#isDump &&= (await this.#session.connection()).inTransaction;
    } catch (error) {
      if (table === undefined || !isReference(error)) throw error;
      this.#postponedInserts.set(table, [statement]);
    }
  }

  /**
   * Retries the INSERTs of a dump that violated a foreign key, in rounds, until each finds the rows that it refers to.
   * If a round makes no progress, the references are circular, and foreign key checks are deferred to COMMIT. Deferring
   * is the last resort, because it makes SQLite scan whole tables for each row.
   */
  async #retryPostponedInserts(): Promise<void> {
    let before = Number.POSITIVE_INFINITY;
    while (this.#postponedInserts.size > 0) {
      const waiting = [...this.#postponedInserts.values()].flat();
      this.#postponedInserts.clear();
      const isCircle = waiting.length === before;
      before = waiting.length;
      if (isCircle)
        await (await this.#session.connection()).execute('PRAGMA defer_foreign_keys = ON');
      const run: StatementRunner = isCircle ? this.#runner : (statement) => this.#run(statement);
      const queue = new StatementQueue(this.#session, run);
      for (const statement of waiting) await queue.add(statement);
      await queue.flush();
    }
  }

  async #commit(statement: FoundStatement): Promise<void> {
    const applied = this.#applied;
    this.#applied = undefined;
    await this.#counters.restore(await this.#session.connection());
    try {
      await this.#runner(statement);
      if (applied !== undefined) {
        console.error(
          `The migration history in the dump was not loaded. Before your application applies migrations to this database, run: ${shellCommand`quorate migrate baseline --at ${applied}`}`,
        );
      }
    } catch (failure) {
      const error = causeOf(failure);
      if (!isForeignKeyViolation(error)) throw failure;
      throw await withMissingReferences(await this.#session.connection(), error);
    }
  }
}

/** A transaction is treated as a dump if its first statement after BEGIN is CREATE TABLE or DROP TABLE. */
function beginsDump(sql: string): boolean {
  const { kind, target } = classify(sql);
  return (
    (kind === 'create' || kind === 'drop') && target?.type === 'table' && target.schema !== 'temp'
  );
}

/** Whether a statement creates or fills an object whose name begins with `prefix`. */
function createsOrFills(sql: string, prefix: string): boolean {
  const { kind, target } = classify(sql);
  return (kind === 'create' || kind === 'insert') && target?.name.startsWith(prefix) === true;
}

/** Whether a statement must wait for the INSERTs that were postponed for a foreign key. */
function needsAllRows(sql: string): boolean {
  const { kind, target } = classify(sql);
  if (kind === 'create') return target?.type === 'trigger';
  if (kind === 'drop') return target?.name !== COUNTING_TABLE;
  if (kind === 'delete') return target?.name !== 'sqlite_sequence';
  return kind !== 'insert' && kind !== 'pragma' && kind !== 'analyze';
}

function isReference(failure: unknown): boolean {
  const error = causeOf(failure);
  return (
    isForeignKeyViolation(error) || (error instanceof QuorateError && NO_TABLE.test(error.message))
  );
}

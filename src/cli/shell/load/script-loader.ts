import { QuorateError } from '../../../common/base/index.ts';
import { type FoundStatement, insertValues, nameIn } from '../../../common/sql/index.ts';
import { causeOf } from '../errors.ts';
import type { ShellSession } from '../session.ts';
import { furthestApplied, isOfMigrations } from './migration-tables.ts';
import { isMissingReference, withMissingReferences } from './missing-references.ts';
import { StatementQueue, type StatementRunner } from './statement-queue.ts';
import { systemStatements } from './system-tables.ts';
import { VirtualTables } from './virtual-tables.ts';

/** With foreign keys on, a row is refused if it refers to a missing one. */
const NO_TABLE = /^no such table: /;
const BEGIN = /^begin\b/i;
const END = /^(?:commit|end)\b/i;
/** Beginning of a dump after BEGIN. */
const DUMPED = /^(?:create|drop)\s+table\b/i;
/** Statements that work although rows of other tables are still missing. */
const INDIFFERENT =
  /^(?:insert|pragma|analyze|create\s+(?:table|virtual|index|unique|view)|delete\s+from\s+["']?sqlite_sequence)\b/i;

/**
 * Runs the statements of a script as they were written by programs with foreign keys off and a writable schema: dumps
 * of SQLite's shell, Python, DB Browser. Other scripts work as they would without this.
 */
export class ScriptLoader {
  readonly #session: ShellSession;
  readonly #runner: StatementRunner;
  readonly #queue: StatementQueue;
  readonly #virtualTables: VirtualTables;
  /** Waiting INSERTs by table, from the first one that refers to a row which the dump has not had yet. */
  readonly #waiting = new Map<string, FoundStatement[]>();
  #hasJustBegun = false;
  #isDump = false;
  /** Furthest migration in the history of a dump, which is left out. */
  #applied: string | undefined;

  constructor(session: ShellSession, runner: StatementRunner) {
    this.#session = session;
    this.#runner = runner;
    this.#queue = new StatementQueue(session, (statement) => this.#run(statement));
    this.#virtualTables = new VirtualTables(async () => {
      await this.#queue.flush();
      return await session.connection();
    });
  }

  /** Runs the statement, or keeps it until `flush` at the latest. Throws its error, or that of an earlier one. */
  async add(statement: FoundStatement): Promise<void> {
    const { sql } = statement;
    if ((this.#hasJustBegun || this.#isDump) && isOfMigrations(sql)) {
      this.#applied = furthestApplied(this.#applied, sql);
      return;
    }
    const instead =
      systemStatements(sql, this.#isDump) ?? (await this.#virtualTables.translated(sql));
    for (const each of instead ?? [sql]) await this.#queue.add({ ...statement, sql: each });
  }

  async flush(): Promise<void> {
    await this.#queue.flush();
  }

  async #run(statement: FoundStatement): Promise<void> {
    const { sql } = statement;
    if (this.#hasJustBegun) this.#isDump = DUMPED.test(sql);
    this.#hasJustBegun = BEGIN.test(sql);
    const inserted = this.#isDump ? insertValues(sql) : undefined;
    const table = inserted && nameIn(inserted.table).toLowerCase();
    const waiting = table === undefined ? undefined : this.#waiting.get(table);
    if (waiting !== undefined) {
      waiting.push(statement);
      return;
    }
    if (!INDIFFERENT.test(sql)) await this.#endWaiting();
    try {
      await (END.test(sql) ? this.#commit(statement) : this.#runner(statement));
      // The dump ends with its transaction. Later statements would wait for rows that never come.
      this.#isDump &&= (await this.#session.connection()).inTransaction;
    } catch (error) {
      if (table === undefined || !isReference(error)) throw error;
      this.#waiting.set(table, [statement]);
    }
  }

  /**
   * Runs the waiting statements after the dump has had all rows, in an order in which each finds the rows that it
   * refers to. Only for rows that refer to each other in a circle, foreign keys are checked at the end: until then
   * SQLite searches whole tables for each row.
   */
  async #endWaiting(): Promise<void> {
    let before = Number.POSITIVE_INFINITY;
    while (this.#waiting.size > 0) {
      const waiting = [...this.#waiting.values()].flat();
      this.#waiting.clear();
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
    try {
      await this.#runner(statement);
      if (applied !== undefined) {
        console.error(
          `left out: the history of migrations. Before a program migrates: quorate migrate baseline --at ${applied}`,
        );
      }
    } catch (failure) {
      const error = causeOf(failure);
      if (!isMissingReference(error)) throw failure;
      throw await withMissingReferences(await this.#session.connection(), error);
    }
  }
}

function isReference(failure: unknown): boolean {
  const error = causeOf(failure);
  return (
    isMissingReference(error) || (error instanceof QuorateError && NO_TABLE.test(error.message))
  );
}

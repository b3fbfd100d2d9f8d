import { checkWrites, type GuardedConnection, type StatementGuard } from '../../adapters/index.ts';
import type { Database } from '../../client/index.ts';
import { placeholderOf, systemClock } from '../../common/platform/index.ts';
import { classify, foldCase } from '../../common/sql/index.ts';
import { Activity } from '../activity.ts';
import type { ReplicatedFile } from '../protocol.ts';
import { report } from '../standard-error.ts';
import { MigrationGuard } from './migration-guard.ts';
import { OldRows } from './old-rows.ts';

/** By the name of the database. A thread's connections share them, since an ORM may read on one and write on another. */
const migrationGuards = new Map<string, MigrationGuard>();
const oldRows = new Map<string, OldRows>();
/** The databases for which the program has asked for an exclusive lock. */
const notLocked = new Set<string>();

/** The checks of one connection to a replicated database. */
export class DatabaseGuard implements StatementGuard {
  readonly #database: Database;
  readonly #migrations: MigrationGuard;
  readonly #oldRows: OldRows | undefined;
  readonly #runsAlone: boolean;

  /** `records` is the database with the records of the files. */
  constructor(database: Database, file: ReplicatedFile, records: Database) {
    const { name } = database;
    this.#database = database;
    this.#runsAlone = file.instance.standbyToken !== undefined;
    this.#migrations =
      migrationGuards.get(name) ??
      new MigrationGuard(systemClock, new Activity(file.instance.activity), (message) =>
        report('warn', message),
      );
    migrationGuards.set(name, this.#migrations);
    checkWrites(database, this.#migrations.checkFor(database));
    const deletion = placeholderOf(file.realPath)?.deletion;
    if (deletion === undefined) oldRows.delete(name);
    else if (oldRows.get(name)?.deletion !== deletion)
      oldRows.set(name, new OldRows(file, name, deletion, records));
    this.#oldRows = oldRows.get(name);
  }

  /** Whether queries may bypass `run`, except those for which `historyReadBy` has a result. */
  get ignoresQueries(): boolean {
    return this.#oldRows?.areGone !== false;
  }

  run<T>(connection: GuardedConnection, sql: string, execute: () => Promise<T>): Promise<T> {
    if (!this.#runsAlone) warnOfExclusiveMode(this.#database.name, sql);
    const guarded = () =>
      this.#migrations.run(this.#database, sql, connection.inTransaction, execute);
    return this.#oldRows?.areGone === false
      ? this.#oldRows.run(connection, sql, guarded)
      : guarded();
  }
}

/** A program may rely on this mode to run alone. But most set it for speed, so it is not refused. */
function warnOfExclusiveMode(name: string, sql: string): void {
  const { pragma } = classify(sql);
  if (pragma?.name !== 'locking_mode' || foldCase(pragma.value ?? '') !== 'exclusive') return;
  if (notLocked.has(name)) return;
  notLocked.add(name);
  report(
    'warn',
    `PRAGMA locking_mode = EXCLUSIVE has no effect, so other instances can still use the database "${name}". To run one instance at a time, set QUORATE_STANDBY=1`,
  );
}

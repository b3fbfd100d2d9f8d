import type { GuardedConnection } from '../../adapters/index.ts';
import type { Database } from '../../client/index.ts';
import { ignore, ignoreFailure, QuorateError } from '../../common/base/index.ts';
import { leavePlaceholder, placeholderOf } from '../../common/platform/index.ts';
import { classify, foldCase, quoteIdentifier } from '../../common/sql/index.ts';
import { naming } from '../file-selection.ts';
import type { ReplicatedFile } from '../protocol.ts';
import { DeletionRecord } from './deletion-record.ts';
import { namesIn, USER_VERSION } from './migration-history.ts';

const TABLES = `SELECT name FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'virtual')
  AND name NOT GLOB '__quorate_*' AND name NOT GLOB 'sqlite_*'`;
const INDIRECT = "SELECT tbl_name, sql FROM sqlite_schema WHERE type IN ('view', 'trigger')";
/** Stands for the pragma among the names of tables. */
const VERSION = `pragma_${USER_VERSION}`;
/** How long a statement waits for the record of the deletion, in ms. */
const RECORD_MS = 5_000;

/** Keeps a program from using the rows that its database had when its file was deleted. It may only remove them. */
export class OldRows {
  readonly deletion: string;
  readonly #file: ReplicatedFile;
  readonly #database: string;
  readonly #record: DeletionRecord;
  /** The tables that have such rows; undefined before the first statement. */
  #tables: readonly string[] | undefined;
  /** The same within each open transaction that has removed some. */
  readonly #uncommitted = new WeakMap<GuardedConnection, readonly string[]>();
  /** True once the cluster and the placeholder say so too. */
  areGone = false;

  constructor(file: ReplicatedFile, database: string, deletion: string, records: Database) {
    this.#file = file;
    this.#database = database;
    this.deletion = deletion;
    this.#record = new DeletionRecord(records, database, RECORD_MS);
  }

  /** Runs a statement of the program, or throws SQLITE_CANTOPEN. */
  async run<T>(connection: GuardedConnection, sql: string, execute: () => Promise<T>): Promise<T> {
    const { kind, control } = classify(sql);
    if (!connection.inTransaction || kind === 'rollback' || kind === 'rollback to')
      this.#uncommitted.delete(connection);
    if (control === undefined && !connection.isAborted) await this.#check(connection, sql);
    const result = await execute();
    const tables = this.#uncommitted.get(connection) ?? this.#tables;
    if (tables === undefined) return result;
    await this.#keep(connection, await afterStatement(connection, sql, tables));
    return result;
  }

  async #check(connection: GuardedConnection, sql: string): Promise<void> {
    // Another process may have removed the rows.
    const placeholder = placeholderOf(this.#file.realPath);
    if (placeholder !== undefined && placeholder.deletion === undefined) this.#tables = [];
    this.#tables ??= await withRows(connection);
    const tables = this.#uncommitted.get(connection) ?? this.#tables;
    const named = await namesUsedBy(connection, sql);
    const used = tables.filter((table) => named.has(table));
    const [table] = used.length === 0 ? [] : await withRows(connection, used);
    if (table === undefined) {
      const remaining = tables.filter((each) => !named.has(each));
      return await this.#keep(connection, remaining);
    }
    // An instance on another host may have removed the old rows, and written these.
    if (this.#file.namedBy === 'setting' || (await this.#record.read()) !== null)
      throw this.#refusal(table);
    this.#tables = [];
    await this.#keep(connection, []);
  }

  async #keep(connection: GuardedConnection, tables: readonly string[]): Promise<void> {
    if (connection.inTransaction) this.#uncommitted.set(connection, tables);
    else this.#tables = this.#tables?.filter((table) => tables.includes(table));
    // A statement that has succeeded must not fail now. The next one tries again.
    if (this.#tables?.length === 0 && !this.areGone) await this.#end().catch(ignoreFailure);
  }

  async #end(): Promise<void> {
    await this.#record.end(this.deletion).catch(ignore('SQLITE_READONLY'));
    const { realPath } = this.#file;
    if (placeholderOf(realPath)?.deletion === this.deletion)
      leavePlaceholder(realPath, this.#database);
    this.areGone = true;
  }

  #refusal(table: string): QuorateError {
    const data = table === VERSION ? `its ${USER_VERSION}` : `the rows of "${table}"`;
    return new QuorateError('SQLITE_CANTOPEN', oldDataRemains(this.#file, this.#database, data));
  }
}

/** Says that the database of a deleted file still has `data`, and what to do. */
export function oldDataRemains(file: ReplicatedFile, database: string, data: string): string {
  const { development } = file.settings;
  // The command needs a running node, but the development node ends with the program that was refused.
  const deleting =
    development === undefined
      ? 'use the command quorate delete'
      : `delete ${development.dir}, which has ALL development databases of this project`;
  return `${file.path} was deleted, but it was only the placeholder of the Quorate database "${database}", which still has ${data}. To start empty, drop the tables, or ${deleting}. To keep the data, ${naming(file, database)}. To keep a scratch file local, leave it out of QUORATE_FILES`;
}

/** Returns those of the tables that still have old rows after a statement. */
async function afterStatement(
  connection: GuardedConnection,
  sql: string,
  tables: readonly string[],
): Promise<readonly string[]> {
  const { kind, pragma } = classify(sql);
  if (pragma?.name === USER_VERSION) return tables.filter((table) => table !== VERSION);
  if (kind !== 'drop' && kind !== 'delete') return tables;
  // The statement has succeeded, so it must not fail now. A table is checked again before it causes a refusal.
  return await withRows(connection, tables).catch(() => tables);
}

/** Returns the tables that have rows, of all or of those given. */
async function withRows(
  connection: GuardedConnection,
  among?: readonly string[],
): Promise<string[]> {
  const { rows } = await connection.arrays(TABLES, []);
  const found: string[] = [];
  for (const table of [...rows.map(([name]) => foldCase(String(name))), VERSION]) {
    if (among?.includes(table) === false) continue;
    const source =
      table === VERSION ? `${VERSION} WHERE ${USER_VERSION}` : `main.${quoteIdentifier(table)}`;
    if ((await connection.arrays(`SELECT 1 FROM ${source} LIMIT 1`, [])).rows.length > 0)
      found.push(table);
  }
  return found;
}

/** Returns at least the tables whose rows a statement may read or add to, also through views and triggers. */
async function namesUsedBy(connection: GuardedConnection, sql: string): Promise<Set<string>> {
  const statement = classify(sql);
  const { kind, pragma, target } = statement;
  if (kind === 'pragma')
    return new Set(pragma?.name === USER_VERSION && pragma.value === undefined ? [VERSION] : []);
  const names = new Set(namesIn(sql));
  const onlyDefines = kind === 'create' && !(target?.type === 'table' && names.has('select'));
  const onlyRemoves =
    kind === 'drop' || (kind === 'delete' && !names.has('select') && !statement.hasReturning());
  if (onlyDefines || onlyRemoves || kind === 'explain') return new Set();
  const { rows } = await connection.arrays(INDIRECT, []);
  for (const name of names) {
    for (const [owner, definition] of rows)
      if (foldCase(String(owner)) === name)
        for (const each of namesIn(String(definition))) names.add(each);
  }
  return names;
}

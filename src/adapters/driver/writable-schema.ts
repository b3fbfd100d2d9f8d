import type { Transactional } from '../../client/public.ts';
import { QuorateError, SQLITE, type Value } from '../../common/base/index.ts';
import { classify, foldCase, isOn, quoteIdentifier, wordsOf } from '../../common/sql/index.ts';
import {
  type AdapterConnection,
  type AdapterResult,
  isRepeatable,
  repeating,
} from '../connection/index.ts';

/*
 * `PRAGMA writable_schema`, with which migrations change a definition in ways that ALTER TABLE cannot. Editing the schema
 * in place could corrupt every node's data, so the leader never allows it. Instead the UPDATE runs on a copy of the schema,
 * and each object whose SQL it changes is created anew. SQLite thereby checks the definition, and the rows against it.
 */

const SCHEMA_TABLES: ReadonlySet<string> = new Set(['sqlite_master', 'sqlite_schema']);
const SAVEPOINT = 'quorate_schema_edit';
const EDITED = 'quorate_edited_schema';
const ROWS = 'quorate_edited_rows';
const ROWID = '_rowid_';
const CHANGED = `SELECT old.type, old.name, new.sql,
    (old.type, old.name, old.tbl_name, old.rootpage) IS (new.type, new.name, new.tbl_name, new.rootpage) AS onlySql
  FROM sqlite_schema AS old JOIN ${EDITED} AS new ON new.id = old.rowid
  WHERE NOT onlySql OR old.sql IS NOT new.sql ORDER BY old.type <> 'table', old.rowid`;

interface Changed {
  readonly type: string;
  readonly name: string;
  readonly sql: unknown;
  readonly onlySql: number;
}

interface Column {
  readonly name: string;
  /** Not 0 for a generated column. */
  readonly hidden: number;
}

export class WritableSchema {
  readonly #database: Transactional;
  readonly #connection: AdapterConnection;
  #isOn = false;

  constructor(database: Transactional, connection: AdapterConnection) {
    this.#database = database;
    this.#connection = connection;
  }

  /** Runs a statement that concerns the pragma. Returns undefined for all others. */
  execute(sql: string, values: readonly unknown[]): Promise<AdapterResult<Value[]>> | undefined {
    const { kind, pragma, target } = classify(sql);
    if (kind === 'pragma' && pragma?.name === 'writable_schema') {
      if (pragma.value === undefined)
        return this.#connection.arrays(`SELECT ${Number(this.#isOn)} AS writable_schema`, []);
      this.#isOn = isOn(pragma.value);
      return this.#nothing();
    }
    if (!this.#isOn) return undefined;
    // Applications raise the version after an edit, which creating the objects has done already.
    if (kind === 'pragma' && pragma?.name === 'schema_version' && pragma.value !== undefined)
      return this.#nothing();
    if (
      target === undefined ||
      !SCHEMA_TABLES.has(target.name) ||
      (target.schema ?? 'main') !== 'main'
    )
      return undefined;
    if (kind !== 'update')
      return Promise.reject(unsupported('only UPDATE can be used on the schema'));
    const update = onCopy(sql, target.name);
    // To the application this is a single statement, so a failover must not fail it outside a transaction.
    const mayRepeat = this.#connection.inTransaction ? () => false : isRepeatable;
    return repeating(this.#database, mayRepeat, undefined, () => this.#edit(update, values));
  }

  #nothing(): Promise<AdapterResult<Value[]>> {
    return this.#connection.arrays('PRAGMA writable_schema = OFF', []);
  }

  async #rows<R>(sql: string, ...values: unknown[]): Promise<R[]> {
    return (await this.#connection.execute<R>(sql, values)).rows;
  }

  async #edit(update: string, values: readonly unknown[]): Promise<AdapterResult<Value[]>> {
    await this.#rows(`SAVEPOINT ${SAVEPOINT}`);
    try {
      await this.#rows(
        `CREATE TABLE ${EDITED} (id INTEGER PRIMARY KEY, type, name, tbl_name, rootpage, sql)`,
      );
      await this.#rows(
        `INSERT INTO ${EDITED} SELECT rowid, * FROM sqlite_schema WHERE name <> '${EDITED}'`,
      );
      const result = await this.#connection.arrays(update, values);
      const changed = await this.#rows<Changed>(CHANGED);
      await this.#rows(`DROP TABLE ${EDITED}`);
      for (const object of changed) await this.#redefine(object);
      await this.#rows(`RELEASE ${SAVEPOINT}`);
      return result;
    } catch (error) {
      // These fail if the transaction has ended already.
      await this.#rows(`ROLLBACK TO ${SAVEPOINT}`).catch(() => undefined);
      await this.#rows(`RELEASE ${SAVEPOINT}`).catch(() => undefined);
      throw error;
    }
  }

  async #redefine({ type, name, sql, onlySql }: Changed): Promise<void> {
    if (name.startsWith('__quorate_')) {
      throw new QuorateError(
        'RESERVED_TABLE',
        'tables that start with __quorate_ are reserved for Quorate',
      );
    }
    if (onlySql === 0) throw unsupported('only the column sql can be changed');
    const { kind, target } = classify(String(sql));
    if (
      kind !== 'create' ||
      target?.type !== type ||
      target.name !== foldCase(name) ||
      target.schema !== undefined
    ) {
      throw new QuorateError(
        'SQLITE_ERROR',
        `the new SQL does not define the ordinary ${type} ${name}`,
        { rawCode: SQLITE.ERROR },
      );
    }
    if (type === 'table') return await this.#rebuild(name, String(sql));
    const dependents = type === 'view' ? await this.#dependents(name) : [];
    for (const step of [`DROP ${type} main.${quoteIdentifier(name)}`, String(sql), ...dependents])
      await this.#rows(step);
  }

  /** Returns the SQL of the indexes and triggers that are dropped together with a table or view. */
  async #dependents(name: string): Promise<string[]> {
    const query = `SELECT sql FROM sqlite_schema
      WHERE type IN ('index', 'trigger') AND tbl_name = ? COLLATE NOCASE AND sql IS NOT NULL ORDER BY rowid`;
    return (await this.#rows<{ sql: string }>(query, name)).map(({ sql }) => sql);
  }

  /** As after an edit in place, each row keeps its rowid, and each value its position. Added columns get their default. */
  async #rebuild(name: string, definition: string): Promise<void> {
    const table = `main.${quoteIdentifier(name)}`;
    const before = await this.#storedColumns(name);
    const dependents = await this.#dependents(name);
    const counters = await this.#counters(name);
    const copied = before.map((_, i) => `c${i}`);
    // The copy's columns have no types, so that no value is converted.
    await this.#rows(`CREATE TABLE ${ROWS} (${copied})`);
    await this.#rows(`INSERT INTO ${ROWS} SELECT ${before} FROM ${table}`);
    // In a transaction, this keeps DROP TABLE from deleting the rows that refer to the table.
    await this.#rows('PRAGMA foreign_keys = OFF');
    await this.#rows(`DROP TABLE ${table}`).finally(() => this.#rows('PRAGMA foreign_keys = ON'));
    await this.#rows(definition);
    const after = (await this.#storedColumns(name)).slice(0, before.length);
    if (after.length < before.length || (after[0] === ROWID) !== (before[0] === ROWID)) {
      throw unsupported(`the new definition of ${name} has no place for some of its values`);
    }
    await this.#rows(`INSERT OR ABORT INTO ${table} (${after}) SELECT * FROM ${ROWS}`);
    const [was, is] = [copied, after].map((columns) => columns.map((column) => `quote(${column})`));
    const converted = await this.#rows(
      `SELECT ${was} FROM ${ROWS} EXCEPT SELECT ${is} FROM ${table} LIMIT 1`,
    );
    if (converted.length > 0)
      throw unsupported(`the new column types of ${name} would change stored values`);
    for (const step of [`DROP TABLE ${ROWS}`, ...dependents]) await this.#rows(step);
    for (const { seq } of counters) {
      await this.#rows('DELETE FROM sqlite_sequence WHERE name = ?', name);
      await this.#rows('INSERT INTO sqlite_sequence VALUES (?, ?)', name, seq);
    }
  }

  /** Returns the quoted names of the columns that can be inserted, after the rowid if the table has one. */
  async #storedColumns(name: string): Promise<string[]> {
    const [table] = await this.#rows<{ type: string; wr: number }>(
      "SELECT type, wr FROM pragma_table_list(?) WHERE schema = 'main'",
      name,
    );
    const columns = await this.#rows<Column>(
      "SELECT name, hidden FROM pragma_table_xinfo(?, 'main')",
      name,
    );
    if (table.type !== 'table' || columns.some((column) => foldCase(column.name) === ROWID)) {
      throw unsupported(`${name} is not an ordinary table`);
    }
    const names = columns
      .filter(({ hidden }) => hidden === 0)
      .map((column) => quoteIdentifier(column.name));
    return table.wr === 0 ? [ROWID, ...names] : names;
  }

  /** Returns the table's row in `sqlite_sequence`, if it has one. */
  async #counters(name: string): Promise<{ readonly seq: unknown }[]> {
    const found = await this.#rows("SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'");
    return found.length === 0
      ? []
      : await this.#rows('SELECT seq FROM sqlite_sequence WHERE name = ?', name);
  }
}

/** Returns the UPDATE with the copy as its target, under the name by which the statement refers to the schema. */
function onCopy(sql: string, name: string): string {
  const words = wordsOf(sql);
  const at = words.findIndex(({ text }, i) => text === name && words[i + 1]?.text === 'set');
  if (at < 0) throw unsupported('the UPDATE of the schema cannot have an alias');
  const first = words[at - 1].text === '.' ? words[at - 2] : words[at];
  return `${sql.slice(0, first.start)}${EDITED} AS ${name}${sql.slice(words[at].end)}`;
}

function unsupported(reason: string): QuorateError {
  return new QuorateError(
    'NOT_SUPPORTED',
    `the schema was not changed: with PRAGMA writable_schema, ${reason}`,
  );
}

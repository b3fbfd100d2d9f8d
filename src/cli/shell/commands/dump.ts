import { isUtf8 } from 'node:buffer';
import { QuorateError, type Value } from '../../../common/base/index.ts';
import {
  classify,
  foldCase,
  fts5ContentOption,
  fts5Option,
  IS_AUTOMATIC_STATISTICS,
  plainIdentifier,
  quoteIdentifier,
  quoteText,
  ROWID_NAMES,
  sqlValue,
} from '../../../common/sql/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { contentInsert } from '../load/content-rows.ts';
import { forEachLiteralRow } from '../load/exact-values.ts';
import { computedColumns, fts5Command, indexedRows } from '../load/external-index.ts';
import type { RowReader } from '../load/row-reader.ts';
import { hasHiddenRowids, mayReferTo } from '../load/rowids.ts';
import { columnNames, countRows } from '../load/tables.ts';
import type { ShellSession } from '../shell-session.ts';
import { withSemicolon } from './schema.ts';
import type { ShellCommands } from './shell-command.ts';

const USAGE = '[--data-only] [--nosys] [--preserve-rowids] [PATTERN…]';
const OPTIONS = ['--data-only', '--nosys', '--preserve-rowids', '--newlines'];
/** The dump's output is buffered, and flushed after about this many characters. */
const FLUSH_LENGTH = 64 * 1024;
/** Matches Quorate's internal tables, such as the migration history, which users cannot write and dumps omit. */
const INTERNAL_NAME = /^__quorate_/i;
const VIRTUAL_TABLES = "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND rootpage = 0";

/**
 * The tables whose rowids a dump writes, since a virtual table may refer to any table's rows by them. With 'all', the loader
 * can take an index as it is. Other dumps may add rows to existing tables, where rowids would collide. So they write only
 * those that would change in an empty table, and that one of the listed virtual tables may refer to.
 */
type NumberedTables = 'all' | readonly Pick<SchemaObject, 'name' | 'sql'>[];

interface SchemaObject {
  readonly type: string;
  readonly name: string;
  readonly sql: string;
  /** The definition as it is stored, which in old files may not be UTF-8. */
  readonly bytes: Uint8Array;
}

/** Writes a database as SQL in the format of sqlite3's `.dump`, so that both sqlite3 and this shell can load it. */
class Dump {
  readonly #session: ShellSession;
  readonly #connection: RowReader;
  readonly #options: ReadonlySet<string>;
  #lines: string[] = [];
  #length = 0;
  #written = 0;
  #isSchemaWritable = false;
  #hasStatistics = false;
  /** For --data-only: the full-text indexes to rebuild once all tables have their rows. */
  readonly #rebuilt: string[] = [];

  constructor(session: ShellSession, connection: RowReader, options: ReadonlySet<string>) {
    this.#session = session;
    this.#connection = connection;
    this.#options = options;
  }

  async write(objects: readonly SchemaObject[]): Promise<void> {
    const hasSchema = !this.#options.has('--data-only');
    this.#line('PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;');
    const tables = objects.filter(({ type }) => type === 'table');
    const numbered = await this.#numberedTables(tables.filter(isVirtual), hasSchema);
    for (const object of tables) {
      if (INTERNAL_NAME.test(object.name))
        this.#line(`-- left out: the internal table ${object.name}; quorate backup includes it`);
      else if (/^sqlite_/i.test(object.name)) await this.#statistics(object.name);
      else if (!isVirtual(object)) await this.#table(object, hasSchema, numbered);
      else if (hasSchema) this.#schemaRow(object);
      else await this.#virtualRows(object);
    }
    for (const name of this.#rebuilt) this.#line(`${fts5Command(name, 'rebuild')};`);
    if (!this.#options.has('--nosys')) await this.#counters(tables);
    for (const { type, name, sql } of objects) {
      if (hasSchema && type !== 'table' && !INTERNAL_NAME.test(name))
        this.#line(withSemicolon(sql));
    }
    if (this.#isSchemaWritable) this.#line('PRAGMA writable_schema=OFF;');
    this.#line('COMMIT;');
    this.#flush();
  }

  async #numberedTables(
    virtual: readonly SchemaObject[],
    hasSchema: boolean,
  ): Promise<NumberedTables> {
    if (hasSchema && virtual.length > 0) return 'all';
    // With --data-only, an index with external content is filled anew in the target.
    if (!hasSchema) return virtual.filter(({ sql }) => fts5ContentOption(sql) === undefined);
    return await this.#connection.query<Pick<SchemaObject, 'name' | 'sql'>>(VIRTUAL_TABLES);
  }

  async #table(
    { name, sql }: SchemaObject,
    hasSchema: boolean,
    numbered: NumberedTables,
  ): Promise<void> {
    const create = sql.replace(/^CREATE TABLE (?=['"])/, 'CREATE TABLE IF NOT EXISTS ');
    if (hasSchema) this.#line(withSemicolon(create));
    if (await this.#needsRowids(name, numbered)) await this.#rows(name, true);
    else await this.#rows(name);
  }

  async #needsRowids(table: string, numbered: NumberedTables): Promise<boolean> {
    const connection = this.#connection;
    if (numbered === 'all') return await hasHiddenRowids(connection, table);
    if (numbered.length === 0 || !(await hasHiddenRowids(connection, table))) return false;
    const rowid = await this.#rowidName(table, await columnNames(connection, table));
    if (rowid === undefined) return false;
    const gaps = `SELECT min(${rowid}) <> 1 OR max(${rowid}) <> count(*) AS found FROM ${quoteIdentifier(table)}`;
    if ((await connection.first<{ found: number | null }>(gaps))?.found !== 1) return false;
    for (const index of numbered)
      if (await mayReferTo(connection, index, table, rowid)) return true;
    return false;
  }

  async #statistics(name: string): Promise<void> {
    if (this.#options.has('--nosys') || !/^sqlite_stat\d$/.test(name)) return;
    if (!this.#hasStatistics) this.#line('ANALYZE sqlite_schema;');
    this.#hasStatistics = true;
    await this.#rows(name);
  }

  /** Writes a virtual table's definition as an INSERT into sqlite_schema. */
  #schemaRow({ name, sql }: SchemaObject): void {
    if (!this.#isSchemaWritable) this.#line('PRAGMA writable_schema=ON;');
    this.#isSchemaWritable = true;
    const values = `'table',${quoteText(name)},${quoteText(name)},0,${quoteText(sql)}`;
    this.#line(`INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES(${values});`);
  }

  /** For --data-only: writes a virtual table's rows instead of its shadow tables. The target must have the table. */
  async #virtualRows({ name, sql }: SchemaObject): Promise<void> {
    const content = fts5ContentOption(sql);
    const table = plainIdentifier(name);
    if (content === undefined && fts5Option(sql, 'locale') === '1')
      await this.#rowsWithLocales(name);
    else if (content === undefined) await this.#rows(name, true);
    else if (content === '')
      this.#line(`-- left out: ${table}, which is a contentless full-text table (content='')`);
    else {
      const obstacle = await this.#whyNotRebuilt(name, sql, content);
      if (obstacle === undefined) this.#rebuilt.push(name);
      else {
        const note = `left out: the full-text index ${table}, which ${obstacle}. Unless triggers fill it in the target, dump without --data-only`;
        this.#line(`-- ${note}`);
        console.error(note);
      }
    }
  }

  /** Only the shadow table has the locales as values. */
  async #rowsWithLocales(name: string): Promise<void> {
    const connection = this.#connection;
    const shadow = `${name}_content`;
    const columns = await columnNames(connection, name);
    const stored = await columnNames(connection, shadow);
    const options = { rowid: 'id', signal: this.#session.signal };
    await forEachLiteralRow(connection, shadow, stored, options, (row) =>
      this.#line(`${contentInsert(name, columns, stored, row)};`),
    );
  }

  async #whyNotRebuilt(
    index: string,
    create: string,
    content: string,
  ): Promise<string | undefined> {
    const connection = this.#connection;
    if ((await computedColumns(connection, index, content)).length > 0)
      return 'has a column that its table lacks';
    const indexed = await indexedRows(connection, index, create);
    const isPartial = indexed !== undefined && indexed < (await countRows(connection, content));
    return isPartial ? 'has only some rows of its table' : undefined;
  }

  async #rows(name: string, hasRowids = this.#options.has('--preserve-rowids')): Promise<void> {
    const names = await columnNames(this.#connection, name);
    const columns = names.map(quoteIdentifier);
    let head = `INSERT INTO ${plainIdentifier(name)}`;
    const rowid = await this.#rowidName(name, names);
    if (hasRowids) {
      if (rowid !== undefined) columns.unshift(rowid);
      head += `(${columns.join(',')})`;
    }
    const { signal } = this.#session;
    await forEachLiteralRow(this.#connection, name, columns, { rowid, signal }, (row) =>
      this.#line(`${head} VALUES${row};`),
    );
  }

  /** Returns a name under which the table's rowid can be selected; undefined for a WITHOUT ROWID table. */
  async #rowidName(table: string, columns: readonly string[]): Promise<string | undefined> {
    const found = await this.#connection.first<{ wr: number }>(
      "SELECT wr FROM pragma_table_list WHERE schema = 'main' AND name = ?",
      [table],
    );
    const taken = new Set(columns.map((name) => foldCase(name)));
    return found?.wr === 0 ? ROWID_NAMES.find((name) => !taken.has(name)) : undefined;
  }

  /** Dumps the AUTOINCREMENT counters of the dumped tables, so that loading the dump does not lead to reused ids. */
  async #counters(tables: readonly SchemaObject[]): Promise<void> {
    const isThere = "SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'";
    if ((await this.#connection.first(isThere)) === undefined) return;
    const dumped = new Set(
      tables.map(({ name }) => name).filter((name) => !INTERNAL_NAME.test(name)),
    );
    const counters = await this.#connection.query<{ name: string; seq: Value }>(
      'SELECT name, seq FROM sqlite_sequence',
      [],
      { integers: 'bigint' },
    );
    const rows = counters
      .filter(({ name }) => dumped.has(name))
      .map(({ name, seq }) => [sqlValue(name), sqlValue(seq)] as const);
    if (rows.length === 0) return;
    const names = rows.map(([name]) => name).join(',');
    this.#line(`DELETE FROM sqlite_sequence WHERE name IN (${names});`);
    for (const row of rows) this.#line(`INSERT INTO sqlite_sequence VALUES(${row.join(',')});`);
  }

  #line(text: string): void {
    this.#lines.push(text);
    this.#length += text.length;
    if (this.#length > FLUSH_LENGTH) this.#flush();
  }

  #flush(): void {
    const { output } = this.#session;
    if (this.#lines.length > 0) output.line(this.#lines.join('\n'));
    this.#written += this.#lines.length;
    output.progress.show(() => `${this.#written} lines`);
    this.#lines = [];
    this.#length = 0;
  }
}

function isVirtual({ sql }: SchemaObject): boolean {
  return classify(sql).target?.type === 'virtual table';
}

/** Throws TEXT_UNREADABLE for a definition that a dump would change, since SQL has no escapes for names. */
function checkDefinition({ type, name, bytes }: SchemaObject): void {
  if (isUtf8(bytes)) return;
  throw new QuorateError(
    'TEXT_UNREADABLE',
    `the definition of the ${type} ${name} is not valid UTF-8, so a dump would alter it. Use quorate backup, or dump the other tables by name`,
  );
}

async function dump(session: ShellSession, words: readonly string[]): Promise<void> {
  const options = new Set(words.filter((word) => word.startsWith('--')));
  const patterns = words.filter((word) => !word.startsWith('--'));
  const unknown = [...options].find((word) => !OPTIONS.includes(word));
  if (unknown !== undefined)
    throw new UsageError(`.dump has no option ${unknown}; usage: .dump ${USAGE}`);
  const connection = await session.reader();
  // Read in one transaction, so that all tables are from the same moment.
  const isOpen = connection.inTransaction;
  if (!isOpen) await connection.execute('BEGIN');
  try {
    // A pattern that matches a virtual table also selects its shadow tables, named NAME_…
    const like = patterns.map(quoteText).map(
      (pattern) =>
        `name LIKE ${pattern} ESCAPE '\\' OR tbl_name LIKE ${pattern} ESCAPE '\\' OR EXISTS (SELECT 1 FROM sqlite_schema v
          WHERE v.name LIKE ${pattern} ESCAPE '\\' AND v.sql LIKE 'create virtual %' AND substr(o.name, 1, length(v.name) + 1) = v.name || '_')`,
    );
    const shadows = options.has('--data-only')
      ? "SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'shadow'"
      : '';
    const objects = await connection.query<SchemaObject>(
      `SELECT type, name, sql, CAST(sql AS BLOB) AS bytes FROM sqlite_schema o
        WHERE sql IS NOT NULL AND NOT ${IS_AUTOMATIC_STATISTICS}
          AND name NOT IN (${shadows}) AND (${like.join(' OR ') || '1'}) ORDER BY rowid`,
    );
    for (const object of objects) checkDefinition(object);
    await new Dump(session, connection, options).write(objects);
  } finally {
    session.output.progress.clear();
    if (!isOpen && !connection.closed) await connection.execute('ROLLBACK').catch(() => undefined);
  }
}

export const DUMP_COMMAND: ShellCommands = {
  [`.dump ${USAGE}`]: {
    help: 'print the database as SQL, or only the tables whose names match a pattern',
    run: dump,
  },
};

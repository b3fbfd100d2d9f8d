import type { DatabaseConnection } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';
import {
  classify,
  foldCase,
  formatLiteral,
  fts5ContentOption,
  fts5Option,
  type InsertValues,
  insertValues,
  isAt,
  isOn,
  nameAt,
  nameIn,
  namesIn,
  quoteIdentifier,
  unquoted,
  wordsOf,
} from '../../../common/sql/index.ts';
import type { ExternalIndex } from '../../../host/index.ts';
import { contentInsert } from './content-rows.ts';
import { forEachLiteralRow } from './exact-values.ts';
import { fts5Command, indexedRows } from './external-index.ts';
import { loadIndex } from './load-index.ts';
import { checkSameRowids, triggersOnLostRowids } from './rowid-triggers.ts';
import { KeptRowids } from './rowids.ts';
import { columnNames } from './tables.ts';

/** Matches the INSERT into sqlite_schema with which a dump creates a virtual table. */
const SCHEMA_ROW =
  /^insert\s+into\s+"?sqlite_(?:schema|master)"?\s*\([\w\s,]*\)\s*values\s*\(\s*'table'\s*,\s*'(?:[^']|'')*'\s*,\s*'(?:[^']|'')*'\s*,\s*0\s*,\s*('create virtual table (?:[^']|'')*')\s*\)\s*;?$/i;
const SHADOWS = "SELECT name FROM pragma_table_list WHERE type = 'shadow'";
/** Matches the two rows (averages and structure) that the `_data` shadow table has even for an empty FTS5 table. */
const FTS5_OWN_ROWS = /^\((?:1|10),/;
/** Rows are merged into statements of about this many characters, since one for each row takes several times as long. */
const MERGED_LENGTH = 256 * 1024;
const LEAF_ROW = /^\(\s*(-?\d+)\s*,\s*(-?\d+)\s*(?:,\s*([\s\S]*))?\)$/;
const NODE_ROW = /^\(\s*(-?\d+)\s*,\s*x'([0-9a-f]*)'\s*\)$/i;

/** A virtual table whose content appears in a dump as shadow tables, named `NAME_…`. */
interface ShadowedTable {
  /** Returns the statements to run instead of an INSERT into the shadow table whose name ends with `_suffix`. */
  insert(suffix: string, insert: Pick<InsertValues, 'columns' | 'rows'>): readonly string[];
  /** Returns the statements to run once all rows are loaded. */
  finish(
    connection: DatabaseConnection,
    rowids: KeptRowids,
  ): readonly string[] | Promise<readonly string[]>;
  /** Whether the table stores its rows itself, and the dump's shadow tables had some. */
  hasDumpedRows?(): boolean;
  /** Whether the script has inserted values into the virtual table itself, as some tools do, without their rowids. */
  hasRowsWithoutIds?: boolean;
}

/**
 * Translates the statements with which a dump restores virtual tables. A dump writes directly to sqlite_schema and to
 * the shadow tables, which ordinary SQL may not do. So the rows are inserted into the virtual table instead, which
 * rebuilds its index. For a full-text index that does not store its rows, see `loadIndex`.
 */
export class VirtualTables {
  readonly #tables = new Map<string, ShadowedTable>();
  /** Names that SQLite lists as shadow tables. A name such as `docs_data` alone could also be an ordinary table. */
  readonly #shadows = new Set<string>();
  /** Virtual tables whose shadow tables have not appeared in the dump yet. Loading fails if they never appear. */
  readonly #awaitingShadowTables = new Set<string>();
  /** The ordinary tables that the script has created. After a VACUUM, shadow tables come before their virtual table. */
  readonly #created = new Set<string>();
  readonly #rowids = new KeptRowids();
  readonly #connection: () => Promise<DatabaseConnection>;
  readonly #insertPostponedRows: () => Promise<void>;

  /** `connection` resolves to the shell's connection once all earlier statements have run, or have been postponed. */
  constructor(
    connection: () => Promise<DatabaseConnection>,
    insertPostponedRows: () => Promise<void>,
  ) {
    this.#connection = connection;
    this.#insertPostponedRows = insertPostponedRows;
  }

  /** Returns what to run instead of a statement; undefined: the statement itself. Throws QuorateError. */
  async translated(sql: string): Promise<readonly string[] | undefined> {
    const { kind, pragma, target } = classify(sql);
    if (kind === 'insert' && target !== undefined) this.#rowids.note(target.name, sql);
    if (pragma?.name === 'writable_schema' && pragma.value !== undefined) {
      return isOn(pragma.value) ? [] : await this.#finish();
    }
    if (kind === 'commit') {
      const statements = await this.#finish();
      this.#rowids.clear();
      return [...statements, sql];
    }
    const row = SCHEMA_ROW.exec(sql)?.[1];
    const create = row === undefined ? sql : unquoted(row);
    const words = createsTable(create) ? wordsOf(create) : [];
    const isVirtual = isAt(words, 1, 'virtual');
    const { end } = nameAt(words, isVirtual ? 3 : 2);
    const insert = this.#tables.size === 0 ? undefined : insertValues(sql);
    // The table that the statement creates or fills; '' for any other statement.
    const written = words[end - 1]?.written ?? nameIn(insert?.table ?? '');
    const name = foldCase(written);
    if (isVirtual) {
      const module = words[end + 1]?.text ?? '';
      const early = await this.#takeShadowTables(name, shadowSuffixes(module, create));
      await this.#create(written, module, create);
      const table = this.#tables.get(name);
      if (table === undefined) return [];
      if (row !== undefined && early.size === 0) this.#awaitingShadowTables.add(name);
      return [...early].flatMap(([suffix, rows]) =>
        rows.flatMap((each) => table.insert(suffix, { columns: '', rows: [each] })),
      );
    }
    if (words.length > 0 && !this.#shadows.has(name)) this.#created.add(name);
    const filled = this.#tables.get(name);
    if (
      filled &&
      insert &&
      !wordsOf(insert.columns).some((each) => ['rowid', name].includes(foldCase(each.written)))
    )
      filled.hasRowsWithoutIds = true;
    const [, owner = '', suffix = ''] = /^(.*)_(.*)$/s.exec(name) ?? [];
    const table = this.#tables.get(owner);
    if (table === undefined || !this.#shadows.has(name)) return undefined;
    if (insert !== undefined) return table.insert(suffix, insert);
    // Skip the CREATE TABLE of a shadow table, since CREATE VIRTUAL TABLE has already created it.
    this.#awaitingShadowTables.delete(owner);
    return [];
  }

  async #finish(): Promise<string[]> {
    const tables = [...this.#tables];
    const bare = [...this.#awaitingShadowTables].join(', ');
    for (const known of [this.#tables, this.#shadows, this.#awaitingShadowTables, this.#created])
      known.clear();
    if (bare !== '') {
      throw new QuorateError(
        'NOT_SUPPORTED',
        `the dump contains the virtual table ${bare}, but not its rows, which are in shadow tables named ${bare}_…. Dump the whole database, or include those tables`,
      );
    }
    if (tables.length === 0) return [];
    const connection = await this.#connection();
    await this.#insertPostponedRows();
    const statements: (readonly string[])[] = [];
    for (const [name, table] of tables)
      statements.push(await this.#finishTable(connection, name, table));
    return statements.flat();
  }

  /** Returns the statements that are left to run. Throws NOT_SUPPORTED if the table may now point at other rows. */
  async #finishTable(
    connection: DatabaseConnection,
    name: string,
    table: ShadowedTable,
  ): Promise<readonly string[]> {
    const statements = await table.finish(connection, this.#rowids);
    if (!table.hasDumpedRows?.()) return statements;
    const triggers = await triggersOnLostRowids(connection, name, this.#rowids);
    if (triggers.length === 0) return statements;
    for (const statement of statements) await connection.execute(statement);
    for (const trigger of triggers) await checkSameRowids(connection, name, trigger);
    return [];
  }

  /** If the script has already created all shadow tables of a virtual table, drops them and returns their rows, by suffix. */
  async #takeShadowTables(
    name: string,
    suffixes: readonly string[],
  ): Promise<Map<string, string[]>> {
    const taken = new Map<string, string[]>();
    if (!suffixes.every((suffix) => this.#created.has(`${name}_${suffix}`))) return taken;
    const connection = await this.#connection();
    for (const suffix of suffixes) {
      const table = `${name}_${suffix}`;
      const columns = (await columnNames(connection, table)).map(quoteIdentifier);
      const rows: string[] = [];
      await forEachLiteralRow(connection, table, columns, {}, (row) => rows.push(row));
      await connection.execute(`DROP TABLE ${quoteIdentifier(table)}`);
      this.#created.delete(table);
      taken.set(suffix, rows);
    }
    return taken;
  }

  async #create(name: string, module: string, create: string): Promise<void> {
    const connection = await this.#connection();
    await connection.execute(create);
    if (module !== 'fts5' && !module.startsWith('rtree')) return;
    const columns = await columnNames(connection, name);
    if (module === 'fts5')
      this.#tables.set(foldCase(name), await fts5Table(connection, name, columns, create));
    else {
      // Count the R*Tree columns that are not coordinates (id and auxiliary ones), using its `_rowid` shadow table.
      const others = (await columnNames(connection, `${name}_rowid`)).length - 1;
      this.#tables.set(
        foldCase(name),
        rtreeTable(name, columns.length - others, module === 'rtree_i32'),
      );
    }
    const shadows = await connection.query<{ name: string }>(SHADOWS);
    for (const shadow of shadows) this.#shadows.add(foldCase(shadow.name));
  }
}

/** Returns how the names of a virtual table's shadow tables end. SQLite lists them only once the table exists. */
function shadowSuffixes(module: string, create: string): string[] {
  if (module.startsWith('rtree')) return ['node', 'rowid', 'parent'];
  if (module !== 'fts5') return [];
  const suffixes = ['data', 'idx', 'config'];
  const storesUnindexed = fts5Option(create, 'contentless_unindexed') === '1';
  if (fts5ContentOption(create) === undefined || storesUnindexed) suffixes.push('content');
  if (fts5Option(create, 'columnsize') !== '0') suffixes.push('docsize');
  return suffixes;
}

function createsTable(sql: string): boolean {
  const { kind, target } = classify(sql);
  if (kind !== 'create' || target === undefined || target.schema === 'temp') return false;
  return target.type === 'table' || target.type === 'virtual table';
}

/** Returns SQL that empties a virtual table before it is filled from shadow tables: DB Browser dumps its rows twice. */
function emptied(table: string): string {
  return `DELETE FROM ${table}`;
}

/** Restores an FTS5 table from its shadow tables: https://www.sqlite.org/fts5.html#fts5_data_structures */
async function fts5Table(
  connection: DatabaseConnection,
  name: string,
  columns: readonly string[],
  create: string,
): Promise<ShadowedTable> {
  const content = fts5ContentOption(create);
  if (content === undefined)
    return tableWithContent(name, columns, await columnNames(connection, `${name}_content`));
  const key = fts5Option(create, 'content_rowid') ?? 'rowid';
  return indexWithoutContent({ name, create, columns, content, key });
}

/** Returns the SQL that gives an FTS5 table the settings in rows of its `_config` table. */
function configured(name: string, rows: readonly string[]): string {
  const table = quoteIdentifier(name);
  return `INSERT INTO ${table}(${table}, rank) SELECT * FROM (VALUES${rows.join(',')}) WHERE column1 <> 'version'`;
}

/** `stored` are the columns of its shadow table `_content`. */
function tableWithContent(
  name: string,
  columns: readonly string[],
  stored: readonly string[],
): ShadowedTable {
  const table = quoteIdentifier(name);
  let hasOwnRows = false;
  return {
    insert: (suffix, { columns: written, rows }) => {
      if (suffix === 'config') return [configured(name, rows)];
      if (suffix !== 'content') return [];
      const names = written === '' ? stored : namesIn(wordsOf(written), 0);
      const insert = contentInsert(name, columns, names, rows.join(','));
      if (hasOwnRows) return [insert];
      hasOwnRows = true;
      return [emptied(table), insert];
    },
    finish: () => [],
    hasDumpedRows: () => hasOwnRows,
  };
}

function indexWithoutContent(index: ExternalIndex): ShadowedTable {
  const { name, create, content } = index;
  /** The statements that restore the shadow tables as they were, each as its head and its rows. */
  const dumped: { readonly head: string; readonly rows: string[]; length: number }[] = [];
  let hasEntries = false;
  return {
    insert: (suffix, { columns, rows }) => {
      const head = `REPLACE INTO ${quoteIdentifier(`${name}_${suffix}`)}${columns} VALUES`;
      let last = dumped.at(-1);
      if (last?.head !== head || last.length > MERGED_LENGTH) {
        last = { head, rows: [], length: 0 };
        dumped.push(last);
      }
      const text = rows.join(',');
      last.rows.push(text);
      last.length += text.length;
      hasEntries ||= suffix === 'data' && !rows.every((row) => FTS5_OWN_ROWS.test(row));
      return suffix === 'config' ? [configured(name, rows)] : [];
    },
    async finish(connection, rowids) {
      if (content === '' && !hasEntries) return [];
      if (dumped.length === 0) {
        // A script that has filled the index itself may have left out rows on purpose.
        const isFilled =
          !this.hasRowsWithoutIds && Boolean(await indexedRows(connection, name, create));
        return isFilled ? [] : [fts5Command(name, 'rebuild')];
      }
      const inserts = dumped.map(({ head, rows }) => head + rows.join(','));
      // Some tools write a blob as a string if it looks like one.
      inserts.push(`UPDATE ${quoteIdentifier(`${name}_idx`)} SET term = CAST(term AS BLOB)`);
      await loadIndex(connection, index, inserts, rowids);
      return [];
    },
  };
}

/** Recovers an R*Tree's rows from its shadow tables: NAME_node has ids and coordinates, NAME_rowid names the leaves. */
function rtreeTable(name: string, coordinates: number, isInteger: boolean): ShadowedTable {
  const table = quoteIdentifier(name);
  const nodes = new Map<string, string>();
  /** Ids of the leaf nodes. Only leaves hold rows; other nodes point to child nodes. */
  const leaves = new Set<string>();
  /** Values of the auxiliary columns, by rowid. */
  const auxiliaryValues = new Map<string, string>();
  const rowsOf = (node: Buffer): string[] =>
    Array.from({ length: node.readUInt16BE(2) }, (_, i) => {
      const at = 4 + i * (8 + 4 * coordinates);
      const id = String(node.readBigInt64BE(at));
      const values = Array.from({ length: coordinates }, (_value, c) => {
        const offset = at + 8 + 4 * c;
        return formatLiteral(isInteger ? node.readInt32BE(offset) : node.readFloatBE(offset));
      });
      return `(${[id, ...values, auxiliaryValues.get(id) ?? []].flat().join(',')})`;
    });
  return {
    insert: (suffix, { rows }) => {
      for (const row of rows) {
        if (suffix === 'node') {
          const [, node, data] = NODE_ROW.exec(row) ?? [];
          if (node !== undefined) nodes.set(node, data);
        } else if (suffix === 'rowid') {
          const [, id, node, rest] = LEAF_ROW.exec(row) ?? [];
          if (node !== undefined) leaves.add(node);
          if (rest !== undefined) auxiliaryValues.set(id, rest);
        }
      }
      return [];
    },
    finish: () => {
      const inserts = [...nodes].flatMap(([node, data]) => {
        const rows = leaves.has(node) ? rowsOf(Buffer.from(data, 'hex')) : [];
        return rows.length === 0 ? [] : [`INSERT INTO ${table} VALUES${rows.join(',')}`];
      });
      return inserts.length === 0 ? [] : [emptied(table), ...inserts];
    },
    hasDumpedRows: () => leaves.size > 0,
  };
}

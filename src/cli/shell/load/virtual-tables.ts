import type { Executor } from '../../../client/index.ts';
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
  quoteIdentifier,
  unquoted,
  wordsOf,
} from '../../../common/sql/index.ts';
import { literalRows } from './exact-values.ts';
import { fts5Command, indexedRows, refillExternalIndex } from './external-index.ts';

/** Matches the INSERT into sqlite_schema with which a dump creates a virtual table. */
const SCHEMA_ROW =
  /^insert\s+into\s+"?sqlite_(?:schema|master)"?\s*\([\w\s,]*\)\s*values\s*\(\s*'table'\s*,\s*'(?:[^']|'')*'\s*,\s*'(?:[^']|'')*'\s*,\s*0\s*,\s*('create virtual table (?:[^']|'')*')\s*\)\s*;?$/i;
const SHADOWS = "SELECT name FROM pragma_table_list WHERE type = 'shadow'";
/** Matches the two rows (averages and structure) that the `_data` shadow table has even for an empty FTS5 table. */
const FTS5_OWN_ROWS = /^\((?:1|10),/;
const MERGED_LENGTH = 4096;
const LEAF_ROW = /^\(\s*(-?\d+)\s*,\s*(-?\d+)\s*(?:,\s*([\s\S]*))?\)$/;
const NODE_ROW = /^\(\s*(-?\d+)\s*,\s*x'([0-9a-f]*)'\s*\)$/i;

/** A virtual table whose content appears in a dump as shadow tables, named `NAME_…`. */
interface ShadowedTable {
  /** Returns the statements to run instead of an INSERT into the shadow table whose name ends with `_suffix`. */
  insert(suffix: string, insert: Pick<InsertValues, 'columns' | 'rows'>): readonly string[];
  /** Returns the statements to run once all rows are loaded. */
  finish(connection: Executor): readonly string[] | Promise<readonly string[]>;
  /** Whether the script has inserted values into the virtual table itself, as some tools do, without their rowids. */
  hasRowsWithoutIds?: boolean;
}

/**
 * Translates the statements with which a dump restores virtual tables. A dump writes directly to sqlite_schema and to
 * the shadow tables, which Quorate does not allow. So the rows are inserted into the virtual table instead, which
 * rebuilds its index.
 */
export class VirtualTables {
  readonly #tables = new Map<string, ShadowedTable>();
  /** Names that SQLite lists as shadow tables. A name such as `docs_data` alone could also be an ordinary table. */
  readonly #shadows = new Set<string>();
  /** Virtual tables whose shadow tables have not appeared in the dump yet. Loading fails if they never appear. */
  readonly #awaitingShadowTables = new Set<string>();
  /** The ordinary tables that the script has created. After a VACUUM, shadow tables come before their virtual table. */
  readonly #created = new Set<string>();
  readonly #connection: () => Promise<Executor>;
  readonly #insertPostponedRows: () => Promise<void>;

  /** `connection` resolves to the shell's connection once all earlier statements have run, or have been postponed. */
  constructor(connection: () => Promise<Executor>, insertPostponedRows: () => Promise<void>) {
    this.#connection = connection;
    this.#insertPostponedRows = insertPostponedRows;
  }

  /** Returns what to run instead of a statement; undefined: the statement itself. Throws QuorateError. */
  async translated(sql: string): Promise<readonly string[] | undefined> {
    const { kind, pragma } = classify(sql);
    if (pragma?.name === 'writable_schema' && pragma.value !== undefined) {
      return isOn(pragma.value) ? [] : await this.#finish();
    }
    if (kind === 'commit') return [...(await this.#finish()), sql];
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
    const tables = [...this.#tables.values()];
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
    for (const table of tables) statements.push(await table.finish(connection));
    return statements.flat();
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
      for await (const row of literalRows(connection, table, columns)) rows.push(row);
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
    if (module === 'fts5') this.#tables.set(foldCase(name), fts5Table(name, columns, create));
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
  if (fts5Content(create) === 'own') suffixes.push('content');
  if (fts5Option(create, 'columnsize') !== '0') suffixes.push('docsize');
  return suffixes;
}

function createsTable(sql: string): boolean {
  const { kind, target } = classify(sql);
  if (kind !== 'create' || target === undefined || target.schema === 'temp') return false;
  return target.type === 'table' || target.type === 'virtual table';
}

export async function columnNames(connection: Executor, table: string): Promise<string[]> {
  const sql = 'SELECT name FROM pragma_table_info(?)';
  return (await connection.query<{ name: string }>(sql, [table])).map(({ name }) => name);
}

/** Returns SQL that empties a virtual table before it is filled from shadow tables: DB Browser dumps its rows twice. */
function emptied(table: string): string {
  return `DELETE FROM ${table}`;
}

/** Returns where an FTS5 table stores its content: in itself, in an external table, or nowhere (contentless). */
function fts5Content(create: string): 'own' | 'other' | 'none' {
  const content = fts5ContentOption(create);
  if (content === undefined) return 'own';
  return content === '' ? 'none' : 'other';
}

/** Restores an FTS5 table from its shadow tables: https://www.sqlite.org/fts5.html#fts5_data_structures */
function fts5Table(name: string, columns: readonly string[], create: string): ShadowedTable {
  const table = quoteIdentifier(name);
  const content = fts5Content(create);
  let hasOwnRows = false;
  /** For external content: the statements that would restore the shadow tables as they were. */
  const dumped: string[] = [];
  /** Maps a column of the `_content` shadow table (id, c0, c1, …) to the column of the FTS5 table itself. */
  const columnOf = (written: string): string => {
    const own = foldCase(nameIn(written.trim()));
    if (own === 'id') return 'rowid';
    const column = columns[Number(own.slice(1))];
    return column === undefined ? written : quoteIdentifier(column);
  };
  return {
    insert: (suffix, { columns: written, rows }) => {
      if (suffix === 'content') {
        const names =
          written === ''
            ? ['rowid', ...columns.map(quoteIdentifier)]
            : written.slice(1, -1).split(',').map(columnOf);
        const insert = `INSERT INTO ${table}(${names.join(',')}) VALUES${rows.join(',')}`;
        if (hasOwnRows) return [insert];
        hasOwnRows = true;
        return [emptied(table), insert];
      }
      if (content === 'other')
        addRows(
          dumped,
          `REPLACE INTO ${quoteIdentifier(`${name}_${suffix}`)}${written} VALUES`,
          rows,
        );
      if (suffix === 'config') {
        const settings = `SELECT * FROM (VALUES${rows.join(',')}) WHERE column1 <> 'version'`;
        return [`INSERT INTO ${table}(${table}, rank) ${settings}`];
      }
      if (suffix === 'data' && content === 'none' && !rows.every((r) => FTS5_OWN_ROWS.test(r))) {
        throw new QuorateError(
          'NOT_SUPPORTED',
          `the full-text table ${table} is contentless (content=''), so its index cannot be rebuilt from a dump. Load the database file with quorate restore instead`,
        );
      }
      return [];
    },
    async finish(connection) {
      const source = fts5ContentOption(create);
      if (!source) return [];
      const key = fts5Option(create, 'content_rowid') ?? 'rowid';
      if (dumped.length > 0)
        return await refillExternalIndex(
          connection,
          { name, create, columns, content: source, key },
          dumped,
        );
      // A script that has filled the index itself may have left out rows on purpose.
      const isFilled =
        !this.hasRowsWithoutIds && Boolean(await indexedRows(connection, name, create));
      return isFilled ? [] : [fts5Command(name, 'rebuild')];
    },
  };
}

/** Adds rows to the last of the statements if they fit, since a statement for each row takes several times as long. */
function addRows(statements: string[], head: string, rows: readonly string[]): void {
  const last = statements.at(-1) ?? '';
  const fits = last.length < MERGED_LENGTH && last.startsWith(head);
  statements.push(`${fits ? `${statements.pop()},` : head}${rows.join(',')}`);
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
  };
}

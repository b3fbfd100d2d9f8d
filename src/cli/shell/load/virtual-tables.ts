import type { Executor } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';
import {
  classify,
  foldCase,
  formatLiteral,
  fts5ContentOption,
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

/** Matches the INSERT into sqlite_schema with which a dump creates a virtual table. */
const SCHEMA_ROW =
  /^insert\s+into\s+"?sqlite_(?:schema|master)"?\s*\([\w\s,]*\)\s*values\s*\(\s*'table'\s*,\s*'(?:[^']|'')*'\s*,\s*'(?:[^']|'')*'\s*,\s*0\s*,\s*('create virtual table (?:[^']|'')*')\s*\)\s*;?$/i;
const SHADOWS = "SELECT name FROM pragma_table_list WHERE type = 'shadow'";
/** Matches the two rows (averages and structure) that the `_data` shadow table has even for an empty FTS5 table. */
const FTS5_OWN_ROWS = /^\((?:1|10),/;
const LEAF_ROW = /^\(\s*(-?\d+)\s*,\s*(-?\d+)\s*(?:,\s*([\s\S]*))?\)$/;
const NODE_ROW = /^\(\s*(-?\d+)\s*,\s*x'([0-9a-f]*)'\s*\)$/i;

/** A virtual table whose content appears in a dump as shadow tables, named `NAME_…`. */
interface ShadowedTable {
  /** Returns the statements to run instead of an INSERT into the shadow table whose name ends with `_suffix`. */
  insert(suffix: string, insert: InsertValues): readonly string[];
  finish(): readonly string[];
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
  readonly #connection: () => Promise<Executor>;

  /** `connection` resolves to the shell's connection once all earlier statements have run. */
  constructor(connection: () => Promise<Executor>) {
    this.#connection = connection;
  }

  /** Returns what to run instead of a statement; undefined: the statement itself. Throws QuorateError. */
  async translated(sql: string): Promise<readonly string[] | undefined> {
    const { kind, pragma } = classify(sql);
    if (pragma?.name === 'writable_schema' && pragma.value !== undefined) {
      return isOn(pragma.value) ? [] : this.#finish();
    }
    if (kind === 'commit') return [...this.#finish(), sql];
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
      await this.#create(written, words[end + 1]?.text ?? '', create);
      if (row !== undefined && this.#tables.has(name)) this.#awaitingShadowTables.add(name);
      return [];
    }
    const [, owner = '', suffix = ''] = /^(.*)_(.*)$/s.exec(name) ?? [];
    const table = this.#tables.get(owner);
    if (table === undefined || !this.#shadows.has(name)) return undefined;
    if (insert !== undefined) return table.insert(suffix, insert);
    // Skip the CREATE TABLE of a shadow table, since CREATE VIRTUAL TABLE has already created it.
    this.#awaitingShadowTables.delete(owner);
    return [];
  }

  #finish(): string[] {
    const statements = [...this.#tables.values()].flatMap((table) => table.finish());
    const bare = [...this.#awaitingShadowTables].join(', ');
    for (const known of [this.#tables, this.#shadows, this.#awaitingShadowTables]) known.clear();
    if (bare === '') return statements;
    throw new QuorateError(
      'NOT_SUPPORTED',
      `the dump contains the virtual table ${bare}, but not its rows, which are in shadow tables named ${bare}_…. Dump the whole database, or include those tables`,
    );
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
export function fts5Content(create: string): 'own' | 'other' | 'none' {
  const content = fts5ContentOption(create);
  if (content === undefined) return 'own';
  return content === '' ? 'none' : 'other';
}

/** Restores an FTS5 table from its shadow tables: https://www.sqlite.org/fts5.html#fts5_data_structures */
function fts5Table(name: string, columns: readonly string[], create: string): ShadowedTable {
  const table = quoteIdentifier(name);
  const content = fts5Content(create);
  let hasOwnRows = false;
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
    finish: () => (content === 'other' ? [`INSERT INTO ${table}(${table}) VALUES('rebuild')`] : []),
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
  };
}

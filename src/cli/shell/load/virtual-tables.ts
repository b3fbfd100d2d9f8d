import type { Executor } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';
import {
  formatLiteral,
  type InsertValues,
  insertValues,
  nameIn,
  quoteIdentifier,
  unquoted,
} from '../../../common/sql/index.ts';

const NAME = `"(?:[^"]|"")*"|'(?:[^']|'')*'|\`(?:[^\`]|\`\`)*\`|\\[[^\\]]*\\]|[^\\s('"\`[]+`;
const WRITABLE = /^pragma\s+writable_schema\s*=\s*"?(\w+)"?\s*;?$/i;
/** Matches the INSERT into sqlite_schema with which a dump creates a virtual table. */
const SCHEMA_ROW =
  /^insert\s+into\s+"?sqlite_(?:schema|master)"?\s*\([\w\s,]*\)\s*values\s*\(\s*'table'\s*,\s*'(?:[^']|'')*'\s*,\s*'(?:[^']|'')*'\s*,\s*0\s*,\s*('create virtual table (?:[^']|'')*')\s*\)\s*;?$/i;
const VIRTUAL = new RegExp(
  `^create\\s+virtual\\s+table\\s+(?:if\\s+not\\s+exists\\s+)?(?:main\\s*\\.\\s*)?(${NAME})\\s*using\\s+(\\w+)`,
  'i',
);
const TABLE = new RegExp(`^create\\s+table\\s+(?:if\\s+not\\s+exists\\s+)?(${NAME})`, 'i');
const END = /^(?:commit|end)\b/i;
/** Matches the two rows of NAME_data that even an empty FTS5 table has: averages and structure. */
const FTS5_OWN_ROWS = /^\((?:1|10),/;
const ROW_OF_TWO = /^\(\s*('(?:[^']|'')*'|-?\d+)\s*,\s*([\s\S]*)\)$/;
const LEAF_ROW = /^\(\s*(-?\d+)\s*,\s*(-?\d+)\s*(?:,\s*([\s\S]*))?\)$/;
const NODE_ROW = /^\(\s*(-?\d+)\s*,\s*x'([0-9a-f]*)'\s*\)$/i;

/** A virtual table whose content appears in a dump as shadow tables, named `NAME_…`. */
interface ShadowedTable {
  /** Returns what to run instead of an INSERT into `NAME_suffix`. */
  insert(suffix: string, insert: InsertValues): readonly string[];
  finish(): readonly string[];
}

/**
 * Translates the statements with which a dump restores virtual tables. A dump writes directly to sqlite_schema and to
 * the shadow tables, which is not allowed here. So the rows are inserted into the virtual table instead, which rebuilds
 * its index.
 */
export class VirtualTables {
  readonly #tables = new Map<string, ShadowedTable>();
  /** Shadow tables of the virtual tables, by name. Ordinary tables may have the prefix `NAME_` too. */
  readonly #shadows = new Map<string, { readonly owner: string; readonly suffix: string }>();
  /** Virtual tables whose shadow tables have not appeared in the dump yet. Any left at the end is an error. */
  readonly #bare = new Set<string>();
  readonly #connection: () => Promise<Executor>;

  /** `connection` resolves to the shell's connection once all earlier statements have run. */
  constructor(connection: () => Promise<Executor>) {
    this.#connection = connection;
  }

  /** Returns what to run instead of a statement; undefined: the statement itself. Throws QuorateError. */
  async translated(sql: string): Promise<readonly string[] | undefined> {
    const writable = WRITABLE.exec(sql)?.[1];
    if (writable !== undefined)
      return /^(?:off|0|no|false|reset)$/i.test(writable) ? this.#finish() : [];
    if (END.test(sql)) return [...this.#finish(), sql];
    const row = SCHEMA_ROW.exec(sql)?.[1];
    const create = row === undefined ? sql : unquoted(row);
    const [, name, module] = VIRTUAL.exec(create) ?? [];
    if (name !== undefined) {
      await (await this.#connection()).execute(create);
      await this.#add(plainName(name), module.toLowerCase(), create);
      if (row !== undefined && this.#tables.has(plainName(name))) this.#bare.add(plainName(name));
      return [];
    }
    if (this.#tables.size === 0) return undefined;
    const table = TABLE.exec(sql)?.[1];
    const insert = table === undefined ? insertValues(sql) : undefined;
    const shadow = this.#shadows.get(plainName(table ?? insert?.table ?? ''));
    if (shadow === undefined) return undefined;
    if (insert !== undefined) return this.#tables.get(shadow.owner)?.insert(shadow.suffix, insert);
    // Skip the CREATE TABLE of a shadow table, since CREATE VIRTUAL TABLE has already created it.
    this.#bare.delete(shadow.owner);
    return [];
  }

  #finish(): string[] {
    const statements = [...this.#tables.values()].flatMap((table) => table.finish());
    const bare = [...this.#bare].join(', ');
    for (const known of [this.#tables, this.#shadows, this.#bare]) known.clear();
    if (bare === '') return statements;
    throw new QuorateError(
      'NOT_SUPPORTED',
      `the dump has ${bare} without its rows, which are in tables named ${bare}_…: dump the whole database, or these tables too`,
    );
  }

  async #add(name: string, module: string, create: string): Promise<void> {
    if (module !== 'fts5' && !module.startsWith('rtree')) return;
    const connection = await this.#connection();
    const columns = await columnNames(connection, name);
    const coordinates = columns.length - 1 - (create.match(/[(,]\s*\+/g)?.length ?? 0);
    const table =
      module === 'fts5'
        ? searchTable(name, columns, create)
        : spaceTable(name, coordinates, module === 'rtree_i32');
    this.#tables.set(name, table);
    const shadows = await connection.query<{ name: string }>(
      "select name from pragma_table_list where type = 'shadow'",
    );
    for (const shadow of shadows) {
      const own = shadow.name.toLowerCase();
      const at = own.lastIndexOf('_');
      if (own.slice(0, at) !== name) continue;
      this.#shadows.set(own, { owner: name, suffix: own.slice(at + 1) });
    }
  }
}

export async function columnNames(connection: Executor, table: string): Promise<string[]> {
  const sql = 'SELECT name FROM pragma_table_info(?)';
  return (await connection.query<{ name: string }>(sql, [table])).map(({ name }) => name);
}

/** Returns an identifier unquoted and in lower case, because SQLite's names are case-insensitive. */
function plainName(written: string): string {
  return nameIn(written).toLowerCase();
}

/** Clears a virtual table, because DB Browser dumps rows twice: for the table, then for its shadow tables. */
function emptied(table: string): string {
  return `DELETE FROM ${table}`;
}

/** Returns where an FTS5 table stores its content: in itself, in an external table, or nowhere (contentless). */
export function searchContent(create: string): 'own' | 'other' | 'none' {
  const content = /[(,]\s*content\s*=\s*(''|""|[^\s,)])/i.exec(create)?.[1];
  if (content === undefined) return 'own';
  return /^['"]{2}$/.test(content) ? 'none' : 'other';
}

/** FTS5: https://www.sqlite.org/fts5.html#fts5_data_structures */
function searchTable(name: string, columns: readonly string[], create: string): ShadowedTable {
  const table = quoteIdentifier(name);
  const content = searchContent(create);
  let hasOwnRows = false;
  /** The columns of NAME_content are id, c0, c1, … */
  const columnOf = (written: string): string => {
    const own = plainName(written.trim());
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
        return rows.flatMap((row) => {
          const [, key, value] = ROW_OF_TWO.exec(row) ?? [];
          if (key === undefined || key === "'version'") return [];
          return [`INSERT INTO ${table}(${table}, rank) VALUES(${key},${value})`];
        });
      }
      if (suffix === 'data' && content === 'none' && !rows.every((r) => FTS5_OWN_ROWS.test(r))) {
        throw new QuorateError(
          'NOT_SUPPORTED',
          `the full-text table ${table} keeps no texts (content=''), so nothing can build its index from a dump: quorate restore takes it over from the database file`,
        );
      }
      return [];
    },
    finish: () => (content === 'other' ? [`INSERT INTO ${table}(${table}) VALUES('rebuild')`] : []),
  };
}

/** Recovers an R*Tree's rows from its shadow tables: NAME_node has ids and coordinates, NAME_rowid names the leaves. */
function spaceTable(name: string, coordinates: number, isInteger: boolean): ShadowedTable {
  const table = quoteIdentifier(name);
  const nodes = new Map<string, string>();
  /** Ids of the leaf nodes. Only leaves hold rows; other nodes point to child nodes. */
  const leaves = new Set<string>();
  /** Values of the auxiliary columns, by rowid. */
  const further = new Map<string, string>();
  const rowsOf = (node: Buffer): string[] =>
    Array.from({ length: node.readUInt16BE(2) }, (_, i) => {
      const at = 4 + i * (8 + 4 * coordinates);
      const id = String(node.readBigInt64BE(at));
      const values = Array.from({ length: coordinates }, (_value, c) => {
        const place = at + 8 + 4 * c;
        return formatLiteral(isInteger ? node.readInt32BE(place) : node.readFloatBE(place));
      });
      return `(${[id, ...values, further.get(id) ?? []].flat().join(',')})`;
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
          if (rest !== undefined) further.set(id, rest);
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

import { COLUMN_TYPE, must, SQLITE } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import type { SqliteLibrary } from '../wasm/sqlite-library.ts';
import { findVectorIndex } from './vector-index.ts';
import type { Vectors } from './vectors.ts';

/** SQLITE_VTAB_INNOCUOUS: allowed in views. */
const INNOCUOUS = 2;
/** SQLITE_INDEX_CONSTRAINT_EQ. */
const EQUAL = 2;
const PARAMETERS = 3;
const COLUMNS = 'CREATE TABLE x(idx HIDDEN, vector HIDDEN, k HIDDEN, id)';

/**
 * The table function `vector_top_k(index, vector, k)`. Returns the keys of the k nearest rows, nearest first. It
 * compares all vectors of the table, so the result is exact and always up to date.
 */
export class VectorSearch {
  readonly #library: SqliteLibrary;
  readonly #vectors: Vectors;
  readonly #name: Pointer;
  readonly #module: Pointer;
  /** Running queries by cursor. A cursor without a query has reached its end. */
  readonly #queries = new Map<Pointer, NestedQuery>();
  /** For each running query, one row with its parameters. They are the values of the hidden columns. */
  readonly #parameters = new Map<Pointer, NestedQuery>();

  constructor(library: SqliteLibrary, vectors: Vectors) {
    this.#library = library;
    this.#vectors = vectors;
    this.#name = library.allocateText('vector_top_k');
    const { exports } = library;
    const columns = library.allocateText(COLUMNS);
    /** Makes a C callback of `work`, which returns a result code or undefined for SQLITE_OK. */
    const call = (signature: string, work: (...args: number[]) => number | undefined): number =>
      library.guardedFunction(signature, (...args) => work(...args) ?? SQLITE.OK);
    const make = (out: Pointer, fields: readonly number[]): undefined => {
      const at = library.allocateStruct(fields);
      library.words[out >> 2] = at;
    };
    const row = (cursor: Pointer): NestedQuery => must(this.#queries.get(cursor));
    // The members of sqlite3_module for reading, in order. Without xCreate, the table always exists.
    this.#module = library.allocateStruct([
      0,
      0,
      call('iiiiiii', (db, _data, _count, _arguments, out) => {
        exports.sqlite3_declare_vtab(db, columns);
        exports.sqlite3__wasm_vtab_config(db, INNOCUOUS, 0);
        // Allocate the virtual table's struct: the three fields of sqlite3_vtab, then the connection's pointer.
        return make(out, [0, 0, 0, db]);
      }),
      call('iii', (table, plan) => this.#plan(table, plan >> 2)),
      call('ii', (table) => void exports.sqlite3_free(table)),
      0,
      call('iii', (_table, out) => make(out, [0])),
      call('ii', (cursor) => {
        this.#end(cursor);
        exports.sqlite3_free(cursor);
        return undefined;
      }),
      call('iiiiii', (cursor, _plan, _text, _count, values) =>
        this.#reporting(cursor, () => this.#search(cursor, values >> 2)),
      ),
      call('ii', (cursor) => this.#reporting(cursor, () => this.#advance(cursor))),
      call('ii', (cursor) => (this.#queries.has(cursor) ? 0 : 1)),
      call('iiii', (cursor, context, column) => {
        if (column === PARAMETERS) row(cursor).setResult(context);
        else must(this.#parameters.get(cursor)).setResult(context, column);
        return undefined;
      }),
      call('iii', (cursor, out) => {
        const rowid = row(cursor).integer();
        library.buffer.writeBigInt64LE(rowid, out);
        return undefined;
      }),
      ...new Array<number>(12).fill(0),
    ]);
  }

  addTo(db: Pointer): void {
    this.#library.exports.sqlite3_create_module_v2(db, this.#name, this.#module, 0, 0);
  }

  /**
   * xBestIndex. SQLite passes the parameters as conditions on hidden columns, in a `sqlite3_index_info`. In a join they
   * may be known only if another table is read first. Refusing the plan makes SQLite try another join order.
   */
  #plan(table: Pointer, plan: number): number {
    const { words, bytes } = this.#library;
    const [conditions, first, , , usage] = words.subarray(plan, plan + 5);
    const given = new Set<number>();
    let hasUnknown = false;
    for (let i = 0; i < conditions; i++) {
      const condition = first + 12 * i;
      const column = words[condition >> 2];
      const [operator, isKnown] = bytes.subarray(condition + 4);
      if (column < 0 || column >= PARAMETERS || operator !== EQUAL) continue;
      hasUnknown ||= isKnown === 0;
      // SQLite itself checks a second condition on a parameter, such as `WHERE k = 3`.
      if (isKnown === 0 || given.has(column)) continue;
      given.add(column);
      words[(usage >> 2) + 2 * i] = column + 1;
      // Set `omit`, so that SQLite does not check this constraint against the returned rows.
      bytes[usage + 8 * i + 4] = 1;
    }
    if (given.size === PARAMETERS) return SQLITE.OK;
    if (hasUnknown) return SQLITE.CONSTRAINT;
    const message = `got ${given.size} parameters, expected ${PARAMETERS}`;
    return this.#fail(table, new SqlError(`vector index(search): ${message}`));
  }

  #fail(table: Pointer, { message, code }: SqlError): number {
    const text = this.#library.allocateText(message);
    this.#library.words[(table >> 2) + 2] = text;
    return code;
  }

  /** Runs the work of a cursor, and hands its SqlError to SQLite. Returns a result code. */
  #reporting(cursor: Pointer, work: () => void): number {
    try {
      work();
      return SQLITE.OK;
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      return this.#fail(this.#library.words[cursor >> 2], error);
    }
  }

  #advance(cursor: Pointer): void {
    if (this.#queries.get(cursor)?.step() !== true) this.#end(cursor);
  }

  #end(cursor: Pointer): void {
    for (const queries of [this.#queries, this.#parameters]) {
      queries.get(cursor)?.end();
      queries.delete(cursor);
    }
  }

  /** Begins a search, and moves to its first row. */
  #search(cursor: Pointer, values: number): void {
    this.#end(cursor);
    const library = this.#library;
    const { exports, words } = library;
    const db = words[(words[cursor >> 2] >> 2) + 3];
    const [name, vector, k] = words.subarray(values, values + PARAMETERS);
    if (exports.sqlite3_value_type(name) !== COLUMN_TYPE.text) {
      throw new SqlError('vector index(search): first parameter (index) must be a string');
    }
    const count = exports.sqlite3_value_double(k);
    const isNumber = exports.sqlite3_value_type(k) <= COLUMN_TYPE.float;
    if (!isNumber || !Number.isInteger(count) || count < 0) {
      const rule = 'third parameter (k) must be a non-negative integer';
      throw new SqlError(`vector index(search): ${rule}`);
    }
    const text = library.text(exports.sqlite3_value_text(name));
    const index = findVectorIndex({ library, db }, text);
    const { table, dimensions, metric, where, key } = index;
    const bytes = this.#vectors.bytes(vector);
    if (bytes.length !== 4 * dimensions) {
      const lengths = `${bytes.length / 4} != ${dimensions}`;
      throw new SqlError(`vector index(search): dimensions are different: ${lengths}`);
    }
    const column = quoteIdentifier(index.column);
    const sql = `select ${key}, vector_distance_${metric}(${column}, ?) from main.${quoteIdentifier(table)}
      where ${column} is not null and (${where ?? 1}) order by 2 nulls last, 1 limit ${BigInt(count)}`;
    const parameters = new NestedQuery({ library, db }, 'select ?, ?, ?', []);
    this.#parameters.set(cursor, parameters);
    for (const [i, value] of [name, vector, k].entries()) parameters.bindValue(i + 1, value);
    parameters.step();
    this.#queries.set(cursor, new NestedQuery({ library, db }, sql, [bytes]));
    try {
      this.#advance(cursor);
    } catch (error) {
      // Of a function's error, SQLite passes on only the text.
      if (!(error instanceof SqlError) || !error.message.startsWith('vector_distance:'))
        throw error;
      // A stored row may have a vector of another length. Skipping its row would hide the row silently.
      const rows = `${column} is not null and length(vector32(${column})) <> ${4 * dimensions}`;
      throw new SqlError(
        `vector index(search): the table ${table} contains vectors that do not have ${dimensions} dimensions; update or delete the rows where ${rows}`,
      );
    }
  }
}

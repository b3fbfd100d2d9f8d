import { must, SQLITE } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { CachedQueries } from '../cached-queries.ts';
import { NestedQuery, type RawConnection, SqlError } from '../nested-query.ts';
import { sqliteError } from '../wasm/sqlite-library.ts';
import type { LoggedTable } from './logged-tables.ts';
import { encodeRow, type RowValues } from './row-encoding.ts';

/** The copies must accept every row of their tables, whatever the constraints say and wherever its parent row is. */
const SETTINGS = ['pragma foreign_keys = off', 'pragma ignore_check_constraints = on', 'begin'];

/** The statements for the copy of one table. `given` are the positions of the columns that are not generated. */
interface Copy {
  readonly given: readonly number[];
  readonly insert: NestedQuery;
  readonly select: NestedQuery;
  readonly clear: NestedQuery;
}

/**
 * Computes virtual generated columns, which the pre-update hook does not report because they are not stored. A row
 * passes through an empty copy of its table in a separate database in memory, so SQLite itself evaluates the
 * expressions, with the same affinities and collations.
 */
export class VirtualColumns {
  readonly #scratch: RawConnection;
  readonly #queries: CachedQueries;
  readonly #copies = new Map<LoggedTable, Copy>();

  /** Takes over `scratch`, a connection to an empty database. */
  constructor(scratch: RawConnection) {
    this.#scratch = scratch;
    this.#queries = new CachedQueries(scratch);
  }

  /** Encodes a row with all its columns. `stored` is never asked for a virtual column. Throws QuorateError. */
  encode(table: LoggedTable, stored: RowValues): string {
    try {
      const copy = this.#copies.get(table) ?? this.#create(table);
      try {
        return this.#passThrough(copy, table, stored);
      } finally {
        copy.clear.run();
      }
    } catch (error) {
      throw error instanceof SqlError ? sqliteError(error.code, error.message) : error;
    }
  }

  #passThrough(
    { given, insert, select }: Copy,
    { columns }: LoggedTable,
    stored: RowValues,
  ): string {
    const { library } = this.#scratch;
    let row: string | undefined;
    try {
      for (const [i, column] of given.entries()) insert.bindValue(i + 1, must(stored(column)));
      insert.run();
      select.run(() => {
        row = encodeRow(library, columns.length, (column) => select.value(column));
      });
      return must(row, 'the copy of a logged table is empty');
    } catch (error) {
      if (!(error instanceof SqlError) || error.code !== SQLITE.ERROR) throw error;
      // An expression fails for this row, which is older than its column: json_extract() of invalid JSON, for example.
      // The row must still be deletable, so it is logged without its virtual columns.
      return encodeRow(library, columns.length, (column) =>
        columns[column].kind === 'virtual' ? undefined : stored(column),
      );
    }
  }

  #create(table: LoggedTable): Copy {
    const setup = this.#copies.size === 0 ? SETTINGS : [];
    for (const sql of [...setup, table.sql]) NestedQuery.texts(this.#scratch, sql);
    const given = table.columns.flatMap(({ kind }, i) => (kind === 'plain' ? [i] : []));
    const name = quoteIdentifier(table.name);
    const copy = {
      given,
      insert: this.#queries.get(`insert into ${name} values (${given.map(() => '?').join(', ')})`),
      select: this.#queries.get(`select * from ${name}`),
      clear: this.#queries.get(`delete from ${name}`),
    };
    this.#copies.set(table, copy);
    return copy;
  }

  close(): void {
    this.#queries.close();
    this.#scratch.library.exports.sqlite3_close_v2(this.#scratch.db);
  }
}

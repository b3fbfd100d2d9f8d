import type { ResultSet } from '../../client/index.ts';
import { BoundedCache, isBytes } from '../../common/base/index.ts';
import { STORED_RESULTS_BYTES_MAX } from '../../common/wire/index.ts';

/** What a stored value takes apart from its text or blob, and a result apart from its rows. */
const VALUE_BYTES = 8;
const RESULT_BYTES = 24;
/** The total length of the SQL that is remembered. */
const SQL_LENGTH_MAX = 256 * 1024;

type Statements = readonly { readonly sql: string }[];

/**
 * Remembers which writes have last returned more than the leader would store, so that they do not run twice each time.
 * This only saves work: the leader checks every result.
 */
export class LargeResults {
  readonly #writes = new BoundedCache<string, true>(SQL_LENGTH_MAX);

  areExpected(statements: Statements): boolean {
    if (statements.length * RESULT_BYTES > STORED_RESULTS_BYTES_MAX) return true;
    return this.#writes.get(sqlOf(statements)) !== undefined;
  }

  note(statements: Statements, areLarge: boolean): void {
    const sql = sqlOf(statements);
    if (areLarge) this.#writes.set(sql, true, sql.length);
    else this.#writes.delete(sql);
  }
}

function sqlOf(statements: Statements): string {
  return statements.length === 1 ? statements[0].sql : statements.map(({ sql }) => sql).join(';');
}

/** Estimates whether results are too large to be stored. */
export function areLarge(results: readonly ResultSet<object>[]): boolean {
  let bytes = results.length * RESULT_BYTES;
  for (const { rows } of results) {
    for (const row of rows) {
      for (const value of Object.values(row))
        bytes += VALUE_BYTES + (typeof value === 'string' || isBytes(value) ? value.length : 0);
      if (bytes > STORED_RESULTS_BYTES_MAX) return true;
    }
  }
  return bytes > STORED_RESULTS_BYTES_MAX;
}

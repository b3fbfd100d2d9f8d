import type { DatabaseConnection } from '../../../client/index.ts';
import type { Value } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { type ViolatedForeignKey, violatedForeignKeys } from '../../loading/missing-references.ts';
import type { Layout } from './columns.ts';
import type { CsvRow } from './csv-reader.ts';

export interface DanglingRow {
  readonly line: number;
  readonly key: ViolatedForeignKey;
}

/**
 * Finds a row of an imported file that refers to nothing, after a deferred check has failed at COMMIT. SQLite knows the
 * stored row but not its line, so this reads the file again (`groups`) and looks for the values of the foreign key.
 */
export async function danglingRow(
  connection: DatabaseConnection,
  table: string,
  layout: Layout,
  groups: AsyncIterable<readonly CsvRow[]>,
): Promise<DanglingRow | undefined> {
  const keys = [];
  for (const key of await violatedForeignKeys(connection, table)) {
    const stored = await connection.query<Iterable<Value>>(
      `SELECT ${key.columns.map(quoteIdentifier).join(',')} FROM ${quoteIdentifier(table)}
       WHERE _rowid_ IN (SELECT rowid FROM pragma_foreign_key_check(?) WHERE fkid = ?)`,
      [table, key.id],
    );
    const indexes = key.columns.map((name) =>
      layout.columns.findIndex((each) => each.name === name),
    );
    keys.push({ key, indexes, values: new Set(stored.map((row) => comparable([...row]))) });
  }
  const firstLine = layout.rows[0]?.line ?? 1;
  for await (const rows of groups) {
    for (const { cells, line, isEmpty } of rows) {
      if (isEmpty || line < firstLine) continue;
      const found = keys.find(({ indexes, values }) =>
        values.has(comparable(indexes.map((i) => cells[i] ?? null))),
      );
      if (found !== undefined) return { line, key: found.key };
    }
  }
  return undefined;
}

/** Returns the same string for cells and for the values that SQLite has stored for them. */
function comparable(values: readonly Value[]): string {
  return JSON.stringify(values.map((value) => (value === null ? null : String(value).trim())));
}

import type { DatabaseConnection } from '../../../client/index.ts';
import type { Value } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { type ViolatedForeignKey, violatedForeignKeys } from '../../loading/missing-references.ts';
import type { Insert } from './inserts.ts';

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
  groups: AsyncIterable<readonly Insert[]>,
): Promise<DanglingRow | undefined> {
  const keys = [];
  for (const key of await violatedForeignKeys(connection, table)) {
    const stored = await connection.query<Iterable<Value>>(
      `SELECT ${key.columns.map(quoteIdentifier).join(',')} FROM ${quoteIdentifier(table)}
       WHERE _rowid_ IN (SELECT rowid FROM pragma_foreign_key_check(?) WHERE fkid = ?)`,
      [table, key.id],
    );
    keys.push({ key, missing: new Set(stored.map((row) => comparable([...row]))) });
  }
  for await (const inserts of groups) {
    for (const { line, shape, parameters } of inserts) {
      const valueIn = (column: string): Value =>
        parameters.values[shape.fields.findIndex(({ name }) => name === column)] ?? null;
      const found = keys.find(({ key, missing }) =>
        missing.has(comparable(key.columns.map(valueIn))),
      );
      if (found !== undefined) return { line, key: found.key };
    }
  }
  return undefined;
}

/** Returns the same string for the values that were sent, and for those that SQLite has stored. */
function comparable(values: readonly Value[]): string {
  return JSON.stringify(values.map((value) => (value === null ? null : String(value))));
}

import type { Value } from '../../../common/base/index.ts';
import type { InternalSql } from '../../engine/index.ts';

/** Inserts a row into an internal migration table, or updates the row that has the same `key` columns. */
export function putRow(
  sql: InternalSql,
  table: string,
  row: Readonly<Record<string, Value>>,
  ...key: string[]
): void {
  const columns = Object.keys(row);
  const set = columns
    .filter((each) => !key.includes(each))
    .map((each) => `${each} = excluded.${each}`);
  const again =
    key.length === 0 ? '' : `on conflict (${key.join(', ')}) do update set ${set.join(', ')}`;
  const values = columns.map(() => '?').join(', ');
  sql.rows(
    `insert into __quorate_schema_${table} (${columns.join(', ')}) values (${values}) ${again}`,
    ...Object.values(row),
  );
}

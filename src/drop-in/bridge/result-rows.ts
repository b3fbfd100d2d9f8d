import { decodedRows } from '../../client/index.ts';
import type { Value } from '../../common/base/index.ts';
import type { QueryResult } from '../protocol.ts';

/** Returns the function with which a driver makes its rows. That may change or keep the array that it gets. */
export type MakerFor<R> = (columns: readonly string[]) => (row: Value[]) => R;

/** Returns all rows of a result. `makerFor` is called only if it has some. */
export function resultRows<R>(
  { columns, rows, encodedRows }: QueryResult,
  bigints: boolean,
  makerFor: MakerFor<R>,
): R[] {
  if (rows.length === 0 && encodedRows === undefined) return [];
  const make = makerFor(columns);
  const made = rows.map(make);
  if (encodedRows === undefined) return made;
  for (const batch of decodedRows(encodedRows, columns, bigints ? 'bigint' : 'auto'))
    for (const row of batch) made.push(make(row));
  return made;
}

import { decodeBatch } from '../../client/index.ts';
import type { Value } from '../../common/base/index.ts';
import type { QueryResult } from '../protocol.ts';

/** Returns the function with which a driver makes its rows. That may change or keep the array that it gets. */
export type MakerFor<R> = (columns: readonly string[]) => (row: Value[]) => R;

/** Returns all rows of a result. `makerFor` is called only if it has some. */
export function resultRows<R>(
  { columns, rows, batches }: QueryResult,
  bigints: boolean,
  makerFor: MakerFor<R>,
): R[] {
  if (rows.length === 0 && !batches?.length) return [];
  const make = makerFor(columns);
  const made = rows.map(make);
  if (batches === undefined) return made;
  const integers = bigints ? 'bigint' : 'auto';
  for (const batch of batches) {
    const decoded = Array.isArray(batch) ? batch : decodeBatch(batch, columns, integers);
    for (const row of decoded) made.push(make(row));
  }
  return made;
}

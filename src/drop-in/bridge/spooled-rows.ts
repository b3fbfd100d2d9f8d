import type { Value } from '../../common/base/index.ts';
import { Bridge, resultOf } from './bridge.ts';

/** Programs drop iterators without finishing them. */
const dropped = new FinalizationRegistry<string>((spool) => Bridge.get().post('dropRows', [spool]));

/**
 * Yields the rows of a result as `make` returns them: the first ones, and then those that wait in the bridge's `spool`.
 * Throws what `convert` returns.
 */
export function spooledRows<R>(
  first: Value[][],
  spool: string | undefined,
  make: (row: Value[]) => R,
  convert: (error: unknown) => unknown,
): Generator<R, undefined> {
  const next = (): Value[][] | undefined => {
    try {
      return spool === undefined
        ? undefined
        : resultOf<'nextRows'>(Bridge.get().exchange('nextRows', [spool]));
    } catch (error) {
      throw convert(error);
    }
  };
  function* all(rows: Value[][] | undefined): Generator<R, undefined> {
    try {
      for (; rows !== undefined; rows = next()) for (const row of rows) yield make(row);
    } finally {
      if (spool !== undefined && rows !== undefined) Bridge.get().post('dropRows', [spool]);
    }
  }
  const rows = all(first);
  if (spool !== undefined) dropped.register(rows, spool);
  return rows;
}

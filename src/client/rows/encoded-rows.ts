import { sharedValue, type Value } from '../../common/base/index.ts';
import { ExtensionRowsReader } from '../../common/wire/index.ts';
import type { Integers, ResultSet } from '../types/index.ts';
import { INTEGER_READERS } from './results.ts';

/* The rows of a large result that stay in the protocol's batches, because another thread will use them. */

const batchesOf = sharedValue('encoded-rows', () => new WeakMap<object, Uint8Array[]>());

export function keepEncodedRows(result: ResultSet, batches: Uint8Array[]): void {
  batchesOf.set(result, batches);
}

/** Returns the batches that follow the `rows` of a result, if its call had the option `keepsEncoded`. */
export function encodedRowsOf(result: object): Uint8Array[] | undefined {
  return batchesOf.get(result);
}

/** Yields the rows of each such batch. */
export function* decodedRows(
  batches: readonly Uint8Array[],
  columns: readonly string[],
  integers: Integers,
): Generator<Value[][]> {
  const reader = new ExtensionRowsReader(INTEGER_READERS[integers]);
  reader.columns = columns;
  for (const batch of batches) yield reader.batch(batch);
}

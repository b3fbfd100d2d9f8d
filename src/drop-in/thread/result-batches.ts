import type { OverflowHandler, RowOverflow } from '../../client/index.ts';
import { copyOfBytes, isBytes, type Value } from '../../common/base/index.ts';
import type { RowBatch } from '../protocol.ts';

/**
 * How much of a result may stay encoded. Small values take many times as much once they are decoded, so the rest is decoded
 * here, where the heap's limit ends only this thread, with an error for the caller. On the caller's, it would end the process.
 */
export const ENCODED_BYTES_MAX = 64 * 2 ** 20;

/** Collects the rows of a query for the caller's thread, which decodes a batch much faster than V8 clones its values. */
export class ResultBatches implements RowOverflow {
  readonly showsRowsEarly = false;
  /** Those of the latest attempt. */
  batches: RowBatch[] = [];

  get hasRows(): boolean {
    return this.batches.length > 0;
  }

  begin(): OverflowHandler {
    const batches: RowBatch[] = [];
    this.batches = batches;
    let encodedBytes = 0;
    const handler: OverflowHandler = (_columns, rows, taken) => {
      if (rows.length > 0) batches.push(rows.map(rowToPost));
      taken();
      return true;
    };
    handler.takesEncoded = (batch) => {
      encodedBytes += batch.length;
      if (encodedBytes > ENCODED_BYTES_MAX) return false;
      // V8 would clone the whole buffer of which the batch is a view.
      batches.push(copyOfBytes(batch));
      return true;
    };
    return handler;
  }
}

/**
 * Copies a row for the caller's thread. V8 clones an array that was built by `push` three times as fast as one from
 * `Object.values` or `map`, which it treats as sparse.
 */
export function rowToPost(row: readonly Value[]): Value[] {
  const copy: Value[] = [];
  // A blob may be a view of a larger buffer, but programs expect `blob.buffer` to be the blob.
  for (const value of row) copy.push(isBytes(value) ? copyOfBytes(value) : value);
  return copy;
}

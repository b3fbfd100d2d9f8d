import type { Value } from '../../common/base/index.ts';
import { ExtensionRowsReader } from '../../common/wire/index.ts';
import type { RowsHandler } from '../links/link.ts';
import { INTEGER_READERS } from '../rows/results.ts';
import type { CallOptions, Integers } from '../types/index.ts';

/** Is offered a batch of rows, and says whether it takes it. If so, it calls `taken` to let the server send another. */
export interface OverflowHandler extends Pick<RowsHandler, 'takesEncoded'> {
  (columns: readonly string[], rows: Value[][], taken: () => void): boolean;
}

/** Takes rows of one query in place of its result, so that a driver can pass them on or keep them outside its memory. */
export interface RowOverflow {
  readonly hasRows: boolean;
  /** Whether the application may see rows before the query has ended. The overflow then checks repeated attempts. */
  readonly showsRowsEarly: boolean;
  /** Called for each attempt, which begins with the first row. */
  begin(): OverflowHandler;
}

export interface CollectOptions extends CallOptions {
  readonly overflow?: RowOverflow | undefined;
}

/** Returns the rows of a batch that `takesEncoded` has taken. */
export function decodeBatch(
  batch: Uint8Array,
  columns: readonly string[],
  integers: Integers,
): Value[][] {
  const reader = new ExtensionRowsReader(INTEGER_READERS[integers]);
  reader.columns = columns;
  return reader.batch(batch);
}

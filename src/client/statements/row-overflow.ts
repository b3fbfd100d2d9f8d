import type { Value } from '../../common/base/index.ts';
import type { CallOptions } from '../types/index.ts';

/** Is offered a batch of rows, and says whether it takes it. If so, it calls `taken` to let the server send another. */
export type OverflowHandler = (
  columns: readonly string[],
  rows: Value[][],
  taken: () => void,
) => boolean;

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

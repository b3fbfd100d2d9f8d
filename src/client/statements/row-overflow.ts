import type { Value } from '../../common/base/index.ts';
import type { CallOptions } from '../types/index.ts';

/** Takes the rows of one query that are too many for its result, so that a driver can keep them outside its memory. */
export interface RowOverflow {
  readonly hasRows: boolean;
  /** Forgets all rows, for a new attempt. Returns a function that is offered each batch, and says whether it takes it. */
  begin(): (rows: readonly Value[][]) => boolean;
}

export interface CollectOptions extends CallOptions {
  readonly overflow?: RowOverflow | undefined;
}

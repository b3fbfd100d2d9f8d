import process from 'node:process';
import type { OverflowHandler, RowOverflow } from '../../client/index.ts';
import { isBytes, QuorateError, type Value } from '../../common/base/index.ts';

const MIB = 2 ** 20;
/** The heap's limit is asked for only once a result is larger than this, since loading `node:v8` takes time. */
const UNCHECKED_BYTES = 16 * MIB;

type Query<T> = (how: { overflow: RowOverflow; signal: AbortSignal }) => Promise<T>;

/**
 * Ends a connection's query whose result grows beyond the limit of the heap. V8 does not count blobs and long strings
 * towards that limit, so an endless query of them would have the whole process killed, with its node.
 */
export class ResultLimit {
  readonly #heapLimit: () => number;
  #bytesMax = UNCHECKED_BYTES;
  /** Queries share it until one is ended, since making one would slow down each short query. */
  #abort = new AbortController();

  /** `heapLimit` returns bytes. */
  constructor(heapLimit = heapLimitOfThread) {
    this.#heapLimit = heapLimit;
  }

  /** Runs one query at a time, and passes its rows on to `target`, if there is one. Throws RESULT_TOO_LARGE. */
  async run<T>(target: RowOverflow | undefined, query: Query<T>): Promise<T> {
    const abort = this.#abort;
    const overflow = new CountedRows(target, (bytes) => {
      if (this.#isExceededBy(bytes)) abort.abort();
    });
    try {
      return await query({ overflow, signal: abort.signal });
    } catch (error) {
      throw abort.signal.aborted ? this.#tooLarge() : error;
    } finally {
      if (abort.signal.aborted) this.#abort = new AbortController();
    }
  }

  #isExceededBy(bytes: number): boolean {
    // Bun has no fixed limit, and reports one that grows with the process.
    if (bytes > this.#bytesMax) this.#bytesMax = this.#heapLimit();
    return bytes > this.#bytesMax;
  }

  #tooLarge(): QuorateError {
    return new QuorateError(
      'RESULT_TOO_LARGE',
      `the result is larger than the ${Math.round(this.#bytesMax / MIB)} MiB to which Node's heap is limited: read it with iterate(), or raise the limit with --max-old-space-size`,
      { outcome: 'rolled-back' },
    );
  }
}

/** Reports the size that the rows of an attempt have reached, after each batch. */
class CountedRows implements RowOverflow {
  readonly showsRowsEarly = false;
  readonly #target: RowOverflow | undefined;
  readonly #report: (bytes: number) => void;

  constructor(target: RowOverflow | undefined, report: (bytes: number) => void) {
    this.#target = target;
    this.#report = report;
  }

  get hasRows(): boolean {
    return this.#target?.hasRows === true;
  }

  begin(): OverflowHandler {
    const next = this.#target?.begin();
    let bytes = 0;
    const handler: OverflowHandler = (columns, rows, taken) => {
      bytes += contentBytes(rows);
      this.#report(bytes);
      return next?.(columns, rows, taken) === true;
    };
    handler.takesEncoded = (batch) => {
      const isTaken = next?.takesEncoded?.(batch) === true;
      if (isTaken) bytes += batch.length;
      return isTaken;
    };
    return handler;
  }
}

/** Counts no more than the rows really take, so that a result which fits into the heap is never refused. */
function contentBytes(rows: readonly Value[][]): number {
  let bytes = 0;
  for (const row of rows)
    for (const value of row) if (typeof value === 'string' || isBytes(value)) bytes += value.length;
  return bytes;
}

function heapLimitOfThread(): number {
  return process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit;
}

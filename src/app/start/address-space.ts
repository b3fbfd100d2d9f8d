import { addressSpaceLeft, collectGarbage } from '../../common/platform/index.ts';
import { reserveMemory } from '../../common/wasm/index.ts';

/**
 * Instances of WebAssembly that every node needs sooner or later: SQLite for writes and for long queries, and the
 * compression of snapshots. With threads, short queries take two more.
 */
const INSTANCES = { inline: 3, threaded: 5 };

/** Throws SQLITE_NOMEM if `ulimit -v` would let a node start, but not work. Only trying shows what an instance takes. */
export function checkAddressSpace(threads: boolean): void {
  if (addressSpaceLeft() === Number.POSITIVE_INFINITY) return;
  try {
    const length = threads ? INSTANCES.threaded : INSTANCES.inline;
    Array.from({ length }, () => reserveMemory(0, 0));
  } finally {
    // Other threads cannot use the reservations until this one has collected them.
    collectGarbage();
  }
}

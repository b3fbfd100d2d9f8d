import { SQLITE } from '../../../common/base/index.ts';
import { type Allocator, type Instance, replaceAllocator } from './allocator.ts';
import { CALLS_LEFT } from './entry-checks.ts';
import type { SqliteExports } from './sqlite-exports.ts';

/** A compilation is checked after this many calls of functions that use the C stack: about every quarter of a millisecond. */
const CALLS_PER_CHECK = 4_000;

/** Says whether a compilation must stop. `checks` counts the calls for this compilation, from 1. */
export type StopsCompiling = (checks: number) => boolean;

interface Compilation {
  readonly stops: StopsCompiling;
  checks: number;
  /** Set once it is stopped. Each function gives SQLite one of its allocators back. */
  restorers: readonly (() => void)[] | undefined;
}

/**
 * Lets a hook stop SQLite while it compiles. The work can triple with each subquery that SQLite inlines, and its progress
 * handler is not called meanwhile. Only a lack of memory ends that work in good order, so all allocations then fail.
 */
export class CompileWatch {
  readonly #instance: Instance;
  readonly #exports: SqliteExports;
  readonly #allocators: readonly (Allocator & { readonly failing: number })[];
  #compilation: Compilation | undefined;

  constructor(instance: Instance, exports: SqliteExports, allocators: readonly Allocator[]) {
    this.#instance = instance;
    this.#exports = exports;
    this.#allocators = allocators.map((each) => {
      return { ...each, failing: instance.tableFunction(each.signature, () => 0) };
    });
  }

  /** Returns the result code of `compile`, which calls SQLite, or 'stopped' if `stops` has made it fail. */
  run(stops: StopsCompiling, compile: () => number): number | 'stopped' {
    const outer = this.#compilation;
    const compilation: Compilation = { stops, checks: 0, restorers: undefined };
    this.#compilation = compilation;
    this.#instance.words[CALLS_LEFT] = CALLS_PER_CHECK;
    const code = compile();
    this.#compilation = outer;
    if (compilation.restorers === undefined) return code;
    for (const restore of compilation.restorers) restore();
    return code === SQLITE.OK ? code : 'stopped';
  }

  /** Called when SQLite has used up its calls. Outside of a compilation, their count then wraps around. */
  check(): void {
    const compilation = this.#compilation;
    if (compilation === undefined || compilation.restorers !== undefined) return;
    this.#instance.words[CALLS_LEFT] = CALLS_PER_CHECK;
    if (!compilation.stops(++compilation.checks)) return;
    compilation.restorers = this.#allocators.map((each) =>
      replaceAllocator(this.#exports, each, each.failing),
    );
  }
}

import type { FaultPoint, Faults } from '../options.ts';
import { type Allocator, type Instance, replaceAllocator } from './allocator.ts';
import type { Pointer, SqliteExports } from './sqlite-exports.ts';

/** SQLite's functions, with those that only the injector calls. */
export interface InjectorExports extends SqliteExports {
  sqlite3_sql(statement: Pointer): Pointer;
}

/**
 * Lets a test end a running statement at any operation, page read or allocation (`EngineOptions.faults`). It follows
 * which statement runs by wrapping sqlite3_step, so an engine without faults pays nothing for it.
 */
export class FaultInjector {
  /** SQLite's functions, with sqlite3_step wrapped. */
  readonly exports: InjectorExports;
  readonly #faults: Faults;
  /** Text of the outermost statement that is inside sqlite3_step. Triggers and virtual tables count as part of it. */
  #running: string | undefined;

  constructor(
    instance: Instance,
    exports: InjectorExports,
    allocators: readonly Allocator[],
    faults: Faults,
  ) {
    this.#faults = faults;
    const step = (statement: Pointer): number => {
      const outer = this.#running;
      this.#running ??= instance.text(exports.sqlite3_sql(statement));
      try {
        return exports.sqlite3_step(statement);
      } finally {
        this.#running = outer;
      }
    };
    this.exports = { ...exports, sqlite3_step: step };
    for (const allocator of allocators) this.#wrap(instance, allocator);
  }

  /** Whether the test wants the running statement to fail now. */
  strikes(point: FaultPoint): boolean {
    return this.#running !== undefined && this.#faults.strikes(point, this.#running);
  }

  #wrap(instance: Instance, allocator: Allocator): void {
    const allocate = this.exports.__indirect_function_table.get(allocator.slot);
    const slot = instance.tableFunction(allocator.signature, (...args) =>
      this.strikes('allocation') ? 0 : allocate(...args),
    );
    instance.link();
    replaceAllocator(this.exports, allocator, slot);
  }
}

import { assert, SQLITE } from '../../../common/base/index.ts';
import type { FaultPoint, Faults } from '../options.ts';
import type { Pointer, SqliteExports } from './sqlite-exports.ts';

/** SQLITE_CONFIG_MALLOC and SQLITE_CONFIG_GETMALLOC, which set and get a struct `sqlite3_mem_methods`. */
const CONFIG_MALLOC = 4;
const CONFIG_GETMALLOC = 5;
const MEM_METHODS_BYTES = 32;
/** Positions of xMalloc and xRealloc in that struct, with their signatures. */
const ALLOCATORS = [
  [0, 'ii'],
  [2, 'iii'],
] as const;

/** SQLite's functions, with those that only the injector calls. */
export interface InjectorExports extends SqliteExports {
  malloc(bytes: number): Pointer;
  sqlite3__wasm_config_i(option: number, value: number): number;
  sqlite3_sql(statement: Pointer): Pointer;
}

/** What the injector needs of an instance of SQLite. */
interface Instance {
  readonly words: Int32Array;
  text(at: Pointer): string;
  tableFunction(signature: string, call: (...args: number[]) => number): number;
  link(): void;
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

  /** Must be created before sqlite3_initialize, after which the allocator cannot be replaced. */
  constructor(instance: Instance, exports: InjectorExports, faults: Faults) {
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
    this.#wrapAllocator(instance);
  }

  /** Whether the test wants the running statement to fail now. */
  strikes(point: FaultPoint): boolean {
    return this.#running !== undefined && this.#faults.strikes(point, this.#running);
  }

  #wrapAllocator(instance: Instance): void {
    const { exports } = this;
    const methods = exports.malloc(MEM_METHODS_BYTES);
    exports.sqlite3__wasm_config_i(CONFIG_GETMALLOC, methods);
    for (const [position, signature] of ALLOCATORS) {
      const at = (methods >> 2) + position;
      const allocate = exports.__indirect_function_table.get(instance.words[at]);
      instance.words[at] = instance.tableFunction(signature, (...args) =>
        this.strikes('allocation') ? 0 : allocate(...args),
      );
    }
    instance.link();
    const code = exports.sqlite3__wasm_config_i(CONFIG_MALLOC, methods);
    assert(code === SQLITE.OK, () => `SQLITE_CONFIG_MALLOC: ${code}`);
  }
}

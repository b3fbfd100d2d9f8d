import type { Pointer, SqliteExports } from './sqlite-exports.ts';

/** SQLITE_CONFIG_GETMALLOC, which fills a struct `sqlite3_mem_methods`. */
const CONFIG_GETMALLOC = 5;
const MEM_METHODS_BYTES = 32;
/** Positions of xMalloc and xRealloc in that struct, with their signatures. */
const ALLOCATORS = [
  [0, 'ii'],
  [2, 'iii'],
] as const;

/** An instance of SQLite, as far as its memory and its table of functions are concerned. */
export interface Instance {
  readonly words: Int32Array;
  text(at: Pointer): string;
  tableFunction(signature: string, call: (...args: number[]) => number): number;
  link(): void;
}

/** A function through which SQLite gets memory, and its place in the table of functions. */
export interface Allocator {
  readonly signature: string;
  readonly slot: number;
}

/** Finds xMalloc and xRealloc. Call this before sqlite3_initialize. */
export function findAllocators(instance: Instance, exports: SqliteExports): readonly Allocator[] {
  const methods = exports.malloc(MEM_METHODS_BYTES);
  exports.sqlite3__wasm_config_i(CONFIG_GETMALLOC, methods);
  return ALLOCATORS.map(([position, signature]) => {
    return { signature, slot: instance.words[(methods >> 2) + position] };
  });
}

/** Makes SQLite call the function in `slot` in place of an allocator. Returns a function that undoes this. */
export function replaceAllocator(
  { __indirect_function_table: table }: SqliteExports,
  allocator: Allocator,
  slot: number,
): () => void {
  const before = table.get(allocator.slot);
  table.set(allocator.slot, table.get(slot));
  return () => table.set(allocator.slot, before);
}

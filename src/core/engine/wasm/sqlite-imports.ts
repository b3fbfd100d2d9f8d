import { QuorateError } from '../../../common/base/index.ts';
import type { TimeZone } from '../../../common/time-zones/index.ts';
import { reserveMemory, wasm } from '../../../common/wasm/index.ts';
import type { EngineOptions } from '../options.ts';
import { CHECK_IMPORT, withEntryChecks } from './entry-checks.ts';

const ENOSYS = 52;
/** Maximum memory size that sqlite3.wasm declares, in WASM pages. The module refuses a larger memory. */
const MEMORY_PAGES_MAX = 32768;
const MEMORY_PAGES_INITIAL = 32;
/** How sqlite3.wasm declares that its memory has at least 128 pages. The last two bytes are that number. */
const DECLARED_MEMORY = Uint8Array.of(...wasm.name('memory'), 2, 1, 0x80, 1);
const GROWTH_BYTES_MAX = 96 * 1024 * 1024;

type Imports = Record<string, Record<string, unknown>>;
type ImportedFunctions = readonly { readonly module: string; readonly name: string }[];

/**
 * Compiles sqlite3.wasm with its entry checks, and so that an instance starts with 2 MiB of memory instead of 8. V8 counts
 * unused memory too, and runs a full garbage collection for each 64 MiB. The module can be posted to other threads.
 */
export function compileSqlite(bytes: Uint8Array): WebAssembly.Module {
  const original = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const at = original.indexOf(DECLARED_MEMORY);
  if (at < 0)
    throw new QuorateError(
      'SQLITE_VERSION',
      'sqlite3.wasm is not the expected build of SQLite: reinstall the quorate package',
    );
  const changed = withEntryChecks(original);
  changed.set([0x80 | MEMORY_PAGES_INITIAL, 0], at + DECLARED_MEMORY.length - 2);
  return new WebAssembly.Module(changed);
}

/** Cache of each module's imported functions, because `WebAssembly.Module.imports` builds a new list on every call. */
const functionsOf = new WeakMap<WebAssembly.Module, ImportedFunctions>();

function importedFunctions(module: WebAssembly.Module): ImportedFunctions {
  const known = functionsOf.get(module);
  if (known !== undefined) return known;
  const functions = WebAssembly.Module.imports(module).filter(({ kind }) => kind === 'function');
  functionsOf.set(module, functions);
  return functions;
}

/**
 * Returns what sqlite3.wasm needs from its environment: memory and time. Every call for files, directories or
 * environment variables is answered with "not supported", so that SQL cannot reach the real file system. `heap.grown` is
 * called when the memory has a new buffer. `timeZone` returns the running statement's zone, if it has its own. For
 * `check`, see `entry-checks.ts`.
 */
export function sqliteImports(
  module: WebAssembly.Module,
  options: EngineOptions,
  heap: { mayGrowTo(bytes: number): boolean; grown(): void },
  timeZone: () => TimeZone | undefined,
  check: (stackPointer: number) => void,
): { readonly imports: Imports; readonly memory: WebAssembly.Memory } {
  const memory = reserveMemory(MEMORY_PAGES_INITIAL, MEMORY_PAGES_MAX);
  const env: Record<string, unknown> = { memory };
  const wasi: Record<string, unknown> = {};
  for (const { module: from, name } of importedFunctions(module)) {
    if (from === 'env') env[name] = () => -ENOSYS;
    else wasi[name] = () => ENOSYS;
  }
  const wallMs = (): number => Math.floor(options.clock.wallMs());
  env.emscripten_date_now = wallMs;
  env.emscripten_get_now = wallMs;
  env.emscripten_get_heap_max = () => MEMORY_PAGES_MAX * wasm.PAGE_BYTES;
  env.emscripten_resize_heap = (bytes: number) => {
    if (!heap.mayGrowTo(bytes >>> 0) || !grow(memory, bytes >>> 0)) return 0;
    heap.grown();
    return 1;
  };
  env._tzset_js = () => undefined;
  env._localtime_js = (seconds: bigint, at: number) => {
    options.onTimeUsed?.();
    writeLocalTime(new Int32Array(memory.buffer, at, 10), Number(seconds) * 1000, timeZone());
  };
  wasi.clock_time_get = (_clock: number, _precision: bigint, at: number) => {
    new DataView(memory.buffer).setBigInt64(at, BigInt(wallMs()) * 1_000_000n, true);
    return 0;
  };
  wasi.environ_sizes_get = (count: number, bytes: number) => {
    const view = new DataView(memory.buffer);
    view.setInt32(count, 0, true);
    view.setInt32(bytes, 0, true);
    return 0;
  };
  wasi.environ_get = () => 0;
  wasi[CHECK_IMPORT.name] = check;
  return { imports: { env, wasi_snapshot_preview1: wasi }, memory };
}

function grow(memory: WebAssembly.Memory, wanted: number): boolean {
  const limit = MEMORY_PAGES_MAX * wasm.PAGE_BYTES;
  const before = memory.buffer.byteLength;
  if (wanted > limit) return false;
  const target = Math.min(limit, Math.max(wanted, before + Math.min(before / 5, GROWTH_BYTES_MAX)));
  try {
    memory.grow(Math.ceil((target - before) / wasm.PAGE_BYTES));
    return true;
  } catch {
    return false;
  }
}

/** Writes a struct tm, for the modifier 'localtime'. */
function writeLocalTime(out: Int32Array, atMs: number, zone: TimeZone = zoneOfProcess): void {
  const offset = zone(atMs);
  const date = new Date(atMs + offset * 1000);
  out[0] = date.getUTCSeconds();
  out[1] = date.getUTCMinutes();
  out[2] = date.getUTCHours();
  out[3] = date.getUTCDate();
  out[4] = date.getUTCMonth();
  out[5] = date.getUTCFullYear() - 1900;
  out[6] = date.getUTCDay();
  out[7] = Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear())) / 86_400_000);
  out[8] = 0;
  out[9] = offset;
}

function zoneOfProcess(atMs: number): number {
  return -60 * new Date(atMs).getTimezoneOffset();
}

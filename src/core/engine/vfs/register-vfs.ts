import { assert, fillRandom, SQLITE } from '../../../common/base/index.ts';
import type { EngineOptions } from '../options.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import type { SqliteLibrary } from '../wasm/sqlite-library.ts';
import { FILE_BYTES } from './open-files.ts';

export const VFS_NAME = 'quorate';
const PATH_BYTES = 512;
/** Julian day of 1970-01-01 in milliseconds. */
const JULIAN_EPOCH_MS = 210_866_760_000_000;

/** What a VFS does with the names of files. An error of `remove` or `exists` leaves the instance unusable. */
export interface VfsDirectory {
  /** Initializes the sqlite3_file struct at address `at`, and returns a result code. */
  open(name: Pointer, at: Pointer, flags: number): number;
  remove(name: Pointer): void;
  exists(name: Pointer): boolean;
}

/** Registers the default VFS, from which SQLite also seeds random(). SQLite's own VFS uses only the time in seconds. */
export function registerVfs(
  library: SqliteLibrary,
  { clock, random, onTimeUsed }: EngineOptions,
  directory: VfsDirectory,
): void {
  // The functions of the sqlite3_vfs struct in their order, from xOpen to xCurrentTimeInt64.
  const functions = [
    library.guardedFunction('iiiiii', (_vfs, name, at, flags, flagsOut) => {
      const { words } = library;
      words[at >> 2] = 0;
      if (flagsOut !== 0) words[flagsOut >> 2] = flags;
      return directory.open(name, at, flags);
    }),
    library.tableFunction('iiii', (_vfs, name) => {
      directory.remove(name);
      return SQLITE.OK;
    }),
    library.tableFunction('iiiii', (_vfs, name, _flags, out) => {
      library.words[out >> 2] = directory.exists(name) ? 1 : 0;
      return SQLITE.OK;
    }),
    library.guardedFunction('iiiii', (_vfs, name, count, out) => {
      const { bytes } = library;
      const end = bytes.indexOf(0, name) + 1;
      if (end - name > count) return SQLITE.CANTOPEN;
      bytes.copyWithin(out, name, end);
      return SQLITE.OK;
    }),
    0,
    0,
    0,
    0,
    library.guardedFunction('iiii', (_vfs, count, at) => {
      fillRandom(random, library.bytes.subarray(at, at + count));
      return count;
    }),
    library.tableFunction('iii', (_vfs, microseconds) => microseconds),
    // xCurrentTime, which SQLite never calls if there is xCurrentTimeInt64.
    0,
    0,
    library.guardedFunction('iii', (_vfs, out) => {
      const { pretendedTimeMs } = library;
      if (pretendedTimeMs === undefined) onTimeUsed?.();
      const milliseconds = Math.floor(pretendedTimeMs ?? clock.wallMs()) + JULIAN_EPOCH_MS;
      library.buffer.writeBigInt64LE(BigInt(milliseconds), out);
      return SQLITE.OK;
    }),
  ];
  const name = library.constantText(VFS_NAME);
  const vfs = library.allocateStruct([2, FILE_BYTES, PATH_BYTES, 0, name, 0, ...functions]);
  const code = library.exports.sqlite3_vfs_register(vfs, 1);
  assert(code === SQLITE.OK, () => `sqlite3_vfs_register: ${code}`);
}

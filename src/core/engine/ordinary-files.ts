import { SQLITE } from '../../common/base/index.ts';
import { TextFunctions } from './functions/text-functions.ts';
import type { EngineOptions } from './options.ts';
import { Vectors } from './vectors/vectors.ts';
import { registerVfs } from './vfs/register-vfs.ts';
import { type ByteFile, TemporaryFiles } from './vfs/temporary-files.ts';
import { SqliteLibrary, sqliteError } from './wasm/sqlite-library.ts';

/** SQLITE_OPEN_READWRITE | CREATE. */
const OPEN_FLAGS = 2 | 4;
/** The sqlite3_db_config options that permit double-quoted strings, which other builds accept in a schema. */
const QUOTED_STRINGS = [1013, 1014];
/** The smallest that SQLite uses. It discards a hot journal that is shorter than a sector, without rolling it back. */
const SECTOR_BYTES = 512;

/** Files that nobody else uses. They are neither locked nor synced. */
export interface PrivateFiles {
  /** Creates the file if it is missing. */
  open(name: string): ByteFile;
  remove(name: string): void;
  exists(name: string): boolean;
}

/**
 * Runs a script on an ordinary SQLite file, which may have any page size, a write-ahead log or a hot journal. Uses a
 * SQLite instance of its own. Throws SQLite's errors, and those of `files`.
 */
export function runOnFile(
  options: EngineOptions & { readonly module: WebAssembly.Module },
  files: PrivateFiles,
  name: string,
  script: string,
): void {
  const library = new SqliteLibrary(options.module, options);
  const { exports } = library;
  const opened = new TemporaryFiles(library, options.temporaryFile, SECTOR_BYTES);
  registerVfs(library, options, {
    open: (file, at) => opened.open(at, file === 0 ? undefined : files.open(library.text(file))),
    remove: (file) => files.remove(library.text(file)),
    exists: (file) => files.exists(library.text(file)),
  });
  // VACUUM creates each table and index again, which fails if a function of theirs is missing.
  const { functions } = new Vectors(library, new Map());
  const { keys } = new TextFunctions(library, () => false);
  library.link();
  const opening = exports.sqlite3_open_v2(library.constantText(name), library.out, OPEN_FLAGS, 0);
  const db = library.words[library.out >> 2];
  const check = (code: number): void => {
    if (library.failure !== undefined) throw library.takeFailure();
    if (code !== SQLITE.OK) throw sqliteError(code, library.text(exports.sqlite3_errmsg(db)));
  };
  try {
    check(opening);
    for (const option of QUOTED_STRINGS) library.configure(db, option, 1);
    for (const each of [...functions, ...keys]) library.addFunction(db, each);
    // In this mode a write-ahead log needs no shared memory (sqlite.org/wal.html#noshm).
    const sql = library.constantText(`PRAGMA locking_mode = EXCLUSIVE; ${script}`);
    check(library.execute(db, sql));
  } finally {
    if (library.crash === undefined) exports.sqlite3_close_v2(db);
    else opened.closeAll();
  }
}

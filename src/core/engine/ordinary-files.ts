import { LIMITS, SQLITE, type Value } from '../../common/base/index.ts';
import { hasAutoincrement } from './connections/autoincrement.ts';
import { FileStatement } from './file-statement.ts';
import { soundexFunction } from './functions/linear-functions.ts';
import { TextFunctions } from './functions/text-functions.ts';
import type { EngineOptions } from './options.ts';
import { Vectors } from './vectors/vectors.ts';
import { registerVfs } from './vfs/register-vfs.ts';
import { type ByteFile, TemporaryFiles } from './vfs/temporary-files.ts';
import { LIMIT_LENGTH, type Pointer } from './wasm/sqlite-exports.ts';
import { SqliteLibrary, sqliteError } from './wasm/sqlite-library.ts';

/** SQLITE_OPEN_READWRITE | CREATE. */
const OPEN_FLAGS = 2 | 4;
/** The sqlite3_db_config options that permit double-quoted strings, which other builds accept in a schema. */
const QUOTED_STRINGS = [1013, 1014];
/** The smallest that SQLite uses. It discards a hot journal that is shorter than a sector, without rolling it back. */
const SECTOR_BYTES = 512;
const ENABLE_TRIGGER = 1003;
const PROGRESS_OPERATIONS = 100_000;

/** Files that nobody else uses. They are neither locked nor synced. */
export interface PrivateFiles {
  /** Creates the file if it is missing. */
  open(name: string): ByteFile;
  remove(name: string): void;
  exists(name: string): boolean;
}

type FileOptions = EngineOptions & { readonly module: WebAssembly.Module };

/**
 * A connection to an ordinary SQLite file, which may have any page size, a write-ahead log or a hot journal. It has a
 * SQLite instance of its own, and none of a node's restrictions. Methods throw SQLite's errors, and those of `files`.
 */
export class OrdinaryFile {
  readonly #library: SqliteLibrary;
  readonly #opened: TemporaryFiles;
  readonly #db: Pointer;
  readonly #statements = new Map<string, FileStatement>();

  constructor(options: FileOptions, files: PrivateFiles, name: string) {
    const library = new SqliteLibrary(options.module, options);
    const { exports } = library;
    const opened = new TemporaryFiles(library, options.temporaryFile, SECTOR_BYTES);
    this.#library = library;
    this.#opened = opened;
    registerVfs(library, options, {
      open: (file, at) => opened.open(at, file === 0 ? undefined : files.open(library.text(file))),
      remove: (file) => files.remove(library.text(file)),
      exists: (file) => files.exists(library.text(file)),
    });
    // A table or index can be neither written nor created again if a function of its definition is missing.
    const functions = [
      ...new Vectors(library, new Map()).functions,
      ...new TextFunctions(library, () => false).keys,
      soundexFunction(library),
    ];
    library.link();
    const opening = exports.sqlite3_open_v2(library.constantText(name), library.out, OPEN_FLAGS, 0);
    this.#db = library.words[library.out >> 2];
    try {
      this.#check(opening);
      for (const option of QUOTED_STRINGS) library.configure(this.#db, option, 1);
      for (const each of functions) library.addFunction(this.#db, each);
      // In this mode a write-ahead log needs no shared memory (sqlite.org/wal.html#noshm).
      this.execute('PRAGMA locking_mode = EXCLUSIVE');
    } catch (error) {
      this.close();
      throw error;
    }
  }

  readonly #check = (code: number): void => {
    const library = this.#library;
    if (library.failure !== undefined) throw library.takeFailure();
    if (code !== SQLITE.OK)
      throw sqliteError(code, library.text(library.exports.sqlite3_errmsg(this.#db)));
  };

  execute(script: string): void {
    this.#check(this.#library.execute(this.#db, this.#library.constantText(script)));
  }

  /** Returns a statement that stays valid until the file is closed. */
  prepare(sql: string): FileStatement {
    const known = this.#statements.get(sql);
    if (known !== undefined) return known;
    const library = this.#library;
    this.#check(library.prepare(this.#db, sql));
    const statement = new FileStatement(library, library.words[library.out >> 2], this.#check);
    this.#statements.set(sql, statement);
    return statement;
  }

  rows(sql: string, ...values: Value[]): Value[][] {
    return this.prepare(sql).run(values);
  }

  /** Like `rows`, with each value as a string. */
  texts(sql: string, ...values: Value[]): string[][] {
    return this.rows(sql, ...values).map((row) => row.map(String));
  }

  hasAutoincrement(table: string): boolean {
    return hasAutoincrement({ library: this.#library, db: this.#db }, table);
  }

  /** Keeps the stored triggers from running. Temporary triggers still run. */
  disableTriggers(): void {
    this.#library.configure(this.#db, ENABLE_TRIGGER, 0);
  }

  /** Refuses values and rows that a node could not read, with SQLITE_TOOBIG. */
  limitValues(): void {
    this.#library.exports.sqlite3_limit(this.#db, LIMIT_LENGTH, LIMITS.valueBytes);
  }

  /** Calls `report` now and then while a statement runs. */
  onProgress(report: () => void): void {
    const call = this.#library.guardedFunction('ii', () => {
      report();
      return SQLITE.OK;
    });
    this.#library.link();
    this.#library.exports.sqlite3_progress_handler(this.#db, PROGRESS_OPERATIONS, call, 0);
  }

  close(): void {
    if (this.#library.crash !== undefined) {
      this.#opened.closeAll();
      return;
    }
    for (const statement of this.#statements.values()) statement.finalize();
    this.#library.exports.sqlite3_close_v2(this.#db);
  }
}

/** Runs a script on an `OrdinaryFile`. */
export function runOnFile(
  options: FileOptions,
  files: PrivateFiles,
  name: string,
  script: string,
): void {
  const file = new OrdinaryFile(options, files, name);
  try {
    file.execute(script);
  } finally {
    file.close();
  }
}

/** SQLite's primary result codes by name (sqlite.org/rescode.html), in the order of their numbers. */
export const RESULT_CODES = {
  OK: 0,
  ERROR: 1,
  INTERNAL: 2,
  PERM: 3,
  ABORT: 4,
  BUSY: 5,
  LOCKED: 6,
  NOMEM: 7,
  READONLY: 8,
  INTERRUPT: 9,
  IOERR: 10,
  CORRUPT: 11,
  NOTFOUND: 12,
  FULL: 13,
  CANTOPEN: 14,
  PROTOCOL: 15,
  EMPTY: 16,
  SCHEMA: 17,
  TOOBIG: 18,
  CONSTRAINT: 19,
  MISMATCH: 20,
  MISUSE: 21,
  NOLFS: 22,
  AUTH: 23,
  FORMAT: 24,
  RANGE: 25,
  NOTADB: 26,
} as const;

const FURTHER_CODES = {
  ROW: 100,
  DONE: 101,
  IOERR_READ: 266,
  IOERR_SHORT_READ: 522,
  IOERR_WRITE: 778,
  IOERR_NOMEM: 3082,
  BUSY_SNAPSHOT: 517,
  CORRUPT_VTAB: 267,
  CONSTRAINT_FOREIGNKEY: 787,
  CONSTRAINT_DATATYPE: 3091,
} as const;

/** The primary result codes, and those of the others that Quorate's code refers to. */
export const SQLITE: typeof RESULT_CODES & typeof FURTHER_CODES = {
  ...RESULT_CODES,
  ...FURTHER_CODES,
};

/** SQLite's storage classes, with the numbers of sqlite3_column_type. */
export const COLUMN_TYPE = { integer: 1, float: 2, text: 3, blob: 4, null: 5 } as const;

const BASE = [...Object.keys(RESULT_CODES), 'NOTICE', 'WARNING'];

/** Name suffixes of the extended codes of each base code. The nth word, from 1, has the code (n << 8) | base code. */
const EXTENDED: Readonly<Record<string, string>> = {
  ERROR: 'MISSING_COLLSEQ RETRY SNAPSHOT RESERVESIZE KEY UNABLE',
  IOERR:
    'READ SHORT_READ WRITE FSYNC DIR_FSYNC TRUNCATE FSTAT UNLOCK RDLOCK DELETE BLOCKED NOMEM ' +
    'ACCESS CHECKRESERVEDLOCK LOCK CLOSE DIR_CLOSE SHMOPEN SHMSIZE SHMLOCK SHMMAP SEEK ' +
    'DELETE_NOENT MMAP GETTEMPPATH CONVPATH VNODE AUTH BEGIN_ATOMIC COMMIT_ATOMIC ROLLBACK_ATOMIC ' +
    'DATA CORRUPTFS IN_PAGE',
  LOCKED: 'SHAREDCACHE VTAB',
  BUSY: 'RECOVERY SNAPSHOT TIMEOUT',
  CANTOPEN: 'NOTEMPDIR ISDIR FULLPATH CONVPATH DIRTYWAL SYMLINK',
  CORRUPT: 'VTAB SEQUENCE INDEX',
  READONLY: 'RECOVERY CANTLOCK ROLLBACK DBMOVED CANTINIT DIRECTORY',
  ABORT: ' ROLLBACK',
  CONSTRAINT:
    'CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED ' +
    'DATATYPE',
  AUTH: 'USER',
};

/** dqlite's own codes, in SQLite's range of I/O errors (client-protocol.md §10). */
export const DQLITE = { NOT_LEADER: 10250, LEADERSHIP_LOST: 10506 } as const;
const DQLITE_NAMES: ReadonlyMap<number, string> = new Map([
  [DQLITE.NOT_LEADER, 'SQLITE_IOERR_NOT_LEADER'],
  [DQLITE.LEADERSHIP_LOST, 'SQLITE_IOERR_LEADERSHIP_LOST'],
]);

/** Returns the name of the base code within an extended code, such as SQLITE_IOERR for SQLITE_IOERR_READ. */
export function baseName(code: number): string {
  return `SQLITE_${BASE[code & 255] ?? 'ERROR'}`;
}

/** Returns the name of an extended code, such as SQLITE_IOERR_READ, or the base code's name if it has none. */
export function extendedName(code: number): string {
  const detail = EXTENDED[BASE[code & 255] ?? 'ERROR']?.split(' ')[(code >>> 8) - 1];
  return DQLITE_NAMES.get(code) ?? (detail ? `${baseName(code)}_${detail}` : baseName(code));
}

import type { Clock, Random, TemporaryFile } from '../../common/base/index.ts';

/** Version that a statement reads: 'published' = stored by a majority, 'head' = the newest, replicated or not (M4). */
export type PinPolicy = 'published' | 'head';

export interface EngineOptions {
  /** For CURRENT_TIMESTAMP and similar functions. */
  readonly clock: Pick<Clock, 'wallMs'>;
  /** For random(), randomblob() and row ids. */
  readonly random: Random;
  /** Creates files for data that `TemporaryFiles` does not keep in memory. Default: all data stays in memory. */
  readonly temporaryFile?: (() => TemporaryFile) | undefined;
  /**
   * Total memory, in bytes, at which SQLite's caches of databases, sorts and temporary tables stop growing. Default: no
   * total limit, only one per cache, which is 16 MiB for a temporary table.
   */
  readonly cacheBytes?: number | undefined;
}

export interface ConnectionOptions {
  /** Refuses all statements that write to the main database when they are compiled (SQLITE_READONLY). Default false. */
  readonly readOnly?: boolean;
  /**
   * True if the connection runs statements of several sessions (M11). A statement that would leave state in the
   * connection (temporary objects, pragmas, ATTACH) then fails at compile time with QuorateError SESSION_STATE, before
   * it has any effect. Default false.
   */
  readonly shared?: boolean;
  /**
   * The only SQL functions that statements may use, in lower case. Others are refused when a statement is compiled
   * (SQLITE_AUTH). Default all.
   */
  readonly functions?: ReadonlySet<string>;
  /** SQLite's page cache, in pages; default 2000. */
  readonly cachePages?: number;
  readonly hooks?: ConnectionHooks;
}

/**
 * All hooks are optional. They run inside calls of SQLite, so they must not call the connection or the engine, and must
 * not throw.
 */
export interface ConnectionHooks {
  /**
   * Last point at which a commit can be refused (FCNTL_SYNC). Rollbacks of many pages also pass here. Returns 0, or the
   * code with which the statement fails, unchanged: one of SQLite's I/O errors (for example 10250, IOERR_NOT_LEADER).
   */
  beforeCommit?(): number;
  /** Called once the write set is in the newest version (COMMIT_PHASETWO). `changed` = whether any page changed. */
  committed?(changed: boolean): void;
  /**
   * Called about every 1,000 operations of the virtual machine. True interrupts the statement (SQLITE_INTERRUPT). While
   * `mayNest` is true, the hook may use other connections of the engine.
   */
  progress?(mayNest: boolean): boolean;
  /** Called before a page is copied from the version that is being read. True ends the statement (SQLITE_INTERRUPT). */
  pageRead?(): boolean;
  /** Called after a schema change was compiled. Return a message to refuse the statement. */
  definition?(sql: string): string | undefined;
  /** Called for a pragma before all other rules; undefined = the usual rules apply. The name is in lower case. */
  pragma?(name: string, argument: string | undefined): PragmaAnswer | undefined;
  /**
   * Implements the SQL function quorate_changes(after, tables), which exists only with this hook. Returns the tables
   * that changed between log index `after` and the version that the statement reads, or undefined for NULL. `version`
   * is the change number of that version.
   */
  changes?(version: number, after: number, tables: string): string | undefined;
}

/** One row, by the names of its columns; an object without columns means no row. */
export type PragmaAnswer = Readonly<Record<string, string | number>>;

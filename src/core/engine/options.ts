import type { Clock, Limits, Random, TemporaryFile } from '../../common/base/index.ts';
import type { PragmaResult } from '../../common/sql/index.ts';
import type { TimeZone } from '../../common/time-zones/index.ts';

export type { PragmaResult };

/** Database version to read: 'published' = the newest that Raft has committed, 'head' = even if unreplicated (M4). */
export type PinPolicy = 'published' | 'head';

export interface EngineOptions {
  /** Source of the time for CURRENT_TIMESTAMP and SQLite's date functions. */
  readonly clock: Pick<Clock, 'wallMs'>;
  /** The zone of statements whose context has none. Default: that of `Date`. */
  readonly timeZone?: TimeZone | undefined;
  /** Called whenever SQL uses the current time or a time zone. */
  readonly onTimeUsed?: (() => void) | undefined;
  /** Source of randomness for SQLite's random(), randomblob() and randomly chosen row ids. */
  readonly random: Random;
  /** Creates a file for SQLite's journals and temporary data when they outgrow memory. Default: keep all in memory. */
  readonly temporaryFile?: (() => TemporaryFile) | undefined;
  /** Measures the disk of those files. If given, they may exceed `limits.temporaryBytes` while it has plenty of space. */
  readonly freeDiskBytes?: (() => number) | undefined;
  /**
   * Total memory, in bytes, at which SQLite's caches of databases, sorts and temporary tables stop growing. Default: no
   * total limit, only one per cache, which is 16 MiB for a temporary table.
   */
  readonly cacheBytes?: number | undefined;
  readonly limits?: Partial<
    Pick<Limits, 'engineBytes' | 'statementMemoryBytes' | 'temporaryBytes'>
  >;
  /** For tests only: makes statements fail halfway. */
  readonly faults?: Faults | undefined;
}

/** Where a statement can be ended: at an operation of SQLite's virtual machine, a page read, an allocation or its commit. */
export type FaultPoint = 'step' | 'page' | 'allocation' | 'commit';

export interface Faults {
  /**
   * Asked at each point of the running statement `sql`. True makes an allocation fail. At a step or a page read it
   * uses up the statement's budget, if it has one (`ConnectionHooks.exhaust`). An exception stands for a defect, and is
   * the only way to end a commit, which has changed the page store by then.
   */
  strikes(point: FaultPoint, sql: string): boolean;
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
   * Says which SQL functions statements may use, by their names in lower case. Others are refused when a statement is
   * compiled. Default all.
   */
  readonly functions?: Pick<ReadonlySet<string>, 'has'>;
  /**
   * Refuses pragmas (SQLITE_AUTH), also behind table-valued functions and virtual tables, unless they describe the schema.
   * For connections with lowered limits, whose errors an integrity check would report as damage (M22). Default false.
   */
  readonly refusesPragmas?: boolean;
  /** Exempts the one pragma that FTS5 needs from `refusesPragmas`. Default false. */
  readonly allowsFullText?: boolean;
  /** Leaves the probes of `insert-probe.ts` alone, so that bytecode does not depend on how names are spelled. */
  readonly ignoresProbes?: boolean;
  /** Counts the connection's temporary tables against the size limit of its database. Default false. */
  readonly countsTemporaryTables?: boolean;
  /** SQLite's page cache, in pages; default 2000. */
  readonly cachePages?: number;
  readonly hooks?: ConnectionHooks;
}

/** What a transaction does to a database, in pages. */
export interface SizeChange {
  /** Growth of the database; negative if it shrinks. */
  readonly added: number;
  /** Pages that new content takes from the free list; negative if that list grows. */
  readonly reused: number;
  readonly written: number;
}

/**
 * All hooks are optional. They run inside calls of SQLite, so they must not call the connection or the engine, and must
 * not throw.
 */
export interface ConnectionHooks {
  /** Number of SQLite's operations between two calls of `progress`, in place of the usual one. */
  readonly progressOperations?: number | undefined;
  /**
   * Called at the last point at which a commit can be refused (FCNTL_SYNC), and also during large rollbacks. Return 0
   * to proceed, or a SQLite I/O error code with which the statement then fails (for example 10250, IOERR_NOT_LEADER).
   */
  beforeCommit?(): number;
  /** Called while a database grows, and before a commit. Return a message to roll back with SQLITE_FULL. */
  sizeRefused?(change: SizeChange): string | undefined;
  /** Called after a local commit, before replication (COMMIT_PHASETWO). `changed` = whether any page changed. */
  committed?(changed: boolean): void;
  /**
   * Called about every 1,000 operations of SQLite's virtual machine. Return true to interrupt the statement
   * (SQLITE_INTERRUPT). If the argument `mayNest` is true, the hook may run SQL on other connections.
   */
  progress?(mayNest: boolean): boolean;
  /**
   * Called about four times a millisecond while SQLite compiles a statement; `checks` counts these calls. Return true to
   * interrupt it. Default: `progress` is called.
   */
  readonly compiling?: ((checks: number) => boolean) | undefined;
  /** Called before SQLite reads a page from the VFS. Return true to interrupt the statement (SQLITE_INTERRUPT). */
  pageRead?(): boolean;
  /**
   * Called for an injected fault. Treats the running statement as if it had just exceeded its budget, and returns true
   * to interrupt it. Returns false if the statement has no budget.
   */
  exhaust?(): boolean;
  /** Called after a schema change was compiled. Return a message to refuse the statement. */
  definition?(sql: string): string | undefined;
  /** Lets the owner answer a pragma (named in lower case) in place of SQLite; undefined = handle it as usual. */
  pragma?(name: string, argument: string | undefined): PragmaResult | undefined;
  /**
   * Implements the SQL function quorate_changes(after, tables), which exists only with this hook. Returns the tables
   * that changed between log index `after` and the snapshot that the statement reads, or undefined for NULL. `version`
   * identifies that snapshot by a counter that grows with each commit.
   */
  changes?(version: number, after: number, tables: string): string | undefined;
}

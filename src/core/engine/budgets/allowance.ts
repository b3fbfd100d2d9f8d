import { limitNamed, PAGE_SIZE_BYTES, QuorateError, SQLITE } from '../../../common/base/index.ts';
import type { Share } from './connection-shares.ts';

/** Enough for VACUUM's copy of the database, or for both files of a sort of all rows beside a savepoint's old pages. */
const TEMPORARY_COPIES = 4;
/** The disk is measured again when a connection's files have grown by this much. */
const MEASURE_BYTES = 1024 * 1024;
const WHEN_SHARED = 'Run fewer large statements at a time, or raise the limit';

/** Thrown inside a write to a temporary file. It fails only the statement, as a full disk does. */
export class TemporaryLimitError extends QuorateError {}

export type Resource = 'files' | 'memory';

/** Bounds the temporary files of one connection and the memory of its statements, so that other connections go on (E12). */
export class Allowance {
  readonly #files: Share;
  /** Holds the memory of a query from its first pause to its end. */
  readonly #memory: Share;
  readonly #cacheBytes: number;
  readonly #database: { readonly pages: number };
  readonly #freeDiskBytes: (() => number) | undefined;
  /** The size up to which the last measurement of the disk lets the files grow beyond their limit. */
  #sparedBytes = 0;
  /** What the size of the database added to the limit when a file last grew. */
  #extraFileBytes = 0;
  /** Memory in use that belongs neither to the running statement nor to another holder of the shared limit. */
  #baseBytes = 0;
  /** What the statement had allocated when it paused; undefined = it is not paused. */
  #pausedBytes: number | undefined;
  /** Set if the running statement was refused memory. SQLite itself reports only "out of memory". */
  memoryError: QuorateError | undefined;
  /** What the running statement was refused because other connections hold it. */
  lacks: Resource | undefined;

  /**
   * `cacheBytes` is what SQLite's caches may take in addition, since any statement can fill them. For `freeDiskBytes`,
   * see `EngineOptions`.
   */
  constructor(
    files: Share,
    memory: Share,
    cacheBytes: number,
    database: { readonly pages: number },
    freeDiskBytes?: () => number,
  ) {
    this.#freeDiskBytes = freeDiskBytes;
    this.#files = files;
    this.#memory = memory;
    this.#cacheBytes = cacheBytes;
    this.#database = database;
  }

  /** Here and below, `usedBytes` is the memory that all connections use now. */
  beginStatement(usedBytes: number): void {
    this.#baseBytes = usedBytes - this.#heldByOthers();
    this.memoryError = undefined;
    this.lacks = undefined;
    this.#sparedBytes = 0;
  }

  holds(resource: Resource): boolean {
    return (resource === 'files' ? this.#files : this.#memory).held > 0;
  }

  #heldByOthers(): number {
    return this.#memory.limit.charged - this.#memory.held;
  }

  /** Whether the running statement may make the heap grow to this size. */
  admitsHeap(bytes: number): boolean {
    const needed = bytes - this.#baseBytes - this.#heldByOthers() - this.#cacheBytes;
    if (needed <= this.#memory.allowed()) return true;
    this.memoryError = this.#outOfMemory(needed);
    return false;
  }

  /**
   * Counts the memory of a query that waits for its client. Throws SQLITE_NOMEM if it may not keep that much.
   * `cachedBytes` is the connection's page cache. `compiledBytes` is the statement with its parameters, which were
   * allocated before it began.
   */
  pause(usedBytes: number, cachedBytes: number, compiledBytes: number): void {
    this.#pausedBytes = usedBytes - this.#heldByOthers() - this.#baseBytes;
    const needed = Math.max(this.#pausedBytes - cachedBytes, compiledBytes);
    if (needed > Math.max(this.#memory.held, this.#memory.allowed()))
      throw this.#outOfMemory(needed);
    this.#memory.hold(needed);
  }

  resume(usedBytes: number): void {
    if (this.#pausedBytes !== undefined) this.beginStatement(usedBytes - this.#pausedBytes);
    this.#pausedBytes = undefined;
  }

  endStatement(): void {
    this.#pausedBytes = undefined;
    if (this.#memory.held > 0) this.#memory.hold(0);
  }

  #outOfMemory(needed: number): QuorateError {
    const { bytes } = this.#memory.limit;
    if (needed <= bytes) this.lacks = 'memory';
    const limit = `${bytes} bytes (${limitNamed('statementMemoryBytes')})`;
    const reason =
      needed > bytes
        ? `the statement needs more than ${limit}. Let it work on fewer large values at a time`
        : `unfinished queries and temporary schemas have left this statement only ${this.#memory.allowed()} of ${limit}. ${WHEN_SHARED}`;
    return new QuorateError('SQLITE_NOMEM', `out of memory: ${reason}`, {
      rawCode: SQLITE.NOMEM,
      extendedCode: 'SQLITE_NOMEM',
    });
  }

  /** Throws TemporaryLimitError unless the connection's temporary files may grow by this much. */
  admitFileGrowth(growth: number): void {
    const needed = this.#files.held + growth;
    const extra = TEMPORARY_COPIES * this.#database.pages * PAGE_SIZE_BYTES;
    this.#extraFileBytes = extra;
    const allowed = this.#files.allowed(extra);
    if (needed <= allowed || this.#diskCanSpare(needed)) return;
    const { bytes } = this.#files.limit;
    if (needed <= bytes + extra || this.#freeDiskBytes !== undefined) this.lacks = 'files';
    const limit = `${bytes} bytes (${limitNamed('temporaryBytes')}) plus ${TEMPORARY_COPIES} times the size of the database`;
    const reason =
      needed > bytes + extra
        ? `${limit}. Check that each join has its condition, or sort fewer rows`
        : `the ${allowed} bytes that other connections have left of ${limit}. ${WHEN_SHARED}`;
    const disk = this.#freeDiskBytes === undefined ? '' : 'the disk can spare, and more than ';
    throw new TemporaryLimitError(
      'SQLITE_FULL',
      `the sorts and temporary tables of this connection need more than ${disk}${reason}`,
      { rawCode: SQLITE.FULL, extendedCode: 'SQLITE_FULL' },
    );
  }

  /**
   * Whether as much stays free as all connections hold, and this one's part once more. So one connection gets a third of
   * the free space, and the largest is the first to be refused.
   */
  #diskCanSpare(needed: number): boolean {
    if (needed <= this.#sparedBytes) return true;
    const { bytes, charged } = this.#files.limit;
    if ((this.#freeDiskBytes?.() ?? 0) < Math.max(bytes, charged + needed)) return false;
    this.#sparedBytes = needed + MEASURE_BYTES;
    return true;
  }

  /** Records that a temporary file has grown, or shrunk if `bytes` is negative. */
  countFileGrowth(bytes: number): void {
    if (bytes !== 0) this.#files.hold(this.#files.held + bytes, this.#extraFileBytes);
  }
}

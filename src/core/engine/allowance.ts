import {
  type Limits,
  limitNamed,
  PAGE_SIZE_BYTES,
  QuorateError,
  SQLITE,
} from '../../common/base/index.ts';

export type AllowanceLimits = Pick<Limits, 'temporaryBytes' | 'statementMemoryBytes'>;

/** Enough for VACUUM's copy of the database, or for both files of a sort of all rows beside a savepoint's old pages. */
const TEMPORARY_COPIES = 4;

/** Thrown inside a write to a temporary file. It fails only the statement, as a full disk does. */
export class TemporaryLimitError extends QuorateError {}

/** Bounds the temporary files of one connection and the memory of its statements, so that other connections go on (E12). */
export class Allowance {
  readonly #limits: AllowanceLimits;
  readonly #cacheBytes: number;
  readonly #database: { readonly pages: number };
  #fileBytes = 0;
  #usedBefore = 0;
  /** Set if the running statement was refused memory. SQLite itself reports only "out of memory". */
  memoryError: QuorateError | undefined;

  /** `cacheBytes` is what SQLite's caches may take in addition, since any statement can fill them. */
  constructor(limits: AllowanceLimits, cacheBytes: number, database: { readonly pages: number }) {
    this.#limits = limits;
    this.#cacheBytes = cacheBytes;
    this.#database = database;
  }

  /** `usedBytes` is the memory that all connections use now, which does not count against the statement. */
  beginStatement(usedBytes: number): void {
    this.#usedBefore = usedBytes;
    this.memoryError = undefined;
  }

  /** Whether the running statement may make the heap grow to this size. */
  admitsHeap(bytes: number): boolean {
    const { statementMemoryBytes } = this.#limits;
    if (bytes <= this.#usedBefore + this.#cacheBytes + statementMemoryBytes) return true;
    this.memoryError = new QuorateError(
      'SQLITE_NOMEM',
      `out of memory: the statement needs more than ${statementMemoryBytes} bytes (${limitNamed('statementMemoryBytes')}). ` +
        'Let it work on fewer large values at a time',
      { rawCode: SQLITE.NOMEM, extendedCode: 'SQLITE_NOMEM' },
    );
    return false;
  }

  /** Throws TemporaryLimitError unless the connection's temporary files may grow by this much. */
  admitFileGrowth(bytes: number): void {
    const { temporaryBytes } = this.#limits;
    const forDatabase = TEMPORARY_COPIES * this.#database.pages * PAGE_SIZE_BYTES;
    if (this.#fileBytes + bytes <= temporaryBytes + forDatabase) return;
    throw new TemporaryLimitError(
      'SQLITE_FULL',
      `the sorts and temporary tables of this connection need more than ${temporaryBytes} bytes (${limitNamed('temporaryBytes')}) ` +
        `plus ${TEMPORARY_COPIES} times the size of the database. Check that each join has its condition, or sort fewer rows`,
      { rawCode: SQLITE.FULL, extendedCode: 'SQLITE_FULL' },
    );
  }

  /** Records that a temporary file has grown, or shrunk if `bytes` is negative. */
  countFileGrowth(bytes: number): void {
    this.#fileBytes += bytes;
  }
}

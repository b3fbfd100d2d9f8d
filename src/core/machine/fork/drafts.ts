import {
  DamagedPage,
  LIMITS,
  must,
  PAGE_SIZE_BYTES,
  QuorateError,
  THRESHOLDS,
} from '../../../common/base/index.ts';
import {
  type DraftAnswer,
  GONE,
  type Step,
  type StepResult,
} from '../../../common/drafts/index.ts';
import { freshCounters, isConflict, STORED_NAMES } from '../../engine/index.ts';
import { errorOf } from '../statement/failure.ts';
import { NeedsLock, replayStep, runStep } from '../statement/steps.ts';
import {
  type ForkConnection,
  ForkConnectionPool,
  type ForksOptions,
  PUBLISHED,
} from './connection-pool.ts';

/** The most pages that a draft may change. A fast path has less, since its thread must not pause to roll them back. */
const FAST_BYTES_MAX = LIMITS.concurrentBytes;
const BYTES_MAX = 8 * LIMITS.concurrentBytes;
/** The share of `engineBytes` that all drafts of one thread may take together. */
const MEMORY_SHARE = 0.75;

/**
 * The drafts of one thread, on a SQLite instance of their own. On a fast path a draft is `GONE` after anything
 * unusual, and the caller goes on with a reader. Only a reader reports errors and asks for the write lock (M22).
 */
export class Drafts {
  readonly pool: ForkConnectionPool;
  readonly isFastPath: boolean;
  /** Size of the private pages of all open drafts, without those that are only in SQLite's caches. */
  pageBytes = 0;
  #isClosed = false;

  constructor(options: ForksOptions, isFastPath: boolean) {
    const transactionBytes = isFastPath ? FAST_BYTES_MAX : BYTES_MAX;
    this.pool = new ForkConnectionPool({ ...options, transactionBytes });
    this.isFastPath = isFastPath;
  }

  get isLowOnMemory(): boolean {
    const { usedBytes, options } = this.pool;
    return usedBytes + this.pageBytes > options.engineBytes * MEMORY_SHARE;
  }

  /** Whether a further draft must go to another thread, or else take the write lock. */
  get isFull(): boolean {
    const { busy, isDamaged } = this.pool;
    if (this.#isClosed || isDamaged) return true;
    return THRESHOLDS.drafts.isReachedBy(busy) || (busy > 0 && this.isLowOnMemory);
  }

  /** Returns a draft, which begins on the newest committed version when it runs its first steps. */
  open(database: string, declaration: string): Draft {
    return new Draft(this, database, declaration);
  }

  close(): void {
    this.#isClosed = true;
    this.pool.close();
  }
}

/**
 * The statements of a concurrent transaction, run on private pages that are never committed. So nothing has to be
 * undone when a step cannot run here: the pages are dropped, and the transaction's script builds them again elsewhere.
 */
export class Draft {
  readonly #drafts: Drafts;
  readonly #database: string;
  readonly #declaration: string;
  #pooled: ForkConnection | undefined;
  #pageBytes = 0;
  #isOver = false;
  /** Log index of the version on which the draft has begun. */
  index = 0;

  constructor(drafts: Drafts, database: string, declaration: string) {
    this.#drafts = drafts;
    this.#database = database;
    this.#declaration = declaration;
  }

  get isOpen(): boolean {
    return !this.#isOver;
  }

  /** Runs steps, up to the first new one that fails. The draft has ended unless they `ran`. Throws only on a reader. */
  run(steps: readonly Step[]): DraftAnswer {
    const { pool, isFastPath } = this.#drafts;
    const known = this.#pooled;
    if (this.#isOver || (known !== undefined && !(pool.isUsable(known) && known.pin?.usable))) {
      this.end();
      return GONE;
    }
    try {
      const { connection } = known ?? this.#begin();
      const answer = pool.options.run.within(connection, () => this.#runSteps(steps));
      this.#measure();
      return answer;
    } catch (error) {
      if (!(error instanceof QuorateError)) pool.abandon(error);
      this.end();
      if (isFastPath && (error instanceof QuorateError || error instanceof DamagedPage))
        return GONE;
      if (error instanceof NeedsLock) return { kind: 'needs-lock', reason: error.reason };
      if (!(error instanceof QuorateError) || error.code !== 'TX_TOO_LARGE') throw error;
      return { kind: 'needs-lock', reason: 'size' };
    }
  }

  #begin(): ForkConnection {
    const { pool, isFastPath } = this.#drafts;
    const declaration = this.#declaration;
    const source = pool.options.directory().find(this.#database);
    if (source === undefined || source.published.pages === 0) throw new NeedsLock('schema');
    const expected = isFastPath ? STORED_NAMES : pool.naming(source, declaration);
    const pooled = pool.take(this.#database, source, PUBLISHED, expected);
    this.#pooled = pooled;
    const pin = source.pinPublished();
    pooled.pin = pin;
    this.index = pin.version.index;
    pooled.store.begin(pin.version, pin);
    pool.loadSchema(pooled);
    const refused = pool.schemaRefusal(pooled, declaration, true);
    if (refused !== undefined) throw errorOf(refused);
    const naming = pool.naming(source, declaration);
    // Loading the names of an older release takes milliseconds (M24).
    if (isFastPath && naming !== STORED_NAMES) throw new NeedsLock('schema');
    const { connection } = pooled;
    connection.names.use(naming);
    connection.counters = freshCounters();
    connection.execute('BEGIN');
    return pooled;
  }

  #runSteps(steps: readonly Step[]): DraftAnswer {
    const { connection } = must(this.#pooled);
    const { isFastPath } = this.#drafts;
    const rowids: bigint[] = [];
    const results: StepResult[] = [];
    let bytes = 0;
    for (const step of steps) {
      if (step.shown !== undefined) {
        rowids.push(replayStep(connection, step, step.shown));
        continue;
      }
      const result = runStep(connection, step, !isFastPath);
      results.push(result);
      bytes += result.rows.reduce((sum, { length }) => sum + length, result.random.length);
      if (bytes > LIMITS.concurrentBytes) throw new NeedsLock('size');
      if (result.failure === undefined) continue;
      // A limit of a fast path can cause any error but a violated constraint.
      const error = errorOf(result.failure);
      if (isFastPath && !isConflict(error)) throw error;
      break;
    }
    return { kind: 'ran', rowids, results };
  }

  /** Throws if this draft has outgrown SQLite's cache while the thread has no memory left for drafts. */
  #measure(): void {
    const bytes = must(this.#pooled).store.memory.ownPages * PAGE_SIZE_BYTES;
    const added = bytes - this.#pageBytes;
    this.#pageBytes = bytes;
    this.#drafts.pageBytes += added;
    if (added > 0 && this.#drafts.isLowOnMemory) throw new NeedsLock('size');
  }

  /** Drops the private pages. Further calls have no effect. */
  end(): void {
    const pooled = this.#pooled;
    this.#isOver = true;
    this.#pooled = undefined;
    if (pooled === undefined) return;
    const { pool } = this.#drafts;
    this.#drafts.pageBytes -= this.#pageBytes;
    // A rollback would read the pages of a version that is gone.
    if (pooled.pin?.usable === false && pool.isUsable(pooled)) pooled.connection.close();
    pool.release(pooled);
    pooled.store.dropPages();
  }
}

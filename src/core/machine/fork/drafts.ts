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
  shownOf,
} from '../../../common/drafts/index.ts';
import { classify } from '../../../common/sql/index.ts';
import {
  type Connection,
  freshCounters,
  isConflict,
  type Naming,
  STORED_NAMES,
} from '../../engine/index.ts';
import { errorOf } from '../statement/failure.ts';
import { NeedsLock, replayStep, runStep } from '../statement/steps.ts';
import { ClockCheck, DraftClock, type ShownStep } from './clock-check.ts';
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
/** Up to this size, the steps that a draft keeps count no more than the pages in SQLite's cache do. */
const FREE_STEP_BYTES = 64 * 1024;

/**
 * The drafts of one thread, on a SQLite instance of their own. On a fast path a draft is `GONE` after anything
 * unusual, and the caller goes on with a reader. Only a reader reports errors, and asks for the write lock for any
 * reason but `clock`, so that a fast path's limits never show (M22).
 */
export class Drafts {
  readonly pool: ForkConnectionPool;
  readonly isFastPath: boolean;
  readonly clock: DraftClock;
  /** Size of the private pages and kept steps of all open drafts, without the pages that are only in SQLite's caches. */
  pageBytes = 0;
  /** Number of drafts that have a second connection, for their `ClockCheck`. */
  secondConnections = 0;
  /** The open drafts that are between two requests, the one that has waited longest first. */
  readonly idle = new Set<Draft>();
  #isClosed = false;

  constructor(options: ForksOptions, isFastPath: boolean) {
    const transactionBytes = isFastPath ? FAST_BYTES_MAX : BYTES_MAX;
    this.clock = new DraftClock(options.clock);
    this.pool = new ForkConnectionPool({ ...options, clock: this.clock, transactionBytes });
    this.isFastPath = isFastPath;
  }

  /** Number of open drafts. */
  get size(): number {
    return Math.max(0, this.pool.busy - this.secondConnections);
  }

  get isLowOnMemory(): boolean {
    const { usedBytes, options } = this.pool;
    return usedBytes + this.pageBytes > options.engineBytes * MEMORY_SHARE;
  }

  /** Whether a further draft must go to another thread, or else take the write lock. */
  get isFull(): boolean {
    if (this.#isClosed || this.pool.isDamaged) return true;
    const { size } = this;
    return THRESHOLDS.drafts.isReachedBy(size) || (size > 0 && this.isLowOnMemory);
  }

  /**
   * Takes memory from idle drafts while it is short. They lose their caches first, which costs them little. Then they
   * lose their pages, and are built again with their next statements.
   */
  makeRoom(): void {
    for (const draft of this.idle) {
      if (!this.isLowOnMemory) return;
      draft.dropCaches();
    }
    for (const draft of this.idle) {
      if (!this.isLowOnMemory) return;
      draft.end();
    }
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
  #naming: Naming = STORED_NAMES;
  #clockCheck: ClockCheck | undefined;
  /** The connection of that check. It reads the version that `#pooled` has pinned. */
  #second: ForkConnection | undefined;
  #pageBytes = 0;
  #hasCaches = false;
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
    const { pool, isFastPath, idle } = this.#drafts;
    idle.delete(this);
    const known = this.#pooled;
    if (this.#isOver || (known !== undefined && !(pool.isUsable(known) && known.pin?.usable))) {
      this.end();
      return GONE;
    }
    try {
      const { connection } = known ?? this.#begin();
      const answer = pool.options.run.within(connection, () => this.#runSteps(steps));
      this.#measure();
      this.#hasCaches = true;
      idle.add(this);
      return answer;
    } catch (thrown) {
      const error = thrown instanceof QuorateError ? thrown : pool.confine(thrown);
      this.end();
      if (error instanceof NeedsLock && error.reason === 'clock')
        return { kind: 'needs-lock', reason: 'clock' };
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
    // An older release must see the names that it knows (M24), and loading them takes milliseconds.
    if (isFastPath && naming !== STORED_NAMES) throw new NeedsLock('schema');
    this.#naming = naming;
    begin(pooled.connection, naming);
    return pooled;
  }

  #secondConnection(): Connection {
    if (this.#second !== undefined) return this.#second.connection;
    const { pool } = this.#drafts;
    const { source, pin } = must(this.#pooled);
    const second = pool.take(this.#database, source, PUBLISHED, this.#naming);
    this.#second = second;
    this.#drafts.secondConnections++;
    second.store.begin(must(pin).version, must(pin));
    pool.loadSchema(second);
    begin(second.connection, this.#naming);
    return second.connection;
  }

  #runSteps(steps: readonly Step[]): DraftAnswer {
    const { connection } = must(this.#pooled);
    const { isFastPath, clock } = this.#drafts;
    const rowids: bigint[] = [];
    const results: StepResult[] = [];
    let bytes = 0;
    for (const step of steps) {
      const { shown, checksClock = 'none' } = step;
      if (checksClock !== 'none')
        this.#clockCheck ??= new ClockCheck(clock, checksClock, () => this.#secondConnection());
      if (shown !== undefined) {
        const { result, readMs } = clock.during(() => replayStep(connection, step, shown));
        rowids.push(result);
        this.#clockCheck?.add({ ...step, shown }, readMs);
        continue;
      }
      const { result, readMs } = clock.during(() => runStep(connection, step, !isFastPath));
      this.#clockCheck?.add(withResult(step, result), readMs);
      results.push(result);
      bytes += result.rows.reduce((sum, { length }) => sum + length, result.random.length);
      if (bytes > LIMITS.concurrentBytes) throw new NeedsLock('size');
      const mayCountByTime = readMs !== undefined && classify(step.sql).kind !== 'insert';
      if (result.rows.length > 0 || mayCountByTime) this.#clockCheck?.verify();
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
    const pages =
      must(this.#pooled).store.memory.ownPages + (this.#second?.store.memory.ownPages ?? 0);
    const stepBytes = Math.max(0, (this.#clockCheck?.bytes ?? 0) - FREE_STEP_BYTES);
    const bytes = pages * PAGE_SIZE_BYTES + stepBytes;
    const added = bytes - this.#pageBytes;
    this.#pageBytes = bytes;
    this.#drafts.pageBytes += added;
    if (added > 0 && this.#drafts.isLowOnMemory) throw new NeedsLock('size');
  }

  /** Frees the pages in SQLite's caches that the draft has only read. */
  dropCaches(): void {
    if (!this.#hasCaches || this.#pooled?.pin?.usable !== true) return;
    this.#hasCaches = false;
    const { pool } = this.#drafts;
    for (const each of [this.#pooled, this.#second]) {
      if (each !== undefined && pool.isUsable(each))
        pool.tidy(each.connection, 'PRAGMA shrink_memory');
    }
  }

  /** Drops the private pages. Further calls have no effect. */
  end(): void {
    const pooled = this.#pooled;
    this.#isOver = true;
    this.#drafts.idle.delete(this);
    this.#pooled = undefined;
    if (pooled === undefined) return;
    const { pool } = this.#drafts;
    this.#drafts.pageBytes -= this.#pageBytes;
    const isVersionGone = pooled.pin?.usable === false;
    // The second connection ends first, while the version is still pinned.
    for (const each of this.#second === undefined ? [pooled] : [this.#second, pooled]) {
      // A rollback would read the pages of a version that is gone.
      if (isVersionGone && pool.isUsable(each)) each.connection.close();
      pool.release(each);
      each.store.dropPages();
    }
    if (this.#second !== undefined) this.#drafts.secondConnections--;
    this.#second = undefined;
    this.#clockCheck = undefined;
  }
}

function begin(connection: Connection, naming: Naming): void {
  connection.names.use(naming);
  connection.counters = freshCounters();
  connection.execute('BEGIN');
}

function withResult(step: Step, { result, rows, failure, random }: StepResult): ShownStep {
  return { ...step, random, shown: shownOf(result, rows, failure) };
}

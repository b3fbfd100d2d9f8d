import {
  type BatchStatement,
  type DatabaseHandle,
  isTransient,
  type ResultSet,
} from '../client/index.ts';
import { QuorateError, randomId } from '../common/base/index.ts';
import {
  type ClaimedJob,
  type ClaimRequest,
  claimResult,
  claimStatements,
  completeStatement,
  type Failure,
  failStatements,
  handBackStatements,
  LEASE_PREFIX,
} from './claims.ts';
import type { Tables } from './tables.ts';

const IN_FLIGHT_MAX = 4;
/** The most outcomes in one write. */
const OUTCOMES_MAX = 500;
/** Interval at which a lease looks for jobs that it holds without knowing, as after a restore. */
const HAND_BACK_MS = 3_000;
const RETRY_MS = 50;
/** Pause after an error that will not pass by itself. */
const ERROR_PAUSE_MS = 5_000;

/** The end of an attempt, which is still to be stored. */
export interface Ending {
  readonly job: ClaimedJob;
  /** Undefined if the job is completed. */
  readonly failure: Failure | undefined;
  stored(wasHeld: boolean): void;
}

/** What a lease needs of its worker. */
export interface LeaseOwner {
  readonly database: DatabaseHandle;
  readonly tables: Tables;
  readonly queue: string;
  /** Ends all writes, when a closing worker has waited long enough for them. */
  readonly signal: AbortSignal;
  /** Called after each write, with the jobs that it has claimed. `isEmpty` says that no more were due. */
  answered(jobs: readonly ClaimedJob[], isEmpty: boolean, claim: number): void;
  lost(reason: QuorateError): void;
  failed(error: unknown): void;
}

/**
 * A worker's hold on its jobs, from its first claim until it is idle again. All of them depend on one lock, so a worker sends
 * one heartbeat however many jobs it has. Each write stores the outcomes so far, and claims further jobs.
 */
export class Lease {
  readonly #owner: LeaseOwner;
  readonly #name: string;
  readonly #holder: string;
  readonly #held = new Set<ClaimedJob>();
  readonly #endings: Ending[] = [];
  /** The number of jobs that each unanswered write has asked for, by its claim. */
  readonly #inFlight = new Map<number, number>();
  readonly #over = Promise.withResolvers<void>();
  /** Resolves when the lock has been released; undefined until it is taken. */
  #released: Promise<void> | undefined;
  #handBackAt: number;
  #pausedUntil = 0;
  /** Only this class changes these two. */
  lastClaim = 0;
  isLost = false;

  constructor(owner: LeaseOwner) {
    const { random, clock, who = '' } = owner.database.context;
    const id = randomId(random).toString(36);
    this.#owner = owner;
    this.#name = `${LEASE_PREFIX}${id} ${owner.queue}`;
    this.#holder = `${id} ${who}`;
    this.#handBackAt = clock.now() + HAND_BACK_MS;
  }

  /** The number of jobs that unanswered claims may bring. */
  get requested(): number {
    return this.#inFlight.values().reduce((sum, count) => sum + count, 0);
  }

  get hasJobs(): boolean {
    return this.#held.size > 0;
  }

  /** Whether it holds no job, and has nothing to write. */
  get isIdle(): boolean {
    const mustHandBack = this.#handBackAt === 0 && !this.isLost;
    return !this.hasJobs && this.#inFlight.size === 0 && !mustHandBack;
  }

  end(ending: Ending): void {
    this.#endings.push(ending);
  }

  /** Hands a job back with the next write. That of a lost lease is left to `Recovery`. */
  drop(job: ClaimedJob): void {
    this.#held.delete(job);
    this.#handBackAt = 0;
  }

  /** Sends what there is to store, and asks for `count` jobs. Returns false if it has sent nothing. */
  send(count: number): boolean {
    const now = this.#owner.database.context.clock.now();
    const hasLock = this.#released !== undefined;
    if (now < this.#pausedUntil || this.#inFlight.size >= (hasLock ? IN_FLIGHT_MAX : 1))
      return false;
    const handsBack = now >= this.#handBackAt && !this.isLost;
    if (count === 0 && this.#endings.length === 0 && !handsBack) return false;
    const handBack = handsBack
      ? handBackStatements(this.#name, this.lastClaim, this.#inFlight.keys(), this.#held)
      : [];
    if (handsBack) this.#handBackAt = now + HAND_BACK_MS;
    const claim = ++this.lastClaim;
    const holder = hasLock ? undefined : this.#holder;
    const request = { queue: this.#owner.queue, lease: this.#name, claim, count, holder };
    this.#inFlight.set(claim, count);
    void this.#write(handBack, this.#endings.splice(0, OUTCOMES_MAX), request);
    return true;
  }

  async #write(
    handBack: BatchStatement[],
    endings: Ending[],
    request: ClaimRequest,
  ): Promise<void> {
    const { database, tables, signal } = this.#owner;
    const completed = endings.filter(({ failure }) => failure === undefined).map(({ job }) => job);
    const completions = [...Map.groupBy(completed, ({ claim }) => claim).values()];
    const statements = [
      ...completions.map(completeStatement),
      ...endings.flatMap(({ job, failure }) => (failure ? failStatements(job, failure) : [])),
      ...handBack,
      ...(request.count > 0 ? claimStatements(request) : []),
    ];
    let results: ResultSet[];
    try {
      results = await tables.use(() => database.batch(statements, 'write', { signal }));
    } catch (error) {
      const mayHaveClaimed = error instanceof QuorateError && error.outcome === 'unknown';
      // A claim is never repeated: whatever it may have taken is handed back (ENDS).
      if (mayHaveClaimed || handBack.length > 0) this.#handBackAt = 0;
      return this.#retryLater(error, endings, request);
    } finally {
      this.#inFlight.delete(request.claim);
    }
    const wereHeld = completions.every((jobs, at) => results[at].rowsAffected === jobs.length);
    for (const { job, failure, stored } of endings) {
      this.#held.delete(job);
      stored(wereHeld && failure === undefined);
    }
    const jobs = request.count > 0 ? this.#accept(request, results) : [];
    this.#owner.answered(jobs, jobs.length < request.count && !this.isLost, request.claim);
  }

  /** Storing an outcome twice does no harm. */
  #retryLater(error: unknown, endings: readonly Ending[], { claim }: ClaimRequest): void {
    const pauseMs = isTransient(error) ? RETRY_MS : ERROR_PAUSE_MS;
    this.#pausedUntil = this.#owner.database.context.clock.now() + pauseMs;
    this.#endings.unshift(...endings);
    if (!isTransient(error)) this.#owner.failed(error);
    this.#owner.answered([], false, claim);
  }

  #accept(request: ClaimRequest, results: readonly ResultSet[]): readonly ClaimedJob[] {
    const { jobs, token } = claimResult(request, results);
    if (token !== undefined) this.#released ??= this.#keep(token);
    else if (this.#released !== undefined) this.#lose();
    if (this.isLost) return [];
    for (const job of jobs) this.#held.add(job);
    return jobs;
  }

  async #keep(token: number): Promise<void> {
    const held = this.#owner.database.locks.keep(this.#name, token, ({ signal }) => {
      signal.addEventListener('abort', () => this.#lose());
      return this.#over.promise;
    });
    // The loss of the lock has been dealt with, or has come after the last job.
    await held.catch(() => undefined);
  }

  #lose(): void {
    this.isLost = true;
    const text = 'the worker has lost its jobs, because it did not renew its lease in time';
    this.#owner.lost(new QuorateError('LOCK_LOST', text));
  }

  /** Releases the lock. Any job that it still has is then freed by `Recovery`. */
  async release(): Promise<void> {
    for (const { stored } of this.#endings) stored(false);
    this.#over.resolve();
    await this.#released;
  }
}

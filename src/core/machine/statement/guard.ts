import { assert, type Clock } from '../../../common/base/index.ts';
import type { Connection, ConnectionHooks, Statement } from '../../engine/index.ts';
import type { RequestFailure, SessionMessage, ToMachine, ToReader } from '../messages.ts';
import {
  HANDED_OVER,
  INTERRUPTED,
  madeRoom,
  NOT_LEADER,
  RAW_CODE,
  statementTooLong,
  TIMED_OUT,
  TRANSACTION_TOO_LONG,
} from './failure.ts';
import { type Job, resultOf, type StopReason } from './job.ts';
import { guess } from './placement.ts';
import { rowsNotExpected } from './run.ts';
import type { SqlSession } from './session.ts';

/**
 * How long a statement runs before others get their first turn, in ms. A suspended statement continues only after the
 * others have ended. That must not happen to the usual short statement, even on a busy computer. This is also the
 * duration of the first attempt of a statement for which another one is suspended; each further attempt may take twice
 * as long.
 */
const FIRST_TURN_MS = 200;
/**
 * How long a statement runs between two turns of others, in ms: as long as they took, within these limits. Nothing new
 * begins in a longer turn. Each short statement waits for up to the lower limit, which is still long compared with the
 * cost of looking who waits.
 */
const TURN_MS = 2;
const TURN_MS_MAX = 200;
/** Maximum number of suspended statements. Each waits in its progress hook, and uses some stack. */
const SUSPENDED_MAX = 8;

/**
 * Limits for all requests that share a SQLite transaction: calls of the progress hook, one for each thousand
 * operations, and pages.
 */
const SHARED_PROGRESS_MAX = 10;
const SHARED_PAGES_MAX = 256;

export interface GuardOptions {
  readonly clock: Clock;
  /** Handles messages that have arrived. */
  readonly drain: () => void;
  /** Maximum time in ms for which one call may hold the thread; 0 = no limit, the default. */
  readonly statementMs?: number | undefined;
  /**
   * Messages that came during an earlier statement and wait for their turn. A message that ends a request may be among
   * them, after the request itself.
   */
  readonly deferred: readonly SessionMessage[];
  /** Serves requests that need none of the databases of `underWay`. */
  readonly serveOthers: () => void;
  /** Time limit in ms for statements without a limit of their own. */
  readonly unlimitedMs: number;
  /** True if such a statement may continue while no other one is suspended for it. */
  readonly mayOutlast: boolean;
}

/**
 * Everything that happens while SQLite runs (M8). Messages are handled every thousand operations, and the running
 * statement is interrupted if a message or a time limit demands it. Nothing here calls SQLite, with one exception: a
 * long statement is suspended from time to time, and others run inside its hook.
 */
export class SqlGuard<S extends SqlSession = SqlSession> {
  readonly #clock: Clock;
  readonly #statementMs: number;
  readonly #options: GuardOptions;
  /** Suspended statements, the innermost last. */
  readonly #suspended: Job[] = [];
  /** Requests that were stopped because another statement was suspended for them. They begin again in order. */
  readonly #preempted: Job<S>[] = [];
  /** Time when SQLite was called for the running request. */
  #started = 0;
  /** Time of the hook's first call for the running statement; 0 = not yet. */
  #since = 0;
  /** Time when others get a turn. */
  #turnAt = 0;
  /** Time when the turn of others ends, for which a statement is suspended. */
  #turnEnd = 0;
  /** Own running time of the running statement, in ms, until it last continued, and the time when that was. */
  #ranMs = 0;
  #wentOn = 0;
  /** Own running time in ms of statements that cannot be preempted. */
  #steadyMs = 0;
  /** True if the epoch has ended while statements were running. */
  #epochEnded = false;
  /** The request for which SQLite has been called. */
  running: Job | undefined;
  /**
   * What the requests that share a transaction now (`GroupCommit`) have used, because all of them wait for its end.
   * SQLite interrupts the statement that exceeds the limits.
   */
  #shared: { progress: number; pages: number } | undefined;
  /** Code with which commits are refused now; 0 = they are accepted. */
  refusal = 0;
  /** Time at which every statement must have ended, because leadership is handed over (S1). */
  graceEnd = Number.POSITIVE_INFINITY;
  /** True if a commit since the last `takeChanged` has changed pages. */
  #changed = false;
  readonly hooks: ConnectionHooks = {
    beforeCommit: () => this.refusal,
    committed: (changed) => {
      if (changed) this.#changed = true;
    },
    progress: (mayNest) => {
      const shared = this.#shared;
      const stops = this.#progress(mayNest && shared === undefined);
      return (shared !== undefined && ++shared.progress > SHARED_PROGRESS_MAX) || stops;
    },
    pageRead: this.#readsPage.bind(this),
    // The pragma takes effect at COMMIT (writer/sealer.ts).
    pragma: (name) => (name === 'delete_database' ? {} : undefined),
  };

  constructor(options: GuardOptions) {
    this.#clock = options.clock;
    this.#statementMs = options.statementMs ?? 0;
    this.#options = options;
  }

  /** Whether the request has held the thread for so long that others must get a turn before its next statement. */
  mustPause(request: Job): boolean {
    const { busySince } = request;
    if (busySince === undefined) return false;
    if (this.#clock.now() - busySince < this.#statementMs / 2) return false;
    request.busySince = undefined;
    return true;
  }

  /** Returns why the statement of a request was stopped; undefined = nobody asked for that. */
  whyStopped({ stop }: Job): RequestFailure | undefined {
    if (stop === 'timeout') return TIMED_OUT;
    if (stop === 'total') return TRANSACTION_TOO_LONG;
    if (stop === 'epoch') return NOT_LEADER;
    if (stop === 'transfer') return HANDED_OVER;
    if (stop === 'statement') return statementTooLong(this.#statementMs);
    if (stop === 'room') return madeRoom(this.#options.unlimitedMs);
    return stop === undefined ? undefined : INTERRUPTED;
  }

  /** Finds a request among the running one and the suspended ones. */
  underWay(fits: (request: Job) => boolean): Job | undefined {
    if (this.running !== undefined && fits(this.running)) return this.running;
    return this.#suspended.find(fits);
  }

  /** Whether a statement of this session is running or suspended. */
  isUnderWay(sessionId: number): boolean {
    return this.underWay(({ session }) => session.id === sessionId) !== undefined;
  }

  /** Applies a message to the running and suspended requests. Returns true if the message needs nothing more. */
  heeds(message: ToMachine | ToReader): boolean {
    if (message.kind === 'close-session') {
      this.underWay(({ session }) => session.id === message.session)?.end('closed');
      return false;
    }
    if (message.kind !== 'interrupt' && message.kind !== 'credit') return false;
    const request = this.underWay(({ submit }) => submit.request === message.request);
    if (request === undefined) return false;
    if (message.kind === 'credit') request.credits += message.batches;
    else request.end('interrupt');
    return true;
  }

  /** Ends all running and suspended statements. */
  stopAll(reason: StopReason): void {
    this.running?.end(reason);
    for (const request of this.#suspended) request.end(reason);
  }

  /** None of the running statements may commit any longer. */
  endEpoch(): void {
    this.stopAll('epoch');
    this.#epochEnded = true;
    this.refusal = RAW_CODE.notLeader;
  }

  /** Runs SQL on behalf of a request. */
  run<T>(request: Job, action: () => T): T {
    this.#enter(request);
    try {
      return action();
    } finally {
      this.running = undefined;
    }
  }

  /** Call this before a call of SQLite. The caller resets `running` afterwards. */
  #enter(request: Job): void {
    assert(this.running === undefined, 'SQL inside SQL');
    this.running = request;
    if (this.#suspended.length === 0) this.#epochEnded = false;
    this.refusal = this.#epochEnded ? RAW_CODE.notLeader : 0;
    this.#since = 0;
    if (this.#options.deferred.length > 0) request.stop ??= this.#deferredStop(request);
    if (this.#statementMs > 0) {
      this.#started = this.#clock.now();
      request.busySince ??= this.#started;
    }
  }

  /**
   * Compiles the current statement of a request. The guard is needed because some statements act while they are
   * compiled, and compiling reads the schema. Throws the errors of `WorkCursor.prepare` and `Job.checkCounters`.
   */
  prepare(request: Job, connection: Connection): Statement | undefined {
    return this.run(request, () => {
      const statement = request.cursor?.prepare(connection);
      if (statement?.usesCounters) request.checkCounters(statement);
      return statement;
    });
  }

  /**
   * Runs the current statement of a request to its end, and keeps its rows. Releases the statement. Returns its error,
   * if any.
   */
  runToEnd(request: Job<S>, connection: Connection, statement: Statement): unknown {
    const { cursor, session, submit } = request;
    const { format } = submit;
    const { hasColumns } = statement;
    assert(cursor !== undefined, 'nothing to run');
    connection.counters = session.counters;
    const rowsBefore = request.rows.length;
    const { isDml, isMaintenance } = guess(statement.sql);
    const dml = isDml && !statement.readonly;
    request.endsByItself = isMaintenance;
    let failedAtWork = false;
    try {
      cursor.bind(statement);
      if (dml && cursor.rows === 'refuse' && hasColumns) throw rowsNotExpected();
      failedAtWork = dml;
      this.#enter(request);
      // A plain client that has asked for rows gets a row set in any case.
      if (hasColumns || format === 'dqlite') request.keepRows(statement, cursor.rows);
      else while (statement.step());
      const changed = connection.count(dml);
      request.results.push(resultOf(format, session.counters, changed, statement));
      failedAtWork = false;
      return undefined;
    } catch (error) {
      request.rows.length = rowsBefore;
      return error;
    } finally {
      this.running = undefined;
      // Releasing an unfinished statement would commit its changes, so commits are refused here.
      this.refusal = RAW_CODE.ioError;
      statement.release();
      this.refusal = 0;
      // Only now has SQLite counted the changes that an unfinished statement leaves behind.
      if (failedAtWork && request.stop !== 'preempted') {
        request.isPartlyDone = connection.countFailure();
      }
    }
  }

  /**
   * Runs several requests, each of which the others wait for. Another one may begin if half of the budget is left, which
   * is far more than a short statement needs.
   */
  runTogether<T>(action: (hasRoom: () => boolean) => T): T {
    const shared = { progress: 0, pages: 0 };
    this.#shared = shared;
    try {
      return action(
        () => shared.progress <= SHARED_PROGRESS_MAX / 2 && shared.pages <= SHARED_PAGES_MAX / 2,
      );
    } finally {
      this.#shared = undefined;
    }
  }

  #deferredStop({ submit, session }: Job): StopReason | undefined {
    for (const message of this.#options.deferred) {
      if (message.kind === 'interrupt' && message.request === submit.request) return 'interrupt';
      if (message.kind === 'close-session' && message.session === session.id) return 'closed';
    }
    return undefined;
  }

  /**
   * True after a commit into head whose answer does not name its seal yet. SQLite also calls the progress hook at the
   * very end of a COMMIT. A seal made there would get the number that the answer is about to name as the next one.
   */
  get hasUnansweredCommit(): boolean {
    return this.#changed;
  }

  takeChanged(): boolean {
    const changed = this.#changed;
    this.#changed = false;
    return changed;
  }

  #progress(mayNest: boolean): boolean {
    const request = this.running;
    if (request === undefined) return false;
    this.#options.drain();
    const now = this.#clock.now();
    if (this.#since === 0) {
      this.#since = request.preemption?.since ?? now;
      this.#turnAt = now + (request.preemption === undefined ? FIRST_TURN_MS : TURN_MS);
      this.#ranMs = 0;
      this.#wentOn = now;
    }
    request.stop ??= this.#reasonToStop(request, now);
    if (this.#mustMakeRoom(request, now)) request.stop ??= 'preempted';
    if (mayNest && now >= this.#turnAt && request.stop === undefined) this.#giveWay(request, now);
    return request.stop !== undefined;
  }

  /** A single operation of SQLite may read a whole table from the disk, while nothing else happens on this thread. */
  #readsPage(): boolean {
    const request = this.running;
    if (this.#shared !== undefined) return ++this.#shared.pages > SHARED_PAGES_MAX;
    if (request === undefined || this.#statementMs === 0) return false;
    if (this.#clock.now() - this.#started < this.#statementMs) return false;
    request.stop ??= 'statement';
    return true;
  }

  /** Whether others are suspended for the statement, and its attempt has taken long enough. */
  #mustMakeRoom(request: Job, now: number): boolean {
    if (this.#suspended.length === 0 || !request.isRepeatable || this.#changed) return false;
    return this.#ranMs + now - this.#wentOn >= tryMs(request);
  }

  /**
   * Keeps a request whose statement was stopped for others, so that it begins again later. Nothing of the statement may
   * have happened.
   */
  keepPreempted(request: Job<S>): boolean {
    if (request.stop !== 'preempted') return false;
    const { preemption } = request;
    request.stop = undefined;
    request.isRepeatable = false;
    request.preemption = {
      times: (preemption?.times ?? 0) + 1,
      since: preemption?.since ?? this.#since,
      steadyMs: this.#steadyMs,
    };
    // A script continues with the stopped statement, since those before it are committed.
    if (request.submit.work.action !== 'script') request.rewind();
    this.#preempted.push(request);
    return true;
  }

  /** Takes the next preempted request that may begin now, or that has ended meanwhile. */
  nextPreempted(isFree: (request: Job<S>) => boolean = () => true): Job<S> | undefined {
    const at = this.#preempted.findIndex(
      (request) => request.done || (this.#mayRepeat(request) && isFree(request)),
    );
    return at < 0 ? undefined : this.#preempted.splice(at, 1)[0];
  }

  /** Returns the preempted requests whose time limit has passed. */
  overduePreempted(nowMs: number): Job<S>[] {
    return this.#preempted.filter(({ done, deadline }) => !done && nowMs >= deadline);
  }

  /**
   * Whether a preempted request may begin now. Beside a statement that cannot be preempted, it may do so once that
   * statement has run for as long as the new attempt may take, so that both get an equal share. Beside one that can be
   * preempted, it would only delay the statements below.
   */
  #mayRepeat(request: Job): boolean {
    const beside = this.#suspended.at(-1);
    if (beside === undefined) return true;
    if (!this.#isSteady(beside)) return false;
    return this.#steadyMs - (request.preemption?.steadyMs ?? 0) >= tryMs(request);
  }

  /** Whether the last suspended request, or the running one, keeps its changes when others run. */
  #isSteady(request: Job): boolean {
    return !request.isRepeatable || this.#suspended[0] === request;
  }

  /** True if a statement is suspended while others have their turn. */
  get isNested(): boolean {
    return this.#suspended.length > 0;
  }

  /** True if a statement is suspended and the others have had their turn. */
  get turnIsOver(): boolean {
    return this.isNested && this.#clock.now() >= this.#turnEnd;
  }

  #reasonToStop(request: Job, now: number): StopReason | undefined {
    if (now >= request.deadline) return 'timeout';
    if (now >= request.session.transactionDeadline) return 'total';
    if (now >= this.graceEnd) return 'transfer';
    if (this.#statementMs > 0 && now - this.#started >= this.#statementMs) return 'statement';
    if (now - this.#since < this.#options.unlimitedMs || request.isLimited) return undefined;
    if (!this.#options.mayOutlast) return 'total';
    return this.#suspended.length > 0 ? 'room' : undefined;
  }

  /** Suspends the statement while others have a turn. */
  #giveWay(request: Job, now: number): void {
    // A statement that may not take long needs no turns of others.
    if (this.#statementMs > 0 || this.#suspended.length >= SUSPENDED_MAX) return;
    // The answer to a commit must name its seal before another one is made.
    if (this.#changed) return;
    const { refusal } = this;
    const since = this.#since;
    const turnEnd = this.#turnEnd;
    const ranMs = this.#ranMs + now - this.#wentOn;
    this.#suspended.push(request);
    if (this.#isSteady(request)) this.#steadyMs += now - this.#wentOn;
    this.#turnEnd = now + TURN_MS_MAX;
    this.running = undefined;
    try {
      this.#options.serveOthers();
    } finally {
      this.#suspended.pop();
      this.running = request;
      this.refusal = this.#epochEnded ? RAW_CODE.notLeader : refusal;
      this.#since = since;
      this.#turnEnd = turnEnd;
      const end = this.#clock.now();
      this.#ranMs = ranMs;
      this.#wentOn = end;
      this.#turnAt = end + Math.min(TURN_MS_MAX, Math.max(TURN_MS, end - now));
    }
  }
}

/** Returns how long the next attempt of a request may take while others are suspended for it, in ms. */
function tryMs({ preemption }: Job): number {
  return FIRST_TURN_MS * 2 ** (preemption?.times ?? 0);
}

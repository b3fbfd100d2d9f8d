import {
  AN_OBJECT,
  BOOLEAN,
  checkOption,
  type Logger,
  messageOf,
  onAbort,
  QuorateError,
  refuseUnknownOptions,
} from '../../common/base/index.ts';
import { NOW_MS } from '../../common/sql/index.ts';
import type { JobReport } from '../../common/wire/index.ts';
import { Call } from '../call.ts';
import { hasCode, invalidArgument } from '../call-errors.ts';
import type { LeaderTracker } from '../links/leader-tracker.ts';
import type {
  BatchStatement,
  CallOptions,
  InValue,
  Job,
  JobOptions,
  Lock,
  ResultSet,
} from '../types/index.ts';
import { isTransient, withTables } from './internal-tables.ts';
import {
  FAILURES,
  FailureReporter,
  MARK_SUCCEEDED,
  MARK_UNFINISHED,
  UNFINISHED_TABLE,
} from './job-failures.ts';
import { type CoordinationDatabase, LOCK_TABLES } from './lease.ts';
import type { Locks } from './lock.ts';
import { type Schedule, scheduleOf } from './schedule.ts';

/** Pause in ms between two checks of a job's lock while another instance holds it. */
const LOCK_POLL_MS = 1_000;
/** Longest sleep in ms before a waiting job reads the leader's clock again, in case that clock has been changed. */
const CLOCK_POLL_MS = 60_000;
/**
 * Number of a job's latest runs that keep a row each. Older runs are merged into time ranges (spans), which still
 * prevent a second run for the same scheduled time if the clock is set back.
 */
const RUNS_KEPT = 1_000;
/** Old runs are stored as time ranges. A gap of over this many job intervals (a clock jump) begins a new range. */
const GAP = 1_000;
/** How long `close` waits for a running job to finish, in ms. */
const CLOSE_MS = 15_000;
/** Time limit of one attempt to record a run's success, in ms. `close` waits for that too. */
const RECORD_MS = 5_000;

const JOB_OPTIONS = ['every', 'at', 'cron', 'timeZone', 'runImmediately', 'onError', 'signal'];

const TABLES = [
  `create table if not exists __quorate_job (
    number integer primary key, name text not null, time integer not null, token integer not null, unique (name, time)
  )`,
  `create table if not exists __quorate_job_span (
    name text not null, first integer not null, last integer not null, primary key (name, first)
  ) without rowid`,
  UNFINISHED_TABLE,
  ...LOCK_TABLES,
];
const NOW = `select ${NOW_MS} as now`;
/**
 * Whether the job ?1 has run for the due time ?2. A release may have changed its schedule, so a run for another time counts
 * too if the two are within half an interval of both schedules. For the present one, that is from ?3 to ?4. The old one's
 * interval was at most the distance from that run to any other.
 */
const HAS_RUN = `(
  exists (
    select 1 from __quorate_job as run where name = ?1 and time > ?3 and time <= ?4 and not exists (
      select 1 from __quorate_job where name = ?1 and time <> run.time
      and time > run.time - 2 * abs(?2 - run.time) and time < run.time + 2 * abs(?2 - run.time)
    )
  ) or exists (select 1 from __quorate_job_span where name = ?1 and ?2 between first and last))`;
const IS_NEW = 'not exists (select 1 from __quorate_job where name = ?1)';
const STATE = `
  select ${HAS_RUN} as begun, ${IS_NEW} as new, failures, instance from (select 1) left join (${FAILURES})`;
/** Records that a job's run has started. The unique key prevents a second run for the same scheduled time (ONCE). */
const BEGIN = `
  insert or ignore into __quorate_job (name, time, token) select ?1, ?2, ?5 where not ${HAS_RUN}`;
/** Marks the time before a new job was registered as done. No lock has the token 0, so no instance runs the job for it. */
const SKIP_FIRST = `insert into __quorate_job (name, time, token) select ?1, ?2, 0 where ${IS_NEW}`;
const NEWEST = 'select time, token from __quorate_job where name = ? order by number desc limit 1';
const OLD = `
  from __quorate_job where name = ?1
  and number <= (select number from __quorate_job where name = ?1 order by number desc limit 1 offset ${RUNS_KEPT})`;
/**
 * Returns SQL that keeps one row for each of a job's newest `RUNS_KEPT` runs, and merges older runs into time ranges.
 */
const prune = (intervalMs: number): readonly string[] => [
  `update __quorate_job_span set last = max(last, (select max(time) ${OLD})) where name = ?1
  and exists (select 1 ${OLD} and time between first and last + ${GAP * intervalMs})`,
  `insert or ignore into __quorate_job_span select name, time, time ${OLD}
  and not exists (select 1 from __quorate_job_span as span where span.name = ?1 and time between first and last)`,
  `delete ${OLD}`,
];

type JobDatabase = CoordinationDatabase & {
  readonly locks: Locks;
  readonly context: {
    readonly tracker: Pick<LeaderTracker, 'leader'>;
    readonly log?: Logger | undefined;
  };
};
type JobRun = (lock: Lock, time: Date) => Promise<void>;

/** A job's state in the database, and the time by the leader's clock. */
interface JobState {
  readonly now: number;
  readonly next: number;
  /** Whether the database has no record of the job. */
  readonly isNew: boolean;
  /** Whether a run for the last due time has begun. */
  readonly hasBegun: boolean;
}

/** Runs a function on a schedule. Of all instances that register the job, the holder of the job's lock runs it. */
export class ScheduledJob implements Job {
  readonly #database: JobDatabase;
  readonly #name: string;
  readonly #schedule: Schedule;
  readonly #options: JobOptions;
  readonly #run: JobRun;
  readonly #controller = new AbortController();
  readonly #runsImmediately: boolean;
  readonly #reporter: FailureReporter;
  readonly #ended: Promise<void>;
  /** When this instance registered the job, or last saw its record in the database, by its own monotonic clock. */
  #knownAt: number;

  constructor(database: JobDatabase, name: string, options: JobOptions, run: JobRun) {
    if (typeof run !== 'function')
      throw invalidArgument('once(name, options, run) needs a function as its third argument');
    checkOption('the options of once()', options, AN_OBJECT);
    refuseUnknownOptions('once()', options, JOB_OPTIONS);
    this.#database = database;
    this.#name = name;
    this.#schedule = scheduleOf(options);
    this.#runsImmediately = options.runImmediately ?? options.cron === undefined;
    checkOption('runImmediately', this.#runsImmediately, BOOLEAN);
    this.#options = options;
    this.#run = run;
    const { clock } = database.context.deadlines;
    this.#knownAt = clock.now();
    // The job's loop reports what keeps it from reaching the database.
    this.#reporter = new FailureReporter(clock, {
      send: (report) => void this.#send(report).catch(() => undefined),
      check: () => void this.#check().catch(() => undefined),
    });
    const unlisten = onAbort(options.signal, () => this.#controller.abort());
    if (options.signal?.aborted) this.#controller.abort();
    this.#ended = this.#loop().finally(unlisten);
  }

  async #loop(): Promise<void> {
    const { signal } = this.#controller;
    const options = { signal, timeoutMs: Number.POSITIVE_INFINITY };
    try {
      await this.#database.within(options, async (call) => {
        while (call.ended === undefined) await call.sleep(await this.#step());
      });
    } catch (error) {
      if (!signal.aborted && !hasCode(error, 'CLOSED')) this.#failed(error);
    } finally {
      this.#reporter.stop();
    }
  }

  /** Runs the job if it is due. Returns the pause before the next check, in ms. */
  async #step(): Promise<number> {
    const { signal } = this.#controller;
    let isReported = false;
    try {
      const { now, next, isNew, hasBegun } = await this.#check();
      if (hasBegun) return Math.min(next - now, CLOCK_POLL_MS);
      if (isNew && !this.#runsImmediately) {
        await this.#skipFirst();
        return 0;
      }
      const options = { signal, timeoutMs: Number.POSITIVE_INFINITY, pauseMinMs: LOCK_POLL_MS };
      const run = async (lock: Lock): Promise<void> => {
        isReported = await this.#begin(lock);
      };
      await this.#database.locks.hold(`once ${this.#name}`, options, run);
    } catch (error) {
      if (hasCode(error, 'CLOSED') || signal.aborted || isTransient(error)) return LOCK_POLL_MS;
      if (!isReported) this.#failed(error);
      return hasCode(error, 'LOCK_LOST') ? LOCK_POLL_MS : CLOCK_POLL_MS;
    }
    return 0;
  }

  /** Reads the job's state, and passes its failures on to the leader. */
  async #check(): Promise<JobState> {
    const { now, last, next } = await this.#times();
    const state = await withTables(this.#database, TABLES, () =>
      this.#database.execute(STATE, this.#runAt(last, next), this.#atLeader),
    );
    this.#noteFailures(state);
    const [row] = state.rows;
    const isNew = Number(row.new) === 1;
    if (!isNew) this.#knownAt = this.#database.context.deadlines.clock.now();
    return { now, next, isNew, hasBegun: Number(row.begun) === 1 };
  }

  /** Takes a result with the columns of `FAILURES`. */
  #noteFailures({ index, rows }: ResultSet): void {
    const row = rows.at(0);
    this.#reporter.note({
      index,
      failures: Number(row?.failures ?? 0),
      database: this.#database.name,
      name: this.#name,
      instance: String(row?.instance ?? ''),
    });
  }

  async #send(report: JobReport): Promise<void> {
    const { tracker } = this.#database.context;
    const leader = await this.#database.within(this.#atLeader, (call) => tracker.leader(call));
    leader.reportJob?.(report);
  }

  /**
   * Lets a new job wait for the first due time after its registration. That time may have passed by now, if the cluster
   * was unavailable. The record outlasts this instance, and also holds back instances that would run the job at once.
   */
  async #skipFirst(): Promise<void> {
    const { deadlines, log } = this.#database.context;
    const { now } = await this.#times();
    const { last, next } = this.#schedule.around(
      now - Math.floor(deadlines.clock.now() - this.#knownAt),
    );
    const { signal } = this.#controller;
    const { rowsAffected } = await this.#database.execute(SKIP_FIRST, [this.#name, last], {
      signal,
    });
    if (rowsAffected === 0 || this.#options.cron === undefined) return;
    const text = `the scheduled job ${this.#name} is new, and waits for its first time, ${new Date(next).toISOString()}`;
    const fields = { database: this.#database.name };
    // The default log shows only warnings, and an application that has not chosen may expect a run at once.
    if (this.#options.runImmediately === false) log?.('info', text, fields);
    else
      log?.(
        'warn',
        `${text}. With runImmediately: true, a new job runs at once; with false, it waits without this warning`,
        fields,
      );
  }

  /**
   * Returns the last and next due time by the leader's clock, so that all instances of the application agree on them.
   */
  async #times(): Promise<{ now: number; last: number; next: number }> {
    const row = await this.#database.first(NOW, [], this.#atLeader);
    const now = Number(row?.now);
    return { now, ...this.#schedule.around(now) };
  }

  /** Returns the parameters of `HAS_RUN` for the due time `last`. */
  #runAt(last: number, next: number): readonly InValue[] {
    const before = this.#schedule.around(last - 1).last;
    return [this.#name, last, (before + last) / 2, (last + next) / 2];
  }

  get #atLeader(): CallOptions {
    return { readFrom: 'leader', signal: this.#controller.signal };
  }

  /** Records a job's start and runs it, unless it has already run for this due time. True if the job threw. */
  async #begin(lock: Lock): Promise<boolean> {
    const { last, next } = await this.#times();
    const statements: BatchStatement[] = [
      [BEGIN, [...this.#runAt(last, next), lock.token]],
      ...prune(next - last).map((sql): BatchStatement => [sql, [this.#name]]),
      [MARK_UNFINISHED, [this.#name, lock.token, this.#database.context.who ?? '']],
      [FAILURES, [this.#name]],
      [NEWEST, [this.#name]],
    ];
    let results = await lock.batch(statements).catch(ignoreTransient);
    // Retrying an unknown outcome is safe: the newest row has our lock token only if we recorded this run.
    while (results === undefined) results = await lock.batch(statements).catch(ignoreTransient);
    const row = results.at(-1)?.rows[0];
    if (row === undefined || Number(row.token) !== lock.token) return false;
    // If the process of the previous run has died, its lock may have expired only just now.
    this.#noteFailures(results[results.length - 2]);
    try {
      await this.#run(lock, new Date(Number(row.time)));
    } catch (error) {
      this.#failed(error);
      return true;
    }
    await this.#recordSuccess(lock);
    return false;
  }

  /** Tries at least once, since a run that ends while its job is closing has succeeded too. */
  async #recordSuccess(lock: Lock): Promise<void> {
    const record = (): Promise<ResultSet> =>
      lock.execute(MARK_SUCCEEDED, [this.#name, lock.token], { timeoutMs: RECORD_MS });
    let result: ResultSet | undefined;
    do result = await record().catch(ignoreTransient);
    while (result === undefined && !this.#controller.signal.aborted);
  }

  #failed(error: unknown): void {
    try {
      if (this.#options.onError === undefined) this.#warn('failed', error);
      else this.#options.onError(error);
    } catch (another) {
      this.#warn('failed, and its onError handler threw an error too', another);
    }
  }

  #warn(what: string, cause: unknown): void {
    const text = `the scheduled job ${this.#name} ${what}: ${messageOf(cause)}`;
    this.#database.context.warn?.(new QuorateError('JOB_FAILED', text, { cause }));
  }

  async close(): Promise<void> {
    this.#controller.abort();
    let hasEnded = false;
    const ended = this.#ended.then(() => {
      hasEnded = true;
    });
    // Wait only `CLOSE_MS` for the running job: if the job itself has called `close`, it would wait for itself.
    await new Call(this.#database.context.deadlines, Number.POSITIVE_INFINITY).sleep(
      CLOSE_MS,
      ended,
    );
    if (!hasEnded)
      this.#warn(
        'did not stop in time',
        'its function is still running, or is itself awaiting close()',
      );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function ignoreTransient(error: unknown): undefined {
  if (!isTransient(error) || hasCode(error, 'CLOSED')) throw error;
}

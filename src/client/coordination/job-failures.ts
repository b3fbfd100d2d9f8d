import type { Clock, Timer } from '../../common/base/index.ts';
import { JOB_REPORT_MS, type JobReport } from '../../common/wire/index.ts';

/*
 * A run is recorded as unfinished when it begins, and only its success deletes that record. So a function that throws, loses
 * its lock or ends the process needs no write to count as failed.
 */

/** One row for each job whose newest run has not succeeded. `earlier` counts the failed runs right before that one. */
export const UNFINISHED_TABLE = `
  create table if not exists __quorate_job_unfinished (
    name text primary key, token integer not null, earlier integer not null, instance text not null
  ) without rowid`;

/** Returns SQL for the lock token of a run of the job ?1: 0 = the newest run, 1 = the one before it. */
const tokenOfRun = (age: number): string =>
  `(select token from __quorate_job where name = ?1 order by number desc limit 1 offset ${age})`;

/** Records the newest run of the job ?1 as unfinished, if the instance ?3 has begun it with the token ?2. It may be repeated. */
export const MARK_UNFINISHED = `
  insert into __quorate_job_unfinished select ?1, ?2, 0, ?3 where ?2 = ${tokenOfRun(0)}
  on conflict (name) do update set earlier = iif(token = ${tokenOfRun(1)}, earlier + 1, 0), token = ?2, instance = ?3
  where token <> ?2`;
export const MARK_SUCCEEDED = 'delete from __quorate_job_unfinished where name = ? and token = ?';

/**
 * Selects at most one row with `failures`, the number of the latest runs of the job ?1 that have all failed, and `instance`.
 * The run that still has its lock does not count. Nor does a row of an older run: 0.9.0 begins runs without this table.
 */
export const FAILURES = `
  select earlier + (token not in (select token from __quorate_lock)) as failures, instance
  from __quorate_job_unfinished where name = ?1 and token = ${tokenOfRun(0)}`;

/** What a `FailureReporter` needs of its job. Neither function may throw. */
export interface ReportedJob {
  send(report: JobReport): void;
  /** Reads the job's failures again, and passes them to `note`. */
  check(): void;
}

/**
 * Keeps the leader informed while a job fails, and sends nothing otherwise. The leader forgets a report that is not
 * renewed, so a job that no instance registers any more needs no last message.
 */
export class FailureReporter {
  readonly #clock: Clock;
  readonly #job: ReportedJob;
  /** Runs while the job fails. The job's own loop does not check during a run, which may take hours. */
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(clock: Clock, job: ReportedJob) {
    this.#clock = clock;
    this.#job = job;
  }

  /** Takes what has just been read from the database. */
  note(report: JobReport): void {
    const wasFailing = this.#timer !== undefined;
    const isFailing = report.failures > 0;
    if (this.#isStopped || !(isFailing || wasFailing)) return;
    this.#job.send(report);
    this.#timer?.cancel();
    this.#timer = undefined;
    if (isFailing) this.#checkLater();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #checkLater(): void {
    this.#timer = this.#clock.after(JOB_REPORT_MS, () => {
      this.#checkLater();
      this.#job.check();
    });
  }
}

import { type Clock, printable } from '../../../common/base/index.ts';
import type { FailingJob } from '../../../common/metrics/index.ts';
import { JOB_REPORT_MS, type JobReport } from '../../../common/wire/index.ts';

/** A job is forgotten when no instance has reported it for this long, in ms. That outlasts a quick restart. */
const EXPIRY_MS = 3 * JOB_REPORT_MS;
/** Each job is a time series. The limit for one database keeps a tenant from hiding the jobs of the others. */
const JOBS_MAX = 100;
const JOBS_PER_DATABASE_MAX = 10;
const NAME_MAX = 255;

interface KnownJob {
  readonly job: FailingJob;
  readonly index: number;
  readonly reportedAt: number;
}

/**
 * The scheduled jobs that instances have reported as failing. The node reads no database for this, and has no timer. A job
 * beyond the limits gets its place with the first report after another job has been forgotten.
 */
export class FailingJobs {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #exists: (database: string) => boolean;
  #known: KnownJob[] = [];

  constructor(clock: Pick<Clock, 'now'>, exists: (database: string) => boolean) {
    this.#clock = clock;
    this.#exists = exists;
  }

  note({ index, failures, database, ...names }: JobReport): void {
    if (!this.#exists(database)) return;
    this.#forgetExpired();
    const [name, instance] = [names.name, names.instance].map((text) =>
      printable(text.slice(0, NAME_MAX)),
    );
    const job = { database, name, failures, instance };
    const reported = { job, index, reportedAt: this.#clock.now() };
    const ofDatabase = this.#known.filter((each) => each.job.database === database);
    const known = ofDatabase.find((each) => each.job.name === name);
    if (known !== undefined) {
      // A success stays in the list too, because another instance's report of the failure before it may arrive later.
      if (index >= known.index) this.#known[this.#known.indexOf(known)] = reported;
      return;
    }
    const hasPlace = this.#known.length < JOBS_MAX && ofDatabase.length < JOBS_PER_DATABASE_MAX;
    if (failures > 0 && hasPlace) this.#known.push(reported);
  }

  /** Returns the jobs in the order of their first reports; undefined = none. */
  list(): readonly FailingJob[] | undefined {
    this.#forgetExpired();
    const jobs = this.#known
      .map(({ job }) => job)
      .filter(({ failures, database }) => failures > 0 && this.#exists(database));
    return jobs.length === 0 ? undefined : jobs;
  }

  #forgetExpired(): void {
    const now = this.#clock.now();
    this.#known = this.#known.filter(({ reportedAt }) => now - reportedAt < EXPIRY_MS);
  }
}

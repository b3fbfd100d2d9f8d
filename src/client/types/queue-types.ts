import type { CallOptions } from './call-options.ts';

/** A number of milliseconds, or a string such as '500ms', '30s', '15m', '2h' or '7d'. */
export type Duration = number | `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;

/** When a job runs, and whether it is added at all. */
export interface NewJobOptions {
  /** How long the job waits before it is due. */
  readonly delay?: Duration | undefined;
  /** In place of `delay`: when the job is due, by the leader's clock. */
  readonly at?: Date | undefined;
  /** Among due jobs, those with a higher integer start first. Default 0. */
  readonly priority?: number | undefined;
  /** The job is not added while another job of the queue with this key is waiting. Up to 255 characters. */
  readonly key?: string | undefined;
}

/** One of the jobs for `addMany`. */
export interface NewJob<T> extends NewJobOptions {
  readonly data: T;
}

/** Options of `Queue.addMany`. */
export interface AddManyOptions extends Pick<CallOptions, 'signal' | 'timeoutMs'> {
  /**
   * An open transaction on the queue's database, with which the jobs commit: one of Quorate, Drizzle, Prisma, Kysely, Knex or
   * Sequelize, or the `EntityManager` of one of TypeORM.
   */
  readonly tx?: object | undefined;
}

/** Options of `Queue.add`. */
export interface AddOptions extends NewJobOptions, AddManyOptions {}

/** A job, as its handler gets it. */
export interface QueueJob<T = unknown> {
  /** A UUID, which is the same in each attempt. Pass it to other services as an idempotency key. */
  readonly id: string;
  readonly data: T;
  /** 1 for the first attempt. */
  readonly attempt: number;
  /** Aborted when the job has timed out, when the worker may have lost it, or when a closing worker stops waiting for it. */
  readonly signal: AbortSignal;
  /**
   * Completes the job if and when `tx` commits, so that the transaction's writes take effect exactly once. Throws LOCK_LOST
   * if the worker has lost the job, or has already completed it.
   * @example await db.transaction(async (tx) => { await tx.execute(CREDIT, [job.data.user]); await job.complete({ tx }); });
   */
  complete(options: { readonly tx: object }): Promise<void>;
}

/** Options of `Queue.work`. */
export interface WorkOptions<T = unknown> {
  /** How many jobs this worker runs at a time. Default 1. */
  readonly concurrency?: number | undefined;
  /** After this many failed attempts, a job is kept as failed. Default 10. */
  readonly attempts?: number | undefined;
  /** The delay after the first failed attempt. It doubles with each further one, until it is an hour. Default '5s'. */
  readonly retryDelay?: Duration | undefined;
  /** An attempt that takes longer has failed. At most '24d'. Default '15m'. */
  readonly timeout?: Duration | undefined;
  /** Called for each failed attempt, and without a job if the worker cannot use the database. Default: a process warning. */
  readonly onError?: ((error: unknown, job?: QueueJob<T>) => void) | undefined;
}

/** Runs the jobs of one queue in this instance. */
export interface QueueWorker extends AsyncDisposable {
  /** For tests: resolves once no job is due, and this worker runs none. */
  drain(): Promise<void>;
  /**
   * Starts no more jobs, and gives the running ones `graceMs` to end, by default 30 000. Then it aborts their signals, and hands
   * them back to the queue, which costs them no attempt.
   */
  close(options?: { readonly graceMs?: number | undefined }): Promise<void>;
}

/** A job that has used up its attempts. */
export interface FailedJob<T = unknown> {
  readonly id: string;
  readonly data: T;
  /** How many attempts were made. */
  readonly attempts: number;
  /** The last attempt's error, with its stack. */
  readonly error: string;
  readonly failedAt: Date;
}

/** Options of `Queue.failed`. */
export interface FailedJobsOptions {
  /** The largest number of jobs to return. Default 100. */
  readonly limit?: number | undefined;
  /** The id of the last job of the previous page. */
  readonly after?: string | undefined;
}

/** The numbers of a queue's jobs. */
export interface QueueStatus {
  readonly name: string;
  /** Jobs that are due, and that no worker has taken. */
  readonly waiting: number;
  /** Jobs that are not due yet, including those that wait for a retry. */
  readonly delayed: number;
  readonly running: number;
  readonly failed: number;
  /** For how long the oldest waiting job has been due, in ms; 0 if none is waiting. */
  readonly oldestMs: number;
}

/** A [job queue](docs/build/queues.md) in a database. `T` is the type of its jobs' data, which is not checked at run time. */
export interface Queue<T = unknown> {
  readonly name: string;
  /**
   * Adds a job. Without `tx`, it is stored once, even if the leader changes meanwhile. `data` is JSON of up to 256 KiB.
   * Properties that are undefined are dropped, and other values that JSON would change throw INVALID_ARGUMENT.
   * @example await mail.add({ to: 'ada@example.org' }, { tx, delay: '10m' });
   */
  add(data: T, options?: AddOptions): Promise<void>;
  /**
   * Adds up to 16 MiB of jobs in one write: all of them, or none.
   * @example await mail.addMany(users.map(({ email }) => ({ data: { to: email }, priority: -1 })));
   */
  addMany(jobs: readonly NewJob<T>[], options?: AddManyOptions): Promise<void>;
  /**
   * Starts a worker, which calls `handler` for each job at least once. The job is completed when the handler returns, and
   * retried if it throws. Once the worker has lost a job, that handler's writes to this database fail with LOCK_LOST.
   * @example const worker = mail.work({ concurrency: 10 }, (job) => send(job.data, { signal: job.signal }));
   */
  work(options: WorkOptions<T>, handler: (job: QueueJob<T>) => unknown): QueueWorker;
  /**
   * For tests: runs all due jobs, including those that they add to this queue, with a worker that then closes.
   * @example await mail.runDue({}, (job) => sent.push(job.data));
   */
  runDue(options: WorkOptions<T>, handler: (job: QueueJob<T>) => unknown): Promise<void>;
  /** Returns failed jobs in the order of their ids, which begin with the time at which they were added. */
  failed(options?: FailedJobsOptions): Promise<FailedJob<T>[]>;
  /** Lets failed jobs wait again, with all their attempts. Returns how many there were. */
  retryFailed(ids: readonly string[] | 'all'): Promise<number>;
  /** Deletes failed jobs, and returns how many there were. */
  deleteFailed(ids: readonly string[] | 'all'): Promise<number>;
  /** Deletes all jobs of the queue, in several writes, and returns their number. Workers lose those that are running. */
  clear(): Promise<number>;
}

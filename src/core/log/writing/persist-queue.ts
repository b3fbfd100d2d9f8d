import { DiskError, QuorateError } from '../../../common/base/index.ts';
import type { PersistOperation } from '../../raft/index.ts';
import { diskFailure, isFull } from '../log-errors.ts';
import { type AppendBatch, batchBytes } from '../segments/batch.ts';
import type { SegmentWriter } from './segment-writer.ts';

/** The log's end and the commit index are saved again after this many bytes or entries. */
const PROGRESS_BYTES = 1024 * 1024;
const PROGRESS_ENTRIES = 256;

/** Callbacks through which the queue does everything except appends. Calls never overlap. */
export interface PersistWork {
  alone(operation: Exclude<PersistOperation, { kind: 'append' }>): Promise<void>;
  /** Saves the log's durable end and the commit index. Called when that is due and the queue is idle. */
  saveProgress(): Promise<void>;
}

interface PersistJob {
  readonly operations: readonly PersistOperation[];
  resolve(): void;
  reject(error: unknown): void;
}

/** A queued task other than a `persist` call. It reports failure to its own caller, and never rejects. */
type ControlJob = () => Promise<void>;

/**
 * Runs the operations of a log in order. Appends that wait for the disk together share one write and one sync. After
 * any failure except a full disk, the disk's content is unknown and the queue refuses all further work.
 */
export class PersistQueue {
  readonly #segments: SegmentWriter;
  readonly #work: PersistWork;
  #queue: (PersistJob | ControlJob)[] = [];
  #working: Promise<void> | undefined;
  /** Whether an append failed for lack of space. Appends that would leave a gap after it are refused. */
  full = false;
  /** The segment writer's counts at which the log's end and commit index are next saved. */
  #saveAt = { bytes: 0, entries: 0 };
  /** Commands wait while the segment writer has appended more bytes than this. */
  #appendLimit = Number.POSITIVE_INFINITY;
  /** The jobs of `maintain`. */
  readonly #overtaking = new WeakSet<PersistJob | ControlJob>();
  #wake: (() => void) | undefined;
  /** The fatal error with which every further call fails; undefined = the log works. */
  broken: unknown;
  #ended = false;

  constructor(segments: SegmentWriter, work: PersistWork) {
    this.#segments = segments;
    this.#work = work;
  }

  /** Makes all further work fail with `error`. Only reopening the directory can establish what is on disk. */
  break(error: unknown): void {
    this.broken ??= error;
  }

  saveProgressWhenIdle(): void {
    this.#saveAt = { bytes: 0, entries: 0 };
  }

  progressSaved(): void {
    const { appendedBytes, entriesWritten } = this.#segments;
    this.#saveAt = {
      bytes: appendedBytes + PROGRESS_BYTES,
      entries: entriesWritten + PROGRESS_ENTRIES,
    };
  }

  /** Leaves space for a snapshot (L16): commands wait while `appendedBytes` exceeds `bytes`, unless work waits for them. */
  limitAppends(bytes: number): void {
    this.#appendLimit = bytes;
    if (this.#segments.appendedBytes <= bytes) this.#wake?.();
  }

  /** Stops accepting jobs, and resolves when all queued jobs are done. */
  async end(): Promise<void> {
    this.#ended = true;
    this.#wake?.();
    await this.#working;
  }

  /** Throws the error that has broken the log, or LOG_CLOSED. */
  checkUsable(): void {
    if (this.broken !== undefined) throw this.broken;
    if (this.#ended) throw new QuorateError('LOG_CLOSED', "the node's Raft log is closed");
  }

  readonly persist = (operations: readonly PersistOperation[]): Promise<void> =>
    new Promise((resolve, reject) => this.#add({ operations, resolve, reject }));

  /** Queues `run`, which runs after all earlier jobs and never concurrently with another one. */
  control<T>(run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) =>
      this.#add(() => this.#runControl(run).then(resolve, reject)),
    );
  }

  /** Like `control`, for work that concerns only durable entries, and so may overtake commands that are held back. */
  maintain<T>(run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const job = (): Promise<void> => this.#runControl(run).then(resolve, reject);
      this.#overtaking.add(job);
      this.#add(job);
    });
  }

  #add(job: PersistJob | ControlJob): void {
    this.checkUsable();
    this.#queue.push(job);
    if (this.#wake !== undefined && !hasOnlyCommands(job)) this.#wake();
    this.#working ??= this.#runAll();
  }

  /** Runs jobs until the queue is empty. Never rejects. */
  async #runAll(): Promise<void> {
    // Everything queued in this turn of the event loop shares the first write.
    await Promise.resolve();
    while (this.#queue.length > 0) {
      const job = this.#takeNext();
      if (job === undefined) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        this.#wake = undefined;
        continue;
      }
      if (typeof job === 'function') await job();
      else await this.#persist(job);
      const { appendedBytes, entriesWritten } = this.#segments;
      const isDue = appendedBytes >= this.#saveAt.bytes || entriesWritten >= this.#saveAt.entries;
      if (isDue && this.#queue.length === 0) await this.#work.saveProgress();
    }
    this.#working = undefined;
  }

  /** Returns undefined if all jobs are held back. */
  #takeNext(): PersistJob | ControlJob | undefined {
    if (this.#segments.appendedBytes <= this.#appendLimit || this.#ended)
      return this.#queue.shift();
    const at = this.#queue.findIndex((job) => !hasOnlyCommands(job));
    if (at < 0) return undefined;
    return this.#queue.splice(this.#overtaking.has(this.#queue[at]) ? at : 0, 1)[0];
  }

  /** Writes one queued `persist` call, and the appends queued right after it, so that they share a sync. */
  async #persist(first: PersistJob): Promise<void> {
    const jobs = [first];
    // Commands that a vote takes along are beyond the limit anyway, and share one sync.
    const allowed = this.#appendLimit - this.#segments.appendedBytes;
    let bytes = bytesOf(first);
    while (this.#queue.length > 0 && (bytes <= allowed || allowed < 0)) {
      const [next] = this.#queue;
      if (typeof next === 'function' || next.operations.some(({ kind }) => kind !== 'append'))
        break;
      jobs.push(next);
      bytes += bytesOf(next);
      this.#queue.shift();
    }
    try {
      if (this.broken !== undefined) throw this.broken;
      const appends: AppendBatch[] = [];
      for (const { operations } of jobs) {
        for (const operation of operations) {
          if (operation.kind !== 'append') {
            if (appends.length > 0) await this.#segments.append(appends.splice(0));
            await this.#work.alone(operation);
          } else if (operation.entries.length > 0) {
            if (this.full && appends.length === 0) this.#checkGap(operation.first);
            appends.push(operation);
          }
        }
      }
      if (appends.length > 0) {
        await this.#segments.append(appends);
        this.full = false;
      }
      for (const job of jobs) job.resolve();
    } catch (error) {
      const failure = diskFailure(error, 'writing the log');
      if (isFull(error)) this.full = true;
      else this.broken = failure;
      // Reject the queued log writes too, because they build on the failed ones. Other tasks stay in the queue.
      const later = this.#queue;
      this.#queue = later.filter((job) => typeof job === 'function');
      for (const job of [...jobs, ...later]) if (typeof job !== 'function') job.reject(failure);
    }
  }

  /** Refuses an append that would leave a gap in the log, because an earlier append failed on a full disk. */
  #checkGap(first: number): void {
    const next = this.#segments.lastIndex + 1;
    if (first > next) throw new DiskError('ENOSPC', `log entry ${next} could not be written`);
  }

  async #runControl<T>(run: () => Promise<T>): Promise<T> {
    if (this.broken !== undefined) throw this.broken;
    try {
      return await run();
    } catch (error) {
      const failure = diskFailure(error, 'updating the log files');
      const refused = error instanceof QuorateError && error.code === 'ALREADY_BOOTSTRAPPED';
      if (!refused && !isFull(error)) this.broken = failure;
      throw failure;
    }
  }
}

function bytesOf({ operations }: PersistJob): number {
  let bytes = 0;
  for (const each of operations) if (each.kind === 'append') bytes += batchBytes(each.entries);
  return bytes;
}

function hasOnlyCommands(job: PersistJob | ControlJob): boolean {
  if (typeof job === 'function') return false;
  return job.operations.every(
    (each) => each.kind === 'append' && each.entries.every(({ type }) => type === 'command'),
  );
}

import { type Clock, type Logger, sizeText } from '../base/index.ts';
import type { WorkProgress } from './public.ts';

/** Shortest interval between log messages about progress, in ms. Work that ends sooner is not logged. */
const LOG_INTERVAL_MS = 5_000;
const REPORT_INTERVAL_MS = 1_000;

/** Handle with which a long task reports its progress. */
export interface Work {
  /** Records that `amount` more units are done. Returns whether the total has been reached. */
  advance(amount: number): boolean;
  end(): void;
}

/** Reports the progress of long work to the log and to listeners. Reports nothing while work does not advance. */
export class WorkTracker {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #onProgress: (work: readonly WorkProgress[]) => void;
  readonly #running = new Set<RunningTask>();
  #loggedAt = 0;
  #reportedAt = 0;
  /** Whether the last progress report to the listener had any running task, so that a task's end must be reported. */
  #hasReported = false;

  /** `onProgress` gets the list of running tasks at most once a second, and at once when a task ends after such a report. */
  constructor(clock: Clock, log: Logger, onProgress: (work: readonly WorkProgress[]) => void) {
    this.#clock = clock;
    this.#log = log;
    this.#onProgress = onProgress;
  }

  /** Starts tracking a task. `total` is its size in `unit`; 0 = unknown. */
  begin(task: string, unit: WorkProgress['unit'], total: number): Work {
    const beganAt = this.#clock.now();
    const startedAt = this.#clock.wallMs();
    const running = { task, unit, total, startedAt, done: 0, wasLogged: false, beganAt };
    if (this.#running.size === 0) this.#loggedAt = this.#reportedAt = beganAt;
    this.#running.add(running);
    return {
      advance: (amount) => {
        running.done += amount;
        this.#reportIfDue(running);
        return running.done >= total;
      },
      end: () => {
        if (!this.#running.delete(running)) return;
        const seconds = Math.round((this.#clock.now() - beganAt) / 1_000);
        const ending = running.done >= total ? 'done' : 'stopped before the end';
        if (running.wasLogged) this.#log('info', `${task}: ${ending}`, { seconds });
        if (this.#hasReported) this.#report();
      },
    };
  }

  list(): readonly WorkProgress[] {
    const now = this.#clock.now();
    return [...this.#running].map((running) => progressOf(running, now));
  }

  #reportIfDue(running: RunningTask): void {
    const now = this.#clock.now();
    if (now - this.#reportedAt < REPORT_INTERVAL_MS) return;
    this.#reportedAt = now;
    this.#report();
    if (now - this.#loggedAt < LOG_INTERVAL_MS) return;
    this.#loggedAt = now;
    running.wasLogged = true;
    this.#log('info', workText(progressOf(running, now)));
  }

  #report(): void {
    const work = this.list();
    this.#hasReported = work.length > 0;
    this.#onProgress(work);
  }
}

interface RunningTask extends Pick<WorkProgress, 'task' | 'unit' | 'total' | 'startedAt'> {
  done: number;
  wasLogged: boolean;
  readonly beganAt: number;
}

function progressOf({ beganAt, wasLogged: _, ...work }: RunningTask, now: number): WorkProgress {
  const { done } = work;
  if (work.total === 0) return work;
  const total = Math.max(work.total, done);
  const remainingMs = Math.round(((now - beganAt) * (total - done)) / done);
  return { ...work, total, ...(done > 0 ? { remainingMs } : {}) };
}

/** Returns a text such as "loading the databases: 34 % of 1.2 GiB, about 20 s left". */
export function workText({ task, unit, done, total, remainingMs }: WorkProgress): string {
  const amount = (count: number): string =>
    unit === 'bytes' ? sizeText(count) : `${count} entries`;
  if (total === 0) return `${task}: ${amount(done)}`;
  const left = remainingMs === undefined ? '' : `, about ${remainingText(remainingMs)} left`;
  return `${task}: ${Math.floor((100 * done) / total)} % of ${amount(total)}${left}`;
}

function remainingText(ms: number): string {
  const seconds = Math.ceil(ms / 1_000);
  return seconds < 120 ? `${seconds} s` : `${Math.ceil(seconds / 60)} min`;
}

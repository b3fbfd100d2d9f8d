const BUSY_CONNECTIONS = 0;
const COMPLETED = 1;
const PHASE = 2;
const WROTE_LATE = 3;

/** Values of `phase`, in their order. It is 0 while the program waits for the startup lock. */
export const WITH_LOCK = 1;
/** Still starting, but other instances may start too. */
export const WITHOUT_LOCK = 2;
/** Without the lock, and listening since before it opened a database. That port may serve requests, or only health checks. */
export const MAY_SERVE = 3;
export const STARTED = 4;

/** How a starting program uses its databases. The caller's thread and the bridge's thread share the counters. */
export class Activity {
  readonly counters: Int32Array;

  constructor(counters: Int32Array = new Int32Array(new SharedArrayBuffer(16))) {
    this.counters = counters;
  }

  /** Whether a statement is running or a transaction is open. */
  get isBusy(): boolean {
    return Atomics.load(this.counters, BUSY_CONNECTIONS) > 0;
  }

  /** The number of transactions and single statements that have ended. */
  get completed(): number {
    return Atomics.load(this.counters, COMPLETED);
  }

  get phase(): number {
    return Atomics.load(this.counters, PHASE);
  }

  /** Moves on to a phase, unless the other thread has already moved further. */
  enter(phase: number): void {
    for (let earlier = 0; earlier < phase; earlier++)
      Atomics.compareExchange(this.counters, PHASE, earlier, phase);
  }

  /** Whether the program has written while it was starting without the lock. */
  get hasWrittenLate(): boolean {
    return Atomics.load(this.counters, WROTE_LATE) === 1;
  }

  noteWrite(): void {
    const { phase } = this;
    if (phase >= WITHOUT_LOCK && phase < STARTED) Atomics.store(this.counters, WROTE_LATE, 1);
  }

  noteCompleted(): void {
    Atomics.add(this.counters, COMPLETED, 1);
  }

  /** Returns the function through which one connection reports whether it is busy. */
  reporter(): (isBusy: boolean) => void {
    let wasBusy = false;
    return (isBusy) => {
      if (isBusy === wasBusy) return;
      wasBusy = isBusy;
      if (!isBusy) this.noteCompleted();
      Atomics.add(this.counters, BUSY_CONNECTIONS, isBusy ? 1 : -1);
    };
  }
}

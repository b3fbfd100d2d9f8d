const BUSY_CONNECTIONS = 0;
const COMPLETED = 1;
const PHASE = 2;
const TIMED_OUT = 3;
const WROTE_LATE = 4;

/** Values of `phase`, which is 0 until the program gets its turn to start. */
export const IN_TURN = 1;
export const STARTED = 2;

/** How a starting program uses its databases. The caller's thread and the bridge's thread share the counters. */
export class Activity {
  readonly counters: Int32Array;

  constructor(counters: Int32Array = new Int32Array(new SharedArrayBuffer(20))) {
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

  set phase(phase: number) {
    Atomics.store(this.counters, PHASE, phase);
  }

  /** Ends the turn of a program that has not shown that it has started. */
  timeOut(): void {
    Atomics.store(this.counters, TIMED_OUT, 1);
    this.phase = STARTED;
  }

  /** Whether the program has written after `timeOut`. */
  get hasWrittenLate(): boolean {
    return Atomics.load(this.counters, WROTE_LATE) === 1;
  }

  noteWrite(): void {
    if (Atomics.load(this.counters, TIMED_OUT) === 1) Atomics.store(this.counters, WROTE_LATE, 1);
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

/** A pending call of `Clock.after`. */
export interface Timer {
  cancel(): void;
  /** Lets the process exit even though this timer is pending. Missing if it has no delay, or time is simulated. */
  unref?(): void;
}

/** The source of time and timers. Only the folder `platform` uses the system's clock, so that time can be simulated. */
export interface Clock {
  /** Monotonic milliseconds, with a fraction; the origin has no meaning. */
  now(): number;
  /** Wall-clock time in ms since 1970, for timestamps that users see. Use `now` to measure durations. */
  wallMs(): number;
  /** Calls `run` once after at least `delayMs`, unless cancelled. A delay of 0 runs it after the current events. */
  after(delayMs: number, run: () => void): Timer;
}

/** Waits for `delayMs`. No deadline or signal ends the wait. */
export function pause(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => clock.after(delayMs, resolve));
}

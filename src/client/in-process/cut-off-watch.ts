import { type Clock, must, type Timer } from '../../common/base/index.ts';
import type { EndListener } from '../call.ts';

/** A read that has waited from one check to the next makes the client try the way to the leader. */
const CHECK_MS = 200;
/** Time limit for that, in which a stalled connection can be replaced. */
const TRY_MS = 2_000;

export interface WaitingRead extends EndListener {
  /** Position in the list of the watch, from 1; 0 = not in the list. */
  position: number;
  /** Sends the read elsewhere. */
  giveUp(): void;
}

/**
 * Releases the reads that wait for the node in this process, if that node is cut off from the leader while a relay
 * works. The node itself would refuse them only after seconds.
 */
export class CutOffWatch {
  readonly #clock: Clock;
  readonly #worksThroughRelay: (timeoutMs: number) => Promise<boolean>;
  /** In no order. A Set would keep ended reads alive through its old tables, and so make each garbage collection slow. */
  readonly #waiting: WaitingRead[] = [];
  /** One timer serves all reads, since most are confirmed in less time than it takes to set and cancel one. */
  #timer: Timer | undefined;
  #trying: Promise<void> | undefined;

  constructor(clock: Clock, worksThroughRelay: (timeoutMs: number) => Promise<boolean>) {
    this.#clock = clock;
    this.#worksThroughRelay = worksThroughRelay;
  }

  add(read: WaitingRead): void {
    read.position = this.#waiting.push(read);
    if (this.#timer === undefined) this.#checkLater();
  }

  /** Call this when a read ends. Further calls have no effect. */
  remove(read: WaitingRead): void {
    if (read.position === 0) return;
    const last = must(this.#waiting.pop());
    if (last !== read) this.#waiting[read.position - 1] = last;
    last.position = read.position;
    read.position = 0;
  }

  #checkLater(): void {
    const earlier = [...this.#waiting];
    this.#timer = this.#clock.after(CHECK_MS, () => {
      this.#timer = undefined;
      if (earlier.some(({ position }) => position !== 0)) void this.tryRelay();
      if (this.#waiting.length > 0) this.#checkLater();
    });
    this.#timer.unref?.();
  }

  /** Resolves once the client knows whether it needs a relay to reach the leader, or has found no leader. */
  tryRelay(): Promise<void> {
    this.#trying ??= this.#worksThroughRelay(TRY_MS).then((works) => {
      this.#trying = undefined;
      if (works) for (const read of [...this.#waiting]) read.giveUp();
    });
    return this.#trying;
  }
}

import type { Clock, Timer } from '../../../common/base/index.ts';
import {
  type ConnectionFacts,
  type Effects,
  Liveness,
  type LivenessEffect,
  type LivenessTimer,
  TIMER_MS,
} from './liveness.ts';

export type LivenessAction = Exclude<LivenessEffect, LivenessTimer>;

/** Runs a connection's `Liveness` on a clock, and hands its other effects to `act`. */
export class LivenessWatch {
  readonly #liveness: Liveness;
  readonly #clock: Clock;
  readonly #act: (action: LivenessAction) => void;
  #step: Timer | undefined;
  #checkOrKeepAlive: Timer | undefined;

  constructor(clock: Clock, facts: ConnectionFacts, act: (action: LivenessAction) => void) {
    this.#liveness = new Liveness(facts);
    this.#clock = clock;
    this.#act = act;
  }

  get view(): Readonly<Pick<Liveness, 'state' | 'quietMs' | 'receivedAt'>> {
    return this.#liveness;
  }

  /** Whether new requests must wait for the answer to a probe. */
  get isProbing(): boolean {
    const { state } = this.#liveness;
    return state === 'probing' || state === 'stalled';
  }

  greeted(): void {
    this.#carryOut(this.#liveness.greeted());
  }

  received(): void {
    this.#liveness.received(this.#clock.now());
  }

  wanted(): void {
    this.#carryOut(this.#liveness.wanted(this.#clock.now()));
  }

  sent(): void {
    this.#carryOut(this.#liveness.sent());
  }

  closed(): void {
    this.#liveness.closed();
    this.#step?.cancel();
    this.#checkOrKeepAlive?.cancel();
  }

  #carryOut(effects: Effects): void {
    for (const effect of effects) {
      // An earlier effect may have closed the connection.
      if (this.#liveness.state === 'closed') return;
      if (effect === 'step') this.#step = this.#start(effect);
      else if (effect === 'check' || effect === 'keep-alive') {
        this.#checkOrKeepAlive?.cancel();
        this.#checkOrKeepAlive = this.#start(effect);
      } else this.#act(effect);
    }
  }

  #start(name: LivenessTimer): Timer {
    const fire = (): void => this.#carryOut(this.#liveness.fired(name, this.#clock.now()));
    const timer = this.#clock.after(TIMER_MS[name], fire);
    if (name === 'keep-alive') timer.unref?.();
    return timer;
  }
}

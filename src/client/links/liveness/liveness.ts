import { assert } from '../../../common/base/index.ts';

/** A node that sends nothing for this long while requests are pending is probed: it may be dead, or just busy. */
export const SILENT_MS = 1_000;
/** After this much silence the other nodes are asked who leads, so that they are connected before an election ends. */
const SUSPECT_MS = 500;
/** A probe is overdue after this time, and the client then looks for another route to the node. */
const STALLED_MS = 200;
/** A connection that was silent for this long is probed before the next request, which might otherwise get lost. */
const IDLE_MS = 3_000;

/**
 * The length of each timer. Silence is counted in steps and not read from the clock, because after a pause of this process a
 * timer fires before the data that has arrived meanwhile is read. So a pause of any length counts as one step.
 */
export const TIMER_MS = {
  /** Runs while requests are unanswered. */
  step: 100,
  /** Runs from a probe until its answer has been noticed. */
  check: 500,
  /** Runs while `check` does not, since network devices may forget a connection without traffic. */
  'keep-alive': 20_000,
} as const;
export type LivenessTimer = keyof typeof TIMER_MS;

/**
 * Number of checks without an answer to a probe before the connection is closed. `writes` applies while writes or
 * transactions are in progress, or while the probe is queued behind a large request. Otherwise `reads` does.
 */
const CHECKS = { reads: 4, writes: 20 } as const;

/**
 * - `heard`: nothing is overdue.
 * - `suspect`: requests have been without any answer for `SUSPECT_MS`.
 * - `probing`: a probe is unanswered. New requests wait, since a write would extend the time that the probe is given.
 * - `stalled`: the same, and its answer is overdue.
 * - `closed`: for good.
 */
export type LivenessState = 'heard' | 'suspect' | 'probing' | 'stalled' | 'closed';

const NEXT_STATES: Readonly<Record<LivenessState, readonly LivenessState[]>> = {
  heard: ['suspect', 'probing', 'closed'],
  suspect: ['heard', 'probing', 'closed'],
  probing: ['heard', 'stalled', 'closed'],
  stalled: ['heard', 'closed'],
  closed: [],
};

/** What the owner must do, in order. The name of a timer starts it. `check` and `keep-alive` replace each other. */
export type LivenessEffect =
  LivenessTimer | 'probe' | 'report-silence' | 'report-stall' | 'give-up';
export type Effects = readonly LivenessEffect[];
const NOTHING: Effects = [];

/** What the machine may ask about its connection. */
export interface ConnectionFacts {
  readonly isRelayed: boolean;
  /** Number of requests that the node still has to answer, with probes. */
  unanswered(): number;
  /** Whether closing it would fail a write, a transaction or a dedicated connection. */
  isNeeded(): boolean;
  /** Bytes that have not left this host yet. */
  leftToSend(): number;
}

/** The probe that is unanswered. */
interface Probe {
  /** The silence that had been counted when it was sent. */
  readonly sentAtQuietMs: number;
  /** True if unsent data was ahead of it. */
  readonly isBehind: boolean;
  checks: number;
  /** The unsent bytes at the last check. */
  leftToSend: number;
}

/** Decides whether the node at the other end of a connection is alive. Events go in, effects come out; it has no clock or timer. */
export class Liveness {
  readonly #facts: ConnectionFacts;
  /** Only `#enter` changes it. */
  state: LivenessState = 'heard';
  /** For how long requests have been without any answer. Only this class changes it. */
  quietMs = 0;
  /** When the last bytes arrived. Only this class changes it. */
  receivedAt = 0;
  #isStepping = false;
  /** Set exactly in the states `probing` and `stalled`. */
  #probe: Probe | undefined;

  constructor(facts: ConnectionFacts) {
    this.#facts = facts;
  }

  #enter(state: LivenessState, probe?: Probe): void {
    assert(
      NEXT_STATES[this.state].includes(state),
      () => `a ${this.state} connection cannot become ${state}`,
    );
    assert(
      (probe !== undefined) === (state === 'probing' || state === 'stalled'),
      'a probe outside of its states',
    );
    this.state = state;
    this.#probe = probe;
  }

  /** The node has answered the handshake. */
  greeted(): Effects {
    return ['keep-alive'];
  }

  /** Any bytes count as the answer to a probe. */
  received(nowMs: number): void {
    this.receivedAt = nowMs;
    this.quietMs = 0;
    if (this.state !== 'heard') this.#enter('heard');
  }

  /** A request is about to be sent. The keep-alive timer may be late, if this process was paused. */
  wanted(nowMs: number): Effects {
    return nowMs - this.receivedAt >= IDLE_MS ? this.#sendProbe() : NOTHING;
  }

  /** A request has been sent. */
  sent(): Effects {
    if (this.#isStepping || this.state === 'closed') return NOTHING;
    this.#isStepping = true;
    return ['step'];
  }

  closed(): void {
    this.#enter('closed');
  }

  fired(timer: LivenessTimer, nowMs: number): Effects {
    assert(this.state !== 'closed', 'a timer of a closed connection has fired');
    if (timer === 'step') return this.#step();
    if (timer === 'check') return this.#check();
    const isDue = nowMs - this.receivedAt >= TIMER_MS['keep-alive'];
    return ['keep-alive', ...(isDue ? this.#sendProbe() : NOTHING)];
  }

  #step(): Effects {
    assert(this.#isStepping, 'a step that was not asked for');
    this.#isStepping = this.#facts.unanswered() > 0;
    if (!this.#isStepping) return NOTHING;
    this.quietMs += TIMER_MS.step;
    const { quietMs } = this;
    const effects: LivenessEffect[] = ['step'];
    // A frozen relay causes no election that would end the wait, so a relayed connection is probed sooner.
    if (quietMs >= (this.#facts.isRelayed ? SUSPECT_MS : SILENT_MS))
      effects.push(...this.#sendProbe());
    if (quietMs < SUSPECT_MS) return effects;
    if (quietMs % SUSPECT_MS === 0) effects.push('report-silence');
    const probe = this.#probe;
    if (this.state === 'heard') this.#enter('suspect');
    else if (
      this.state === 'probing' &&
      probe !== undefined &&
      quietMs >= probe.sentAtQuietMs + STALLED_MS
    )
      this.#enter('stalled', probe);
    if (this.state === 'stalled') effects.push('report-stall');
    return effects;
  }

  #sendProbe(): Effects {
    if (this.#probe !== undefined || this.state === 'closed') return NOTHING;
    const leftToSend = this.#facts.leftToSend();
    this.#enter('probing', {
      sentAtQuietMs: this.quietMs,
      isBehind: leftToSend > 0,
      checks: 0,
      leftToSend,
    });
    return ['probe', 'check', ...this.sent()];
  }

  #check(): Effects {
    const probe = this.#probe;
    if (probe === undefined) return ['keep-alive'];
    const leftToSend = this.#facts.leftToSend();
    // While data ahead of the probe is still being sent, the wait for its answer begins again.
    probe.checks = leftToSend < probe.leftToSend ? 0 : probe.checks + 1;
    probe.leftToSend = leftToSend;
    const limit = probe.isBehind || this.#facts.isNeeded() ? CHECKS.writes : CHECKS.reads;
    return probe.checks < limit ? ['check'] : ['give-up'];
  }
}

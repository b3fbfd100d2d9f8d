import type { Database } from '../../../src/client/index.ts';
import type { Clock, Random } from '../../../src/common/base/index.ts';
import type { Mix } from './mix.ts';
import type { PlainClient } from './plain-client.ts';
import type { ParticipantHost } from './schema-copy.ts';
import type { Actor } from './workload.ts';

/** Number of operations in a rush of a client. */
const RUSH_OPERATIONS = 4;

/** A client that runs random operations one after another. */
export class Client implements Actor {
  readonly number: number;
  readonly database: Database;
  readonly pipelined: Database | undefined;
  readonly isConcurrent: boolean | undefined;
  readonly random: Random;
  readonly plainSession: () => Promise<PlainClient | undefined>;
  readonly participants: ParticipantHost | undefined;
  readonly willStall: Actor['willStall'];
  readonly #mix: Pick<Mix, 'step'>;
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #thinkMs: number;
  #stopped = false;
  /** The remaining operations of a rush, and the number that chooses their workload. */
  #rush = { left: 0, draw: 0 };
  /** True while the client starts no operation until the next rush. */
  #isHeld = false;
  #wake: () => void = () => undefined;

  constructor(parts: {
    readonly number: number;
    readonly database: Database;
    readonly pipelined?: Database | undefined;
    readonly isConcurrent?: boolean | undefined;
    readonly random: Random;
    readonly mix: Pick<Mix, 'step'>;
    readonly clock: Pick<Clock, 'now' | 'after'>;
    readonly thinkMs: number;
    readonly plainSession: () => Promise<PlainClient | undefined>;
    readonly participants?: ParticipantHost | undefined;
    readonly willStall?: Actor['willStall'];
  }) {
    this.number = parts.number;
    this.database = parts.database;
    this.pipelined = parts.pipelined;
    this.isConcurrent = parts.isConcurrent;
    this.random = parts.random;
    this.#mix = parts.mix;
    this.#clock = parts.clock;
    this.#thinkMs = parts.thinkMs;
    this.plainSession = parts.plainSession;
    this.participants = parts.participants;
    this.willStall = parts.willStall;
  }

  async run(): Promise<void> {
    while (!this.#stopped) {
      if (this.#isHeld) await this.#rest();
      else if (this.#rush.left > 0) {
        this.#rush.left--;
        await this.#mix.step(this, this.#rush.draw);
      } else {
        await this.#mix.step(this);
        await this.#rest();
      }
    }
  }

  /**
   * The next operations follow at once, without pauses, and equal `draw` values choose the same workload. Wrong answers
   * of a leader in its last moments show only if answers depend on each other's writes.
   */
  rush(draw: number): void {
    this.#rush = { left: RUSH_OPERATIONS, draw };
    this.#isHeld = false;
    this.#wake();
  }

  /** Starts no operation until the next rush, so that it is not stuck in an earlier one then. */
  hold(): void {
    this.#isHeld = true;
  }

  /** A pause between two operations, which a rush ends. */
  #rest(): Promise<void> {
    return Promise.race([this.pause(), new Promise<void>((resolve) => (this.#wake = resolve))]);
  }

  stop(): void {
    this.#stopped = true;
  }

  now(): number {
    return this.#clock.now();
  }

  pause(ms = this.random.float() * 2 * this.#thinkMs): Promise<void> {
    return new Promise((resolve) => this.#clock.after(ms, resolve));
  }
}

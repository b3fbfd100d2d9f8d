import { type Clock, IdTable, type LogIndex } from '../../common/base/index.ts';

/** Gets the index up to which everything acknowledged before the question is committed; undefined = no answer. */
export type IndexAsker = (index: LogIndex | undefined) => void;

/** Maximum number of rounds at the same time. Further reads wait and share the next one. */
const ROUNDS = 2;
/**
 * Time after which a second round may begin beside the first, in ms. If peers are near, the first has ended by then,
 * and reads collect for the next one. If peers are far away, no read waits for a whole round before its own.
 */
const APART_MS = 1;

/** Collects reads into rounds. A round serves every read that arrived before it began (M6). */
export class ReadRounds {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #begin: (tag: number) => void;
  readonly #running = new IdTable<readonly IndexAsker[]>();
  #waiting: IndexAsker[] = [];
  #isGathering = false;
  #tag = 0;
  count = 0;
  #begunAt = Number.NEGATIVE_INFINITY;

  /** `begin` passes a `read` with this tag to the core. */
  constructor(clock: Pick<Clock, 'now' | 'after'>, begin: (tag: number) => void) {
    this.#clock = clock;
    this.#begin = begin;
  }

  ask(asker: IndexAsker): void {
    this.#waiting.push(asker);
    this.#gather(1);
  }

  /** The round is over. `index` undefined = leadership was not confirmed. */
  ended(tag: number, index: LogIndex | undefined): void {
    const askers = this.#running.get(tag) ?? [];
    this.#running.delete(tag);
    // Clients that get an answer now usually ask again at once. Their requests share the round of those that wait.
    if (this.#waiting.length > 0) this.#gather(2);
    for (const asker of askers) asker(index);
  }

  /** Starts a round after this number of turns of the event loop, which may bring more reads for the same round. */
  #gather(times: number): void {
    if (this.#isGathering) return;
    this.#isGathering = true;
    this.#clock.after(0, () => {
      this.#isGathering = false;
      if (times > 1) this.#gather(times - 1);
      else this.#next();
    });
  }

  #next(): void {
    if (this.#waiting.length === 0 || this.#running.size >= ROUNDS) return;
    const now = this.#clock.now();
    if (this.#running.size > 0 && now - this.#begunAt < APART_MS) return;
    const tag = ++this.#tag;
    this.#begunAt = now;
    this.#running.set(tag, this.#waiting);
    this.#waiting = [];
    this.count++;
    this.#begin(tag);
  }
}

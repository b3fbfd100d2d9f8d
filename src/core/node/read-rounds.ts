import { IdTable, type LogIndex } from '../../common/base/index.ts';
import type { NodeContext } from './context.ts';

/** Receives a read index, which covers every write acknowledged before it was requested; undefined = failed. */
export type IndexAsker = (index: LogIndex | undefined) => void;

/** Maximum number of rounds at the same time. Further reads wait and share the next one. */
const ROUNDS = 2;
/**
 * Time after which a second round may overlap the first, in ms. With nearby peers the first has ended by then, and
 * reads are batched for the next. With distant peers, no read waits for a whole round before its own starts.
 */
const APART_MS = 1;

/** Batches reads into heartbeat rounds that confirm leadership. A round serves the reads that preceded it (M6). */
export class ReadRounds {
  readonly #node: NodeContext;
  readonly #running = new IdTable<readonly IndexAsker[]>();
  #waiting: IndexAsker[] = [];
  #isGathering = false;
  #begunAt = Number.NEGATIVE_INFINITY;

  constructor(node: NodeContext) {
    this.#node = node;
  }

  ask(asker: IndexAsker): void {
    this.#waiting.push(asker);
    this.#gather(1);
  }

  /** The round is over. `index` undefined = leadership was not confirmed. */
  ended(tag: number, index: LogIndex | undefined): void {
    const askers = this.#running.take(tag) ?? [];
    // Clients answered now usually read again at once. Wait a little, so that those reads join the next round.
    if (this.#waiting.length > 0) this.#gather(2);
    for (const asker of askers) asker(index);
  }

  /** Starts a round after this number of turns of the event loop, which may bring more reads for the same round. */
  #gather(times: number): void {
    if (this.#isGathering) return;
    this.#isGathering = true;
    this.#node.options.clock.after(0, () => {
      this.#isGathering = false;
      if (times > 1) this.#gather(times - 1);
      else this.#next();
    });
  }

  #next(): void {
    if (this.#waiting.length === 0 || this.#running.size >= ROUNDS) return;
    const now = this.#node.options.clock.now();
    if (this.#running.size > 0 && now - this.#begunAt < APART_MS) return;
    const tag = this.#running.add(this.#waiting);
    this.#begunAt = now;
    this.#waiting = [];
    this.#node.counters.readRounds++;
    this.#node.consensus.step({ kind: 'read', tag });
  }
}

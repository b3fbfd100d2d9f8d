import { IdTable, type LogIndex } from '../../common/base/index.ts';
import type { Proof } from '../../common/paths/index.ts';
import type { NodeContext } from './context.ts';

/** Receives a proof of a moment after it was requested; undefined = none was obtained. */
export type ProofCallback = (proof: Proof | undefined) => void;

/** Receives a read index, which covers every write acknowledged before it was requested; undefined = failed. */
export type ReadIndexCallback = (index: LogIndex | undefined) => void;

/** Maximum number of concurrent heartbeat rounds that confirm leadership. Further reads wait and share the next one. */
const ROUNDS = 2;
/**
 * Time in ms after which a second heartbeat round for reads may overlap the first. With nearby peers the first has
 * ended by then, so reads are batched. With distant peers, no read waits for a whole round before its own starts.
 */
const APART_MS = 1;

/** Batches reads into heartbeat rounds that confirm leadership. A round serves the reads that preceded it (M6). */
export class ReadRounds {
  readonly #node: NodeContext;
  readonly #running = new IdTable<readonly ProofCallback[]>();
  #waiting: ProofCallback[] = [];
  #isGathering = false;
  #begunAt = Number.NEGATIVE_INFINITY;

  constructor(node: NodeContext) {
    this.#node = node;
  }

  ask(asker: ProofCallback): void {
    this.#waiting.push(asker);
    this.#gather(1);
  }

  /** Answers the reads of a finished heartbeat round. `proof` is undefined if leadership was not confirmed. */
  ended(tag: number, proof: Proof | undefined): void {
    const askers = this.#running.take(tag) ?? [];
    // Clients answered now usually read again at once. Wait a little, so that those reads join the next round.
    if (this.#waiting.length > 0) this.#gather(2);
    for (const asker of askers) asker(proof);
  }

  /** Starts a heartbeat round after `times` iterations of the event loop, so that more reads can arrive and share it. */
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

import { QuorateError } from '../common/base/index.ts';

/** Limits connections or streams, in total and per address, so that one client cannot lock out all others. */
export class Places {
  readonly max: number;
  readonly #maxPerClient: number;
  readonly #perClient = new Map<string, number>();
  #taken = 0;

  constructor(max: number, maxPerClient: number) {
    this.max = max;
    this.#maxPerClient = maxPerClient;
  }

  /** Counts a connection or stream of this client until `leave`. Returns false if a limit is reached. */
  enter(client: string): boolean {
    const here = this.#perClient.get(client) ?? 0;
    if (this.#taken >= this.max || here >= this.#maxPerClient) return false;
    this.#taken++;
    this.#perClient.set(client, here + 1);
    return true;
  }

  leave(client: string): void {
    this.#taken--;
    const left = (this.#perClient.get(client) ?? 1) - 1;
    if (left === 0) this.#perClient.delete(client);
    else this.#perClient.set(client, left);
  }
}

/** Counts a stream against the limits, and returns the function that releases it. Throws TOO_MANY_STREAMS. */
export function enterStream(streams: Places, client: string): () => void {
  if (streams.enter(client)) return () => streams.leave(client);
  const message = `too many streams are open: there are places for ${streams.max}, and one address may have half of them`;
  throw new QuorateError('TOO_MANY_STREAMS', message, { retryable: true, outcome: 'rolled-back' });
}

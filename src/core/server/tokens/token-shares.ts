import { failureOf, type Limits, QuorateError } from '../../../common/base/index.ts';
import {
  Capacity,
  type Consumer,
  enterRequest,
  type MemoryBudget,
  MemoryReservation,
  memoryBudget,
  ShareExceeded,
  StreamCapacity,
} from '../../../common/rights/index.ts';
import type { ShareEntry, TokenShare } from '../session-context.ts';

/** Shorter requests need no share of the memory, so that a token which has used its up can still commit. */
const SHORT_BYTES = 1024;

/** What all connections of tokens have open at this node. The limits and the shares are those of the HTTP port. */
export class TokenShares {
  readonly #streams: StreamCapacity;
  readonly #requests: Capacity;
  readonly #memory: MemoryBudget;

  constructor(limits: Limits) {
    this.#streams = new StreamCapacity(limits);
    this.#requests = new Capacity(limits.connections, limits.connectionsPerAddress);
    this.#memory = memoryBudget(limits);
  }

  of(consumer: Consumer): TokenShare {
    return {
      enterStream: (database) => entryOf(() => this.#streams.enter(consumer, database)),
      enterRequest: (bytes, isOnStream) =>
        entryOf(() => this.#enterRequest(consumer, bytes, isOnStream)),
    };
  }

  #enterRequest(consumer: Consumer, bytes: number, isOnStream: boolean): () => void {
    // A stream runs one request at a time, and is counted itself. So writes that wait cannot keep out a COMMIT.
    const leave = isOnStream ? () => undefined : enterRequest(this.#requests, consumer);
    if (bytes < SHORT_BYTES) return leave;
    const memory = new MemoryReservation(this.#memory, consumer.tenant);
    if (!memory.take(bytes)) {
      leave();
      throw new ShareExceeded('TOO_MANY_REQUESTS', 'bytes in unanswered requests');
    }
    return () => {
      leave();
      memory.release();
    };
  }
}

function entryOf(enter: () => () => void): ShareEntry {
  try {
    return enter();
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    return failureOf(error);
  }
}

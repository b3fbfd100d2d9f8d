import { addToCount, type Limits, QuorateError, SharedLimit, type Sharing } from '../base/index.ts';

/** A token may hold only as much of a port's limit as it leaves free, so that others still get in (S21). */
export const TOKEN_SHARING: Sharing = { share: 1 / 2 };

/** Who asks for a connection or stream. */
export interface Consumer {
  /** The client's IP address. */
  readonly client: string;
  /** See `Rights.tenant`. */
  readonly tenant: string;
}

/**
 * Limits connections or streams in total, per address and per token, so that one client cannot lock out all others.
 *
 * A token may hold only as many as it leaves free. Of 512, the first greedy token gets 256 and the next one 128, so
 * there is room for ordinary tenants even beside several greedy ones behind the same proxy.
 */
export class Capacity {
  readonly max: number;
  readonly #maxPerClient: number;
  readonly #keptFromTokens: number;
  readonly #perClient = new Map<string, number>();
  readonly #perTenant: SharedLimit<string>;

  /** `keptFromTokens`: how many stay free for administrators, however many tokens there are. */
  constructor(max: number, maxPerClient: number, keptFromTokens = 0) {
    this.#keptFromTokens = keptFromTokens;
    this.max = max;
    this.#maxPerClient = maxPerClient;
    this.#perTenant = new SharedLimit(max, TOKEN_SHARING);
  }

  /** Counts a connection or stream until `leave`, or returns the limit that is reached. */
  enter(consumer: Consumer): 'entered' | 'full' | 'share' {
    const here = this.#perClient.get(consumer.client) ?? 0;
    const free = Math.min(this.max - this.#perTenant.total, this.#maxPerClient - here);
    if (free <= 0) return 'full';
    if (consumer.tenant !== '' && !this.#isWithinShare(consumer.tenant, free)) return 'share';
    this.#count(consumer, 1);
    return 'entered';
  }

  /** `free` is what the client's address may still take, which is less than the whole port has left. */
  #isWithinShare(tenant: string, free: number): boolean {
    const tokens = this.#perTenant;
    const allowed = tokens.allowed(tenant, tokens.total + free);
    return free > this.#keptFromTokens && tokens.heldBy(tenant) < allowed;
  }

  leave(consumer: Consumer): void {
    this.#count(consumer, -1);
  }

  #count({ client, tenant }: Consumer, change: 1 | -1): void {
    addToCount(this.#perClient, client, change);
    this.#perTenant.add(tenant, change);
  }
}

const RETRY = { retryable: true, outcome: 'rolled-back' } as const;

/** A token has used up its share. Its HTTP status is 429, since after a 503 a load balancer may avoid the node for all. */
export class ShareExceeded extends QuorateError {
  constructor(
    code: 'TOO_MANY_CONNECTIONS' | 'TOO_MANY_STREAMS' | 'TOO_MANY_REQUESTS',
    what: string,
  ) {
    super(
      code,
      `this token has too many ${what}: one token may use at most half of the capacity that other clients are not using`,
      RETRY,
    );
  }
}

/**
 * Limits the open streams. A write keeps its stream while it waits for the write lock, so busy databases can use up the
 * limit. A database that has only a few streams then gets further ones from a reserve.
 */
export class StreamCapacity {
  readonly #shared: Capacity;
  readonly #reserve: Capacity;
  readonly #reservePerDatabase: number;
  readonly #perDatabase = new Map<string, number>();

  constructor({
    streamsPerConnection,
    connections,
  }: Pick<Limits, 'streamsPerConnection' | 'connections'>) {
    // All HTTP streams are multiplexed over one connection to the node, so that connection's stream limit applies.
    this.#shared = new Capacity(streamsPerConnection, streamsPerConnection / 2);
    this.#reserve = new Capacity(connections, connections);
    // This is less than the node's own reserve, since each waiting request also takes an HTTP connection.
    this.#reservePerDatabase = Math.ceil(streamsPerConnection / 128);
  }

  /** Counts a stream against the limits, and returns the function that releases it. Throws TOO_MANY_STREAMS. */
  enter({ client, tenant }: Consumer, database: string): () => void {
    const consumer = { client, tenant };
    const capacity = this.#enterEither(consumer, database);
    addToCount(this.#perDatabase, database, 1);
    return () => {
      capacity.leave(consumer);
      addToCount(this.#perDatabase, database, -1);
    };
  }

  #enterEither(consumer: Consumer, database: string): Capacity {
    const answer = this.#shared.enter(consumer);
    if (answer === 'entered') return this.#shared;
    const hasFew = (this.#perDatabase.get(database) ?? 0) < this.#reservePerDatabase;
    if (hasFew && this.#reserve.enter(consumer) === 'entered') return this.#reserve;
    if (answer === 'share') throw new ShareExceeded('TOO_MANY_STREAMS', 'open streams');
    const message = `too many streams are open: the limit is ${this.#shared.max} in total, and half of that for one client IP address`;
    throw new QuorateError('TOO_MANY_STREAMS', message, RETRY);
  }
}

/**
 * Counts a request in progress, or a WebSocket, against its token's share of the connections, and returns the function
 * that releases it. Idle HTTP connections belong to no token, since a proxy uses them for all. Throws TOO_MANY_REQUESTS.
 */
export function enterRequest(requests: Capacity, { client, tenant }: Consumer): () => void {
  if (tenant === '') return () => undefined;
  if (requests.enter({ client, tenant }) === 'entered')
    return () => requests.leave({ client, tenant });
  throw new ShareExceeded('TOO_MANY_REQUESTS', 'unanswered requests');
}

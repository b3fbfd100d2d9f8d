import { type Account, ConnectionLimit } from './connection-limit.ts';

/** Limit on the bytes of a connection's unanswered requests. */
const IN_FLIGHT_BYTES = 128 * 1024 * 1024;

/** What an unanswered request counts against the limits of its connection. */
export interface Usage {
  /** '' if the request has no database. */
  readonly database: string;
  /** Length of the request's message, and the account that it is charged to. */
  readonly bytes: number;
  readonly bytesAccount: Account;
}

export const NO_DATABASE: Usage = { database: '', bytes: 0, bytesAccount: '' };

/** Limits the number and the size of a connection's unanswered requests. */
export class InFlight {
  readonly #requests: ConnectionLimit;
  readonly #bytes = new ConnectionLimit(IN_FLIGHT_BYTES);

  constructor(requestsMax: number) {
    // With fewer than 2, a request that waits for the write lock could block the COMMIT.
    this.#requests = new ConnectionLimit(Math.max(2, requestsMax));
  }

  get requestsMax(): number {
    return this.#requests.limit;
  }

  /** Returns why one more request does not fit; undefined = it does. */
  refusal({ database, bytes, bytesAccount }: Usage): string | undefined {
    if (this.#requests.allows(database, 1) && this.#bytes.allows(bytesAccount, bytes))
      return undefined;
    return `too many requests are in flight on this connection; the limits are ${this.requestsMax} requests and ${IN_FLIGHT_BYTES} bytes`;
  }

  count({ database, bytes, bytesAccount }: Usage, change: 1 | -1): void {
    this.#requests.add(database, change);
    this.#bytes.add(bytesAccount, change * bytes);
  }
}

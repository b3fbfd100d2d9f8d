import { randomBytes } from 'node:crypto';
import { type Clock, setNewest } from '../../common/base/index.ts';

const VALID_MS = 60_000;
const TICKETS_MAX = 100;

/**
 * Passes a token to a browser without putting it into a URL, which other users of the host can see and which stays
 * in the browser history. The URL contains a ticket instead, valid for one use within a minute.
 */
export class Tickets {
  readonly #clock: Clock;
  readonly #tokens = new Map<string, { readonly token: string; readonly until: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  issue(token: string): string {
    const ticket = randomBytes(24).toString('base64url');
    setNewest(this.#tokens, ticket, { token, until: this.#clock.now() + VALID_MS }, TICKETS_MAX);
    return ticket;
  }

  /** Returns undefined if the ticket is invalid or has expired. */
  redeem(ticket: string): string | undefined {
    const found = this.#tokens.get(ticket);
    this.#tokens.delete(ticket);
    return found !== undefined && found.until > this.#clock.now() ? found.token : undefined;
  }
}

import {
  BoundedCache,
  type Clock,
  hangUp,
  LIMITS,
  messageOf,
  type Network,
  sameAddress,
} from '../../../common/base/index.ts';
import { relayHandshake } from '../../../common/wire/index.ts';
import { closedError } from '../../call-errors.ts';
import type { RelayChoice } from './relay-choice.ts';
import { type Destination, type Dialler, RouteAttempts } from './route-attempts.ts';
import { firstRoute, type Route } from './route-race.ts';

const FAILURES_MAX = 256;

interface Failure {
  readonly at: number;
  readonly reason: string;
}

/** Opens connections to members: directly if possible, and otherwise through a node that relays them. */
export class Routes implements Dialler {
  readonly clock: Clock;
  readonly choice: RelayChoice;
  readonly #network: Pick<Network, 'dial'>;
  readonly #token: string | undefined;
  /** The last failure of each relay for each member, by "MEMBER RELAY". */
  readonly #failures = new BoundedCache<string, Failure>(FAILURES_MAX);
  readonly #closing = new AbortController();

  constructor(network: Pick<Network, 'dial'>, clock: Clock, choice: RelayChoice, token?: string) {
    this.#network = network;
    this.clock = clock;
    this.choice = choice;
    this.#token = token;
  }

  /** Resolves to the first route that opens. If none does, rejects with the error of the direct one. */
  async any(destination: Destination): Promise<Route> {
    const attempts = new RouteAttempts(this, destination);
    const route = await firstRoute(attempts, this.clock, this.#closing.signal);
    if (route !== undefined) return route;
    const { member } = destination;
    const why = this.whyNotRelayed(member) || `no node relays to ${member}`;
    throw attempts.directError ?? new Error(why);
  }

  async direct(
    address: string,
    signal: AbortSignal = this.#closing.signal,
    timeoutMs: number = LIMITS.handshakeMs,
  ): Promise<Route> {
    if (signal.aborted) throw closedError('client');
    const connection = await this.#network.dial(address, timeoutMs, signal);
    if (!signal.aborted) return { connection };
    hangUp(connection);
    throw closedError('client');
  }

  async through(address: string, member: string, signal: AbortSignal): Promise<Route> {
    const key = `${member} ${address}`;
    try {
      const { connection } = await this.direct(address, signal);
      const request = { type: 'relay', request: 1, address: member } as const;
      const handshake = { request, token: this.#token, signal };
      const id = await relayHandshake(connection, this.clock, handshake);
      this.#failures.delete(key);
      return { connection, relay: { address, id } };
    } catch (error) {
      const failure = { at: this.clock.now(), reason: messageOf(error) };
      if (!signal.aborted) this.#failures.set(key, failure);
      throw error;
    }
  }

  failedAt(relay: string, member: string): number {
    return this.#failures.get(`${member} ${relay}`)?.at ?? Number.NEGATIVE_INFINITY;
  }

  /** Returns why no relay has led to a member; '' = none was asked. */
  whyNotRelayed(member: string): string {
    const reasons = this.#failures.entries().flatMap(([key, { reason }]) => {
      const [wanted, relay] = key.split(' ');
      return sameAddress(wanted, member) ? `through ${relay}: ${reason}` : [];
    });
    return reasons.length > 0 ? reasons.join('; ') : this.choice.whyNone();
  }

  /** Gives up the attempts to connect, which would keep the process alive if a firewall drops their packets. */
  close(): void {
    this.#closing.abort();
  }
}

import {
  type Clock,
  codeOf,
  hangUp,
  LIMITS,
  messageOf,
  type Network,
  sameAddress,
  setNewest,
} from '../../../common/base/index.ts';
import { relayHandshake } from '../../../common/wire/index.ts';
import { closedError, connectionRefusal } from '../../call-errors.ts';
import type { RelayChoice } from './relay-choice.ts';
import { type Attempt, firstRoute, type Route } from './route-race.ts';

/** A relay that has failed is not asked for the same member this soon, so that its handshakes cannot delay an election. */
const REST_MS = 1_000;
/** A load balancer may choose a node that is frozen or stopping. So it is asked up to this often, at this interval. */
const BALANCER_ATTEMPTS = 3;
const BALANCER_MS = 300;
const FAILURES_MAX = 256;

/** A member, and the ways that may lead to it. */
export interface Destination {
  /** The member's own address. */
  readonly member: string;
  /** The address to dial first; undefined = only relays are asked. */
  readonly direct: string | undefined;
  /** A relay that has stopped passing bytes on. */
  readonly avoid?: string | undefined;
  readonly isWanted?: (() => boolean) | undefined;
}

/** What has been asked of one relay, in the search for one route. */
interface Asked {
  readonly count: number;
  /** Clock.now() in ms from which it may be asked again. */
  readonly againAt: number;
}

/** Opens connections to members: directly if possible, and otherwise through a node that relays them. */
export class Routes {
  readonly #network: Pick<Network, 'dial'>;
  readonly #clock: Clock;
  readonly #choice: RelayChoice;
  readonly #token: string | undefined;
  /** The last failure of each relay for each member, by "MEMBER RELAY". */
  readonly #failures = new Map<string, { readonly at: number; readonly reason: string }>();
  readonly #closing = new AbortController();

  constructor(network: Pick<Network, 'dial'>, clock: Clock, choice: RelayChoice, token?: string) {
    this.#network = network;
    this.#clock = clock;
    this.#choice = choice;
    this.#token = token;
  }

  async direct(
    address: string,
    timeoutMs: number = LIMITS.handshakeMs,
    signal: AbortSignal = this.#closing.signal,
  ): Promise<Route> {
    if (signal.aborted) throw closedError('client');
    return { connection: await this.#network.dial(address, timeoutMs, signal) };
  }

  /** Resolves to the first route that opens. If none does, rejects with the error of the direct one. */
  async any({ member, direct, avoid, isWanted }: Destination): Promise<Route> {
    let directly: 'due' | 'trying' | 'failed' = direct === undefined ? 'failed' : 'due';
    let directError: unknown;
    const asked = new Map<string, Asked>();
    const next = (): Attempt | undefined => {
      if (directly === 'due' && direct !== undefined) {
        directly = 'trying';
        return (signal) =>
          this.direct(direct, LIMITS.handshakeMs, signal).catch((error: unknown) => {
            directly = 'failed';
            directError = error;
            throw error;
          });
      }
      const isWaiting = directly === 'trying';
      const relays = this.#choice.relaysTo(member, avoid, !isWaiting);
      const relay = relays.find((each) => this.#mayAsk(each, member, asked.get(each), isWaiting));
      return relay === undefined ? undefined : (signal) => this.#ask(relay, member, asked, signal);
    };
    // A node that refuses this client's certificate has been reached, and its refusal stands.
    const isOver = (): boolean =>
      connectionRefusal(directError) !== undefined || isWanted?.() === false;
    const route = await firstRoute({ next, isOver }, this.#clock, this.#closing.signal);
    if (route !== undefined) return route;
    throw directError ?? new Error(this.whyNotRelayed(member) || `no node relays to ${member}`);
  }

  /** `isWaiting`: a firewall may keep the direct attempt waiting for seconds, during which the member can come back. */
  #mayAsk(relay: string, member: string, asked: Asked | undefined, isWaiting: boolean): boolean {
    const now = this.#clock.now();
    const failedAt = this.#failures.get(`${member} ${relay}`)?.at ?? Number.NEGATIVE_INFINITY;
    if (asked === undefined) return now >= failedAt + REST_MS;
    return now >= asked.againAt && (isWaiting || asked.count < this.#attemptsAt(relay));
  }

  #attemptsAt(relay: string): number {
    return this.#choice.isForwarded(relay) ? BALANCER_ATTEMPTS : 1;
  }

  async #ask(
    relay: string,
    member: string,
    asked: Map<string, Asked>,
    signal: AbortSignal,
  ): Promise<Route> {
    const count = (asked.get(relay)?.count ?? 0) + 1;
    const mayRepeat = count < this.#attemptsAt(relay);
    const againAfter = (ms: number): unknown =>
      asked.set(relay, { count: asked.get(relay)?.count ?? 0, againAt: this.#clock.now() + ms });
    const waitMs = mayRepeat ? BALANCER_MS : LIMITS.handshakeMs;
    asked.set(relay, { count, againAt: this.#clock.now() + waitMs });
    try {
      const route = await this.#through(relay, member, signal);
      this.#failures.delete(`${member} ${relay}`);
      return route;
    } catch (error) {
      if (signal.aborted) throw error;
      // If the relay itself cannot reach the member, the next node behind a load balancer will hardly do better.
      againAfter(mayRepeat && codeOf(error) !== 'CONNECTION_LOST' ? 0 : REST_MS);
      const failure = { at: this.#clock.now(), reason: messageOf(error) };
      setNewest(this.#failures, `${member} ${relay}`, failure, FAILURES_MAX);
      throw error;
    }
  }

  /** Connects to the member through whichever node answers at `address`, which may be that member. */
  async #through(address: string, member: string, signal: AbortSignal): Promise<Route> {
    const { connection } = await this.direct(address, LIMITS.handshakeMs, signal);
    if (signal.aborted) {
      hangUp(connection);
      throw closedError('connection');
    }
    const request = { type: 'relay', request: 1, address: member } as const;
    const handshake = { request, token: this.#token, signal };
    const id = await relayHandshake(connection, this.#clock, handshake);
    return { connection, relay: { address, id } };
  }

  /** Returns why no relay has led to a member; '' = none was asked. */
  whyNotRelayed(member: string): string {
    const reasons = [...this.#failures].flatMap(([key, { reason }]) => {
      const [wanted, relay] = key.split(' ');
      return sameAddress(wanted, member) ? `through ${relay}: ${reason}` : [];
    });
    return reasons.length > 0 ? reasons.join('; ') : this.#choice.whyNone();
  }

  /** Gives up the attempts to connect, which would keep the process alive if a firewall drops their packets. */
  close(): void {
    this.#closing.abort();
  }
}

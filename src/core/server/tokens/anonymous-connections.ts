import type { Clock, Connection, Limits, Timer } from '../../../common/base/index.ts';
import { hostOf, ofBusiestHost } from '../hosts.ts';

export const ANONYMOUS_MAX = 128;

/**
 * Connections that have shown neither a certificate nor a valid token. Anybody can open these, so they are few and
 * short-lived. They count against no other limit, and so cannot take the place of a member or a client.
 */
export class AnonymousConnections {
  readonly #clock: Clock;
  readonly #lifetimeMs: number;
  /** Oldest first. One that the server has ended stays here, since its peer may keep the socket open. */
  readonly #timers = new Map<Connection, Timer>();

  constructor(clock: Clock, { handshakeMs }: Pick<Limits, 'handshakeMs'>) {
    this.#clock = clock;
    // The time for sending the token, and as much again for checking it, which may have to wait for an election.
    this.#lifetimeMs = 2 * handshakeMs;
  }

  /** At the limit, closes the oldest connection of the host that has the most. */
  add(connection: Connection): void {
    const timer = this.#clock.after(this.#lifetimeMs, () => this.#destroy(connection));
    timer.unref?.();
    this.#timers.set(connection, timer);
    if (this.#timers.size <= ANONYMOUS_MAX) return;
    const [oldest] = ofBusiestHost([...this.#timers.keys()], hostOf);
    this.#destroy(oldest);
  }

  /** Called when a connection has shown a valid token. */
  remove(connection: Connection): void {
    this.#timers.get(connection)?.cancel();
    this.#timers.delete(connection);
  }

  #destroy(connection: Connection): void {
    this.remove(connection);
    connection.destroy();
  }
}

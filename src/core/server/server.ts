import { type Connection, limitNamed } from '../../common/base/index.ts';
import { ClientConnection, type ConnectionOptions } from './client-connection.ts';

/** A shutdown waits until no request has come for this many ms, so that requests already on their way get an answer. */
const QUIET_MS = 50;
const POLL_MS = 5;
/** A shutdown waits at most this long for running reads, which their clients can repeat at another node. */
const READS_MS = 2_000;
/** Time limit for the answers to requests that a shutdown has cancelled. */
const WITHDRAW_MS = 2_000;
/** Time limit for clients to read the last message of a shutdown, and close their connections. */
const HANG_UP_MS = 1_000;
const GUESTS = 256;

/** Minimum time between two warnings that the connection limit is reached. */
const NOTICE_MS = 60_000;
/** Number of hosts that the warning about the connection limit lists. */
const NAMED = 3;

export interface ServerOptions extends ConnectionOptions {
  /** Limit on connections without database access: members, administrators, and waiting clients. Default 256. */
  readonly guestsMax?: number | undefined;
}

/**
 * Accepts connections of clients and of other nodes. The number that may use databases is limited, in total and for
 * each address, so that no client can keep out other clients or members of the cluster.
 */
export class Server {
  readonly #options: ServerOptions;
  readonly connections = new Set<ClientConnection>();
  /** For each host, the number of its connections that are allowed to use databases. */
  readonly #admitted = new Map<string, number>();
  #admittedCount = 0;
  /** Connections that exceed the client limits and so may not use databases, oldest first, with their hosts. */
  readonly #guests = new Map<ClientConnection, string>();
  #warnedAt = Number.NEGATIVE_INFINITY;
  #closed = false;
  #refusing = false;

  constructor(options: ServerOptions) {
    this.#options = options;
  }

  /**
   * Serves a connection that may be a client's. It may use databases if the limits allow it. Otherwise it is still
   * served, so that members always reach this node. `received`: bytes received so far.
   */
  accept(connection: Connection, received?: Uint8Array): void {
    const { remoteAddress } = connection;
    const host = remoteAddress.slice(0, remoteAddress.lastIndexOf(':'));
    const client: ClientConnection = new ClientConnection(this.#options, connection, {
      admit: () => this.#admit(client, host),
      released: () => {
        this.connections.delete(client);
        this.#guests.delete(client);
        if (client.isAdmitted) this.#count(host, -1);
      },
    });
    if (!client.admit()) this.#guests.set(client, host);
    if (this.#guests.size > (this.#options.guestsMax ?? GUESTS)) this.#dismissGuest();
    this.#start(client);
    if (received !== undefined) client.data(received);
  }

  /** Serves a connection from this process, which no limit applies to. */
  acceptOwn(connection: Connection): void {
    const client: ClientConnection = new ClientConnection(this.#options, connection, {
      admit: () => true,
      released: () => this.connections.delete(client),
    });
    this.#start(client);
  }

  #start(client: ClientConnection): void {
    this.connections.add(client);
    if (this.#refusing) client.refuse();
    client.start();
    if (this.#closed) client.destroy();
  }

  #admit(client: ClientConnection, host: string): boolean {
    const { connections, connectionsPerAddress } = this.#options.limits;
    const here = this.#admitted.get(host) ?? 0;
    if (this.#admittedCount >= connections || here >= connectionsPerAddress) {
      this.#warnLimitReached();
      return false;
    }
    this.#count(host, 1);
    this.#guests.delete(client);
    return true;
  }

  #count(host: string, change: 1 | -1): void {
    this.#admittedCount += change;
    const here = (this.#admitted.get(host) ?? 0) + change;
    if (here === 0) this.#admitted.delete(host);
    else this.#admitted.set(host, here);
  }

  #warnLimitReached(): void {
    const { clock, logger, limits } = this.#options;
    const now = clock.now();
    if (now - this.#warnedAt < NOTICE_MS) return;
    this.#warnedAt = now;
    const holders = [...this.#admitted].sort((a, b) => b[1] - a[1]);
    const named = holders.splice(0, NAMED);
    const rest = holders.reduce((sum, [, count]) => sum + count, 0);
    if (rest > 0) named.push(['others', rest]);
    const who = named.map(([host, count]) => `${count} from ${host}`).join(', ');
    logger(
      'warn',
      'a connection limit is reached, so further connections cannot use databases. ' +
        `Clients hold ${this.#admittedCount} connections: ${who}. ` +
        `The limits are ${limits.connections} in total (${limitNamed('connections')}), ` +
        `and ${limits.connectionsPerAddress} per address (${limitNamed('connectionsPerAddress')})`,
    );
  }

  /** Closes one connection without database access: the oldest idle one of the host that has the most of them. */
  #dismissGuest(): void {
    const perHost = new Map<string, ClientConnection[]>();
    for (const [client, host] of this.#guests) {
      const clients = perHost.get(host);
      if (clients === undefined) perHost.set(host, [client]);
      else clients.push(client);
    }
    const [most] = [...perHost.values()].sort((one, other) => other.length - one.length);
    const dismissed = most.find(({ idle }) => idle) ?? most[0];
    this.#guests.delete(dismissed);
    dismissed.destroy();
  }

  /**
   * Ends all connections for a planned shutdown, so that each client learns the outcome of its writes (S1). New
   * requests are sent to other nodes. Writes and transactions have `graceMs` to finish, and are withdrawn after that.
   */
  async drain(graceMs: number): Promise<void> {
    this.#refusing = true;
    for (const client of this.connections) client.refuse();
    await Promise.all([this.untilWritten(graceMs), this.#untilQuiet(Math.min(graceMs, READS_MS))]);
    // From here on, a new connection is closed before it can send a request.
    this.#closed = true;
    for (const client of [...this.connections]) client.withdraw();
    await this.#untilAll(({ isAnswered }) => isAnswered, WITHDRAW_MS);
    for (const client of [...this.connections]) client.dismiss();
    await this.#untilAll(() => false, HANG_UP_MS);
  }

  /** Resolves when no client has an unanswered write or an open transaction, or after `limitMs`. */
  untilWritten(limitMs: number): Promise<void> {
    return this.#untilAll(({ isWriting }) => !isWriting, limitMs);
  }

  #untilQuiet(limitMs: number): Promise<void> {
    const { clock } = this.#options;
    let quietSince = clock.now();
    return this.#until(() => {
      if ([...this.connections].some(({ idle }) => !idle)) quietSince = clock.now();
      return clock.now() - quietSince >= QUIET_MS;
    }, limitMs);
  }

  #untilAll(holds: (client: ClientConnection) => boolean, limitMs: number): Promise<void> {
    return this.#until(() => [...this.connections].every(holds), limitMs);
  }

  async #until(holds: () => boolean, limitMs: number): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.now() + limitMs;
    while (!holds() && clock.now() < deadline) {
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
    }
  }

  /** Ends every connection, and any that is accepted later. Running requests are interrupted and rolled back. */
  close(): void {
    this.#closed = true;
    for (const client of [...this.connections]) client.destroy();
  }
}

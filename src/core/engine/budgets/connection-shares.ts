import { SharedLimit } from '../../../common/base/index.ts';

/** A holder may take this part of what the others have left, so that it always leaves half as much as it holds. */
const SHARE = 2 / 3;

/**
 * A limit on memory or temporary files that an engine's connections share (E12). A connection alone may use all of it.
 * The connections to one database may use 1.5 times as much together, and all databases 2.25 times as much.
 *
 * For example, with a limit of 90, four connections to one database can hold 30 each. That leaves 10 for a fifth one,
 * and 37 for a connection to another database.
 */
export class ConnectionShares {
  readonly bytes: number;
  /** What each database holds beyond that which its size justifies. Only that counts against other databases. */
  readonly databases: SharedLimit<object>;
  readonly #connections = new WeakMap<object, SharedLimit<Share>>();

  constructor(bytes: number) {
    this.bytes = bytes;
    this.databases = new SharedLimit(bytes / SHARE ** 2, { share: SHARE });
  }

  /** What counts against the limit, for all databases together. */
  get charged(): number {
    return this.databases.total;
  }

  /** Returns the share of a new connection. */
  share(database: object): Share {
    const connections =
      this.#connections.get(database) ?? new SharedLimit(this.bytes / SHARE, { share: SHARE });
    this.#connections.set(database, connections);
    return new Share(this, connections);
  }
}

/** One connection's part of `ConnectionShares`. `extra` is what the size of its database adds to the limit. */
export class Share {
  readonly limit: ConnectionShares;
  /** What the connections to this one's database hold. It is also the account of that database. */
  readonly #database: SharedLimit<Share>;
  held = 0;

  constructor(limit: ConnectionShares, database: SharedLimit<Share>) {
    this.limit = limit;
    this.#database = database;
  }

  /** Returns the most that the connection may hold now. */
  allowed(extra = 0): number {
    const forDatabase = this.limit.databases.allowed(this.#database) + extra / SHARE;
    return Math.round(this.#database.allowed(this, forDatabase));
  }

  hold(bytes: number, extra = 0): void {
    const database = this.#database;
    const { databases } = this.limit;
    database.add(this, bytes - this.held);
    this.held = bytes;
    const charged = Math.max(0, database.total - Math.round(extra / SHARE));
    databases.add(database, charged - databases.heldBy(database));
  }
}

/** A holder may take this part of what the others have left, so that it always leaves half as much as it holds. */
const SHARE = 2 / 3;

/** What the connections to one database hold together, in bytes. */
interface DatabaseTotal {
  held: number;
  /** The part of `held` that the size of the database does not justify. Only that counts against other databases. */
  charged: number;
}

/**
 * A limit that the connections of one engine share (E12). A connection alone may use all of it. The connections to one
 * database may use 1.5 times as much together, and all databases 2.25 times as much.
 *
 * For example, with a limit of 90, four connections to one database can hold 30 each. That leaves 10 for a fifth one,
 * and 37 for a connection to another database.
 */
export class SharedLimit {
  readonly bytes: number;
  /** Sum of `DatabaseTotal.charged`. */
  charged = 0;
  readonly #databases = new WeakMap<object, DatabaseTotal>();

  constructor(bytes: number) {
    this.bytes = bytes;
  }

  /** Returns the share of a new connection. */
  share(database: object): Share {
    const total = this.#databases.get(database) ?? { held: 0, charged: 0 };
    this.#databases.set(database, total);
    return new Share(this, total);
  }
}

/** One connection's part of a `SharedLimit`. `extra` is what the size of its database adds to the limit. */
export class Share {
  readonly limit: SharedLimit;
  readonly #database: DatabaseTotal;
  held = 0;

  constructor(limit: SharedLimit, database: DatabaseTotal) {
    this.limit = limit;
    this.#database = database;
  }

  /** Returns the most that the connection may hold now. */
  allowed(extra = 0): number {
    const { bytes, charged } = this.limit;
    const leftByDatabases = bytes / SHARE ** 2 - (charged - this.#database.charged);
    const forDatabase = SHARE * Math.max(0, leftByDatabases) + extra / SHARE;
    return Math.max(0, Math.round(SHARE * (forDatabase - (this.#database.held - this.held))));
  }

  hold(bytes: number, extra = 0): void {
    const database = this.#database;
    database.held += bytes - this.held;
    this.held = bytes;
    const charged = Math.max(0, database.held - Math.round(extra / SHARE));
    this.limit.charged += charged - database.charged;
    database.charged = charged;
  }
}

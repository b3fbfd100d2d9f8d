import { must, QuorateError } from '../../../common/base/index.ts';
import type { Connection, Statement } from '../../engine/index.ts';
import type { DirectRun } from './direct-run.ts';
import type { ForkHome, Homes } from './homes.ts';

/** One committed version of a database, kept readable until it is released, with a connection for queries on it. */
export class PinnedDatabase {
  readonly #homes: Homes;
  readonly #home: ForkHome;
  /** Log index of the pinned version. */
  readonly index: number;
  #uses = 0;

  constructor(homes: Homes, home: ForkHome) {
    this.#homes = homes;
    this.#home = home;
    this.index = must(home.pin).version.index;
  }

  /** Whether this version can still be read and is the newest one of the database. */
  isNewestOf(database: string): boolean {
    const { source, pin } = this.#home;
    const isHere = this.#home.database === database && this.#homes.isSound(this.#home);
    return isHere && pin !== undefined && source.isNewest(pin);
  }

  /** Whether a program that knows the migrations in `declaration` may write, given the schema of this version. */
  mayWrite(declaration: string): boolean {
    return this.use(() => this.#homes.refusal(this.#home, declaration, true)) === undefined;
  }

  /** Returns the pages on which the queries so far can depend; undefined = they are not known. */
  pagesRead(): readonly number[] | undefined {
    return this.#homes.pagesRead(this.#home);
  }

  /** Runs a query on this version. Throws like `DirectRun.query`, and SNAPSHOT_TOO_OLD if the version is lost. */
  query<T>(sql: string, take: (statement: Statement) => T): T {
    return this.use((connection, run) => run.query(connection, sql, take));
  }

  /** Calls `work` with the connection to this version. Throws SNAPSHOT_TOO_OLD if the version is lost. */
  use<T>(work: (connection: Connection, run: DirectRun) => T): T {
    const homes = this.#homes;
    const { connection } = this.#home;
    if (connection.closed) throw new QuorateError('CLOSED', 'the node is closed');
    if (!homes.isSound(this.#home)) {
      throw new QuorateError(
        'SNAPSHOT_TOO_OLD',
        'the snapshot is no longer usable, because the call stack overflowed during a read: take a new snapshot',
        { retryable: true },
      );
    }
    return homes.callSqlite(() => {
      // From the second query on, keep a transaction open, so that SQLite need not check for a new version each time.
      if (++this.#uses === 2) connection.execute('BEGIN');
      return work(connection, homes.options.run);
    });
  }

  release(): void {
    this.#homes.release(this.#home);
  }
}

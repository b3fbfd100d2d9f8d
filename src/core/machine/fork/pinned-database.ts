import { must, QuorateError } from '../../../common/base/index.ts';
import type { Connection, Statement } from '../../engine/index.ts';
import type { ForkConnection, ForkConnectionPool } from './connection-pool.ts';
import type { DirectRun } from './direct-run.ts';

/** One committed version of a database, kept readable until it is released, with a connection for queries on it. */
export class PinnedDatabase {
  readonly #pool: ForkConnectionPool;
  readonly #pooled: ForkConnection;
  /** Log index of the pinned version. */
  readonly index: number;
  #uses = 0;
  #holders = 1;

  constructor(pool: ForkConnectionPool, pooled: ForkConnection) {
    this.#pool = pool;
    this.#pooled = pooled;
    this.index = must(pooled.pin).version.index;
  }

  /** Whether this version can still be read and is the newest one of the database. */
  isNewestOf(database: string): boolean {
    const { source, pin } = this.#pooled;
    const isHere = this.#pooled.database === database && this.#pool.isUsable(this.#pooled);
    return isHere && pin !== undefined && source.isNewest(pin);
  }

  /** Whether a client that knows the migrations in `declaration` may write, given the schema of this version. */
  mayWrite(declaration: string): boolean {
    return this.use(() => this.#pool.schemaRefusal(this.#pooled, declaration, true)) === undefined;
  }

  /** Returns the pages on which the queries so far can depend; undefined = they are not known. */
  pagesRead(): readonly number[] | undefined {
    return this.#pool.pagesRead(this.#pooled);
  }

  /** Runs a query on this version. Throws like `DirectRun.query`, and SNAPSHOT_TOO_OLD if the version is lost. */
  query<T>(sql: string, take: (statement: Statement) => T): T {
    return this.use((connection, run) => run.query(connection, sql, take));
  }

  /** Calls `work` with the connection to this version. Throws SNAPSHOT_TOO_OLD if the version is lost. */
  use<T>(work: (connection: Connection, run: DirectRun) => T): T {
    const pool = this.#pool;
    const { connection } = this.#pooled;
    if (connection.closed && this.#pooled.engine.crash === undefined)
      throw new QuorateError('CLOSED', 'the node is closed');
    if (!pool.isUsable(this.#pooled)) {
      throw new QuorateError(
        'SNAPSHOT_TOO_OLD',
        'the snapshot is no longer usable, because a read has overflowed the call stack or met a defect: take a new snapshot',
        { retryable: true },
      );
    }
    return pool.callSqlite(() => {
      // From the second query on, keep a transaction open, so that SQLite need not check for a new version each time.
      if (++this.#uses === 2) connection.execute('BEGIN');
      return work(connection, pool.options.run);
    });
  }

  /** Adds a holder, who must call `release` too. */
  retain(): this {
    this.#holders++;
    return this;
  }

  release(): void {
    if (--this.#holders === 0) this.#pool.release(this.#pooled);
  }
}

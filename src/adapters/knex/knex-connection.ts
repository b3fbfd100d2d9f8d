import { QuorateError } from '../../common/base/index.ts';
import { type Callback, dateAsMilliseconds, notify } from '../callbacks/arguments.ts';
import { Statement, type StatementHost } from '../callbacks/callback-statement.ts';
import { CallbackQueue } from '../callbacks/queue.ts';
import {
  AdapterConnection,
  type AdapterResult,
  type ExecuteOptions,
  mapParameters,
  type Parameters,
} from '../connection/index.ts';

/**
 * A connection in Knex's pool. It also has the callback methods of the package `sqlite3`, for libraries that use the
 * pool directly, such as rate-limiter-flexible. These may still make calls after returning the connection to the pool.
 */
export class KnexConnection extends AdapterConnection implements StatementHost {
  readonly queue = new CallbackQueue();

  /** Ignores the error of a call without a callback. */
  report(error: unknown, callback: Callback | undefined, self: object): void {
    notify(callback, self, error);
  }

  run(sql: string, ...rest: unknown[]): this {
    new Statement(this, this, sql).run(...rest);
    return this;
  }

  get(sql: string, ...rest: unknown[]): this {
    new Statement(this, this, sql).first(...rest);
    return this;
  }

  all(sql: string, ...rest: unknown[]): this {
    new Statement(this, this, sql).all(...rest);
    return this;
  }

  serialize(run?: () => void): void {
    run?.();
  }

  override async execute<R>(
    sql: string,
    bindings: Parameters,
    how?: ExecuteOptions,
  ): Promise<AdapterResult<R>> {
    try {
      return await super.execute<R>(
        idempotentSetup(sql),
        mapParameters(bindings, dateAsMilliseconds),
        { ...how, isCancellable: true },
      );
    } catch (error) {
      throw knexError(error);
    }
  }

  override async *stream<R>(sql: string, bindings: Parameters): AsyncGenerator<R, undefined> {
    try {
      yield* super.stream<R>(sql, mapParameters(bindings, dateAsMilliseconds));
    } catch (error) {
      throw knexError(error);
    }
  }

  override async release(end?: string): Promise<QuorateError | undefined> {
    await this.queue.settled();
    return super.release(end);
  }
}

/**
 * Match the statements with which Knex 3 creates its two migration tables and its lock row. When several instances of a
 * application start together, each finds these missing and creates them. A second CREATE TABLE would fail, and a second
 * lock row would block migrations for ever.
 */
const TABLE =
  /^create table (`[^`]+`) \((?:`id` integer not null primary key autoincrement, `name` varchar\(255\), `batch` integer, `migration_time` datetime|`index` integer not null primary key autoincrement, `is_locked` integer)\)$/;
const LOCK_ROW = /^insert into (`[^`]+_lock`) \(`is_locked`\) values \(\?\)$/;

/** Rewrites Knex's migration setup statements so that several instances of an application can run them at once. */
function idempotentSetup(sql: string): string {
  if (TABLE.test(sql)) return sql.replace('create table', 'create table if not exists');
  return sql.replace(
    LOCK_ROW,
    'insert into $1 (`is_locked`) select ? where not exists (select 1 from $1)',
  );
}

/** Imitates better-sqlite3's error. Libraries built on Knex recognise a violated constraint by name and code. */
class SqliteError extends Error {
  override readonly name = 'SqliteError';
  /** The exact code, such as `SQLITE_CONSTRAINT_UNIQUE`. */
  readonly code: string;

  constructor(cause: QuorateError) {
    super(cause.message, { cause });
    this.code = cause.extendedCode ?? cause.code;
  }
}

/** Returns an SQLite error in the form of better-sqlite3. Other errors stay as they are. */
function knexError(error: unknown): unknown {
  const isOfSqlite = error instanceof QuorateError && error.code.startsWith('SQLITE_');
  return isOfSqlite ? new SqliteError(error) : error;
}

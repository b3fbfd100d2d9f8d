import { QuorateError } from '../../common/base/index.ts';
import { splitStatements } from '../../common/sql/index.ts';
import type { Callback } from '../callbacks/arguments.ts';
import { CallbackConnection } from '../callbacks/connection.ts';
import type { AdapterResult, Parameters } from '../connection.ts';
import { sqlite3Error } from './errors.ts';
import { positional } from './parameters.ts';

/** A connection that takes SQL and parameters, and reports errors, as the package `sqlite3` does. */
export class Sqlite3Connection extends CallbackConnection {
  #isClosed = false;

  override async execute<R>(sql: string, parameters: Parameters): Promise<AdapterResult<R>> {
    try {
      return await super.execute<R>(...this.#bound(sql, parameters));
    } catch (error) {
      await this.recover();
      throw error;
    }
  }

  override async *stream<R>(sql: string, parameters: Parameters): AsyncGenerator<R, undefined> {
    try {
      yield* super.stream<R>(...this.#bound(sql, parameters));
    } catch (error) {
      await this.recover();
      throw error;
    }
  }

  /** Throws the error if the call has no callback. */
  override report(error: unknown, callback: Callback | undefined, self: object): void {
    if (callback === undefined) throw sqlite3Error(error);
    super.report(sqlite3Error(error), callback, self);
  }

  /** Waits for all calls, and then rolls back an open transaction. */
  async close(): Promise<void> {
    await this.settled();
    this.#isClosed = true;
    await this.release('close()');
  }

  /**
   * Returns the first statement and its values. The package ignores any further statements, and Sequelize relies on it:
   * `truncate({ restartIdentity: true })` sends a second one that is not valid.
   */
  #bound(sql: string, parameters: Parameters): [string, unknown[]] {
    if (this.#isClosed) throw new QuorateError('SQLITE_MISUSE', 'Database is closed');
    const [first = ''] = sql.includes(';') ? splitStatements(sql) : [sql];
    return [first, positional(first, parameters)];
  }
}

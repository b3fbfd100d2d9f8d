import { closedError } from '../errors.ts';
import { resultAs } from '../rows/results.ts';
import type { Args, CallOptions, Executor, Prepared, ResultSet, StatementInfo } from '../types.ts';

interface Owner extends Executor {
  given<T>(sql: string, run: () => Promise<T>): Promise<T>;
  describe(sql: string, options: CallOptions): Promise<StatementInfo>;
}

/**
 * A prepared statement, which stores only its SQL. Servers cache the compiled form for each connection, so the
 * statement holds nothing open and survives a change of leader. Its methods return the owner's promises unwrapped,
 * because a transaction tracks whether the program awaits them.
 */
export class PreparedStatement<R extends object> implements Prepared<R> {
  readonly sql: string;
  readonly #owner: Owner;
  #info: StatementInfo | undefined;
  #disposed = false;

  constructor(sql: string, owner: Owner) {
    this.sql = sql;
    this.#owner = owner;
  }

  #refuse(): Promise<never> {
    return this.#owner.given(this.sql, () => Promise.reject(closedError('prepared statement')));
  }

  // Arrow functions keep `this`, so programs can pass `describe`, `execute`, `all` and `first` as callbacks.
  readonly describe = (options: CallOptions = {}): Promise<StatementInfo> => {
    if (this.#disposed) return this.#refuse();
    return this.#owner.given(this.sql, async () => {
      this.#info ??= await this.#owner.describe(this.sql, options);
      return this.#info;
    });
  };

  readonly execute = (args?: Args, options?: CallOptions): Promise<ResultSet<R>> =>
    this.#disposed ? this.#refuse() : resultAs(this.#owner.execute(this.sql, args, options));

  readonly all = (args?: Args, options?: CallOptions): Promise<R[]> =>
    this.#disposed ? this.#refuse() : this.#owner.query<R>(this.sql, args, options);

  readonly first = (args?: Args, options?: CallOptions): Promise<R | undefined> =>
    this.#disposed ? this.#refuse() : this.#owner.first<R>(this.sql, args, options);

  stream(args?: Args, options?: CallOptions): AsyncIterableIterator<R> {
    if (this.#disposed) throw closedError('prepared statement');
    return this.#owner.stream<R>(this.sql, args, options);
  }

  [Symbol.dispose](): void {
    this.#disposed = true;
  }
}

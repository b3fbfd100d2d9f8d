import { EventEmitter } from 'node:events';
import { QuorateError } from '../../common/base/index.ts';
import { classify, statementStart } from '../../common/sql/index.ts';
import {
  type AdapterConnection,
  type ExecuteOptions,
  ObjectsLostError,
  type Parameters,
  withGetter,
} from '../connection/index.ts';
import {
  type ArgumentRules,
  type Callback,
  callArguments,
  callbackOf,
  notify,
} from './arguments.ts';
import type { CallbackQueue } from './queue.ts';

type PlainRow = Record<string, unknown>;

/** What a statement needs of its connection. */
export interface StatementHost
  extends Pick<AdapterConnection, 'execute' | 'stream'>,
    ArgumentRules {
  readonly queue: CallbackQueue;
  /** Passes an error to a callback, whose `this` is `self`, or handles it if the call has none. */
  report(error: unknown, callback: Callback | undefined, self: object): void;
}

/**
 * A statement of the package `sqlite3`. It holds only its SQL and parameters: the node caches compiled statements. Calls
 * run in order with all others of the connection.
 */
export class Statement<Owner> {
  /** Sequelize reads the ids of a bulk insert only from a class of this name, which a bundler might change. */
  static readonly name = 'Statement';
  /** Id of the row that the last call inserted; if none, 0 or (with `driverDefaults`) that of an earlier call. */
  declare lastID: number;
  /** Number of rows that the last call changed. */
  declare changes: number;
  readonly #host: StatementHost;
  readonly #database: Owner;
  readonly #sql: string;
  #parameters: Parameters = [];
  /** Rows that further calls of `get` return; undefined = the next `get` runs the statement. */
  #unread: Iterator<PlainRow, undefined> | undefined;
  #isFinalized = false;
  /** Not a base class, whose fields would show in the metadata of Sequelize's raw queries. */
  #events: EventEmitter | undefined;

  /** `database` is what `finalize` returns. */
  constructor(host: StatementHost, database: Owner, sql: string) {
    if (typeof sql !== 'string') throw new TypeError('SQL query expected');
    this.#host = host;
    this.#database = database;
    this.#sql = sql;
  }

  get sql(): string {
    return this.#sql;
  }

  /** Listens for the errors of calls that have no callback. */
  on(event: 'error', listener: (error: unknown) => void): this {
    this.#events ??= new EventEmitter();
    this.#events.on(event, listener.bind(this));
    return this;
  }

  /** Without a callback nothing is checked, and the first call that runs the statement reports its errors. */
  bind(...rest: unknown[]): this {
    return this.#call(rest, async () => {
      if (callbackOf(rest) !== undefined) await this.#compile(this.#parameters);
    });
  }

  reset(callback?: Callback): this {
    return this.#call([callback].filter(Boolean), async () => {
      this.#unread = undefined;
    });
  }

  run(...rest: unknown[]): this {
    return this.#call(rest, async () => {
      this.#unread = (await this.#execute()).slice(1).values();
    });
  }

  /** Without parameters, each call returns the next row, until `reset`. */
  get(...rest: unknown[]): this {
    return this.#call(rest, async () => {
      this.#unread ??= (await this.#execute()).values();
      return this.#unread.next().value;
    });
  }

  /** Like `get`, for a statement that is used only once, and so need not fetch the further rows. */
  first(...rest: unknown[]): this {
    return this.#call(rest, async () => (await this.#execute({ firstRowOnly: true }))[0]);
  }

  all(...rest: unknown[]): this {
    return this.#call(rest, () => this.#all());
  }

  /** Returns an object with a property for each value of the first column: the second column, or the row if wider. */
  map(...rest: unknown[]): this {
    return this.#call(rest, async () => {
      const entries = (await this.#all()).map((row) => {
        const values = Object.values(row);
        return [values[0], values.length > 2 ? row : values[1]];
      });
      return Object.fromEntries(entries);
    });
  }

  /** Streams the rows to a callback. A second callback gets their number at the end. */
  each(...rest: unknown[]): this {
    const hasTwo = callbackOf(rest) !== undefined && callbackOf(rest.slice(0, -1)) !== undefined;
    const complete = hasTwo ? callbackOf(rest) : undefined;
    const { parameters, callback } = callArguments(
      this.#sql,
      hasTwo ? rest.slice(0, -1) : rest,
      this.#host,
    );
    this.#host.queue.enqueue(async () => {
      let count = 0;
      try {
        this.#begin(parameters);
        for await (const row of this.#host.stream(this.#sql, this.#parameters)) {
          count++;
          notify(callback, this, null, row);
        }
        this.#unread = [].values();
      } catch (error) {
        // The package reports SQL that does not compile only to the last callback.
        const isInvalid = hasTwo && (await this.#compile([]).catch(() => 'invalid')) === 'invalid';
        this.#report(error, isInvalid ? complete : callback);
        if (isInvalid) return;
      }
      notify(complete, this, null, count);
    });
    return this;
  }

  finalize(callback?: Callback): Owner {
    this.#call([callback].filter(Boolean), async () => {
      this.#isFinalized = true;
      this.#unread = undefined;
    });
    return this.#database;
  }

  #call(rest: readonly unknown[], answer: () => Promise<unknown>): this {
    const { parameters, callback } = callArguments(this.#sql, rest, this.#host);
    this.#host.queue.enqueue(async () => {
      try {
        this.#begin(parameters);
        notify(callback, this, null, await answer());
      } catch (error) {
        this.#unread = undefined;
        this.#report(error, callback);
      }
    });
    return this;
  }

  #report(error: unknown, callback: Callback | undefined): void {
    const events = this.#events;
    const emit = events && ((reported: unknown) => events.emit('error', reported));
    this.#host.report(error, callback ?? emit, this);
  }

  /** Begins a call. New parameters replace all earlier ones, and rewind the statement. */
  #begin(parameters: Parameters | undefined): void {
    if (this.#isFinalized) {
      throw new QuorateError('SQLITE_MISUSE', 'Statement is already finalized');
    }
    if (parameters === undefined) return;
    this.#parameters = parameters;
    this.#unread = undefined;
  }

  async #execute(how?: ExecuteOptions): Promise<PlainRow[]> {
    const result = await this.#host.execute<PlainRow>(this.#sql, this.#parameters, how);
    const { lastInsertRowid, readHiddenRowid } = result;
    if (readHiddenRowid === undefined) this.lastID = Number(lastInsertRowid ?? 0);
    else withGetter(this, 'lastID', () => Number(readHiddenRowid()));
    this.changes = result.rowsAffected;
    return result.rows;
  }

  async #all(): Promise<PlainRow[]> {
    const rows = await this.#execute();
    this.#unread = [].values();
    return rows;
  }

  /** Throws if SQLite cannot compile the statement or bind the parameters. Runs nothing. */
  async #compile(parameters: Parameters): Promise<void> {
    // Some pragmas take effect when they are compiled, EXPLAIN cannot be explained, and VACUUM INTO runs locally.
    const { kind } = classify(this.#sql);
    if (kind === 'pragma' || kind === 'explain' || kind === 'vacuum') return;
    const explain = `EXPLAIN ${this.#sql.slice(statementStart(this.#sql))}`;
    await this.#host.execute(explain, parameters).catch((error: unknown) => {
      if (error instanceof ObjectsLostError) throw error;
      // The statement needs a transaction, in which the application may still run it.
      if (!(error instanceof QuorateError && error.code === 'SESSION_STATE')) throw error;
    });
  }
}

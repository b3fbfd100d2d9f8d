import { EventEmitter } from 'node:events';
import { QuorateError } from '../../common/base/index.ts';
import { splitStatements } from '../../common/sql/index.ts';
import { type Callback, callbackOf, notify } from '../callbacks/arguments.ts';
import { Statement } from '../callbacks/statement.ts';
import type { Sqlite3Connection } from './connection.ts';
import { sqlite3Error } from './errors.ts';
import type { Sqlite3Database, Sqlite3Statement } from './types.ts';

/** The class `Database` of the package `sqlite3`. */
export class CallbackDatabase extends EventEmitter implements Sqlite3Database {
  readonly filename: string;
  readonly #connection: Sqlite3Connection;

  /** `rest` may end with a callback, which is called when the database is open. */
  constructor(connection: Sqlite3Connection, filename: string, rest: readonly unknown[]) {
    super();
    this.#connection = connection;
    this.filename = filename;
    connection.enqueue(async () => {
      notify(callbackOf(rest), this, null);
      this.emit('open');
    });
  }

  run(sql: string, ...rest: unknown[]): this {
    this.#statement(sql).run(...rest);
    return this;
  }

  get(sql: string, ...rest: unknown[]): this {
    this.#statement(sql).get(...rest);
    return this;
  }

  all(sql: string, ...rest: unknown[]): this {
    this.#statement(sql).all(...rest);
    return this;
  }

  map(sql: string, ...rest: unknown[]): this {
    this.#statement(sql).map(...rest);
    return this;
  }

  each(sql: string, ...rest: unknown[]): this {
    this.#statement(sql).each(...rest);
    return this;
  }

  prepare(sql: string, ...rest: unknown[]): Sqlite3Statement {
    return this.#statement(sql).bind(...rest);
  }

  /** Sends the statements one by one, since a script may begin a transaction and leave it open. */
  exec(sql: string, callback?: Callback): this {
    const statements = splitStatements(sql);
    this.#connection.enqueue(async () => {
      try {
        for (const statement of statements) await this.#connection.execute(statement, []);
        notify(callback, this, null);
      } catch (error) {
        if (callback === undefined) this.emit('error', sqlite3Error(error));
        else this.#connection.report(error, callback, this);
      }
    });
    return this;
  }

  serialize(run?: () => void): this {
    run?.call(this);
    return this;
  }

  parallelize(run?: () => void): this {
    return this.serialize(run);
  }

  configure(option: string): void {
    if (option === 'busyTimeout') return;
    throw new QuorateError(
      'NOT_SUPPORTED',
      `quorate/sqlite3 does not support the option ${option}`,
    );
  }

  close(callback?: (error: null) => void): this {
    void this.#connection.close().then(() => {
      callback?.call(this, null);
      this.emit('close');
    });
    return this;
  }

  #statement(sql: string): Statement<this> {
    return new Statement(this.#connection, this, sql);
  }
}

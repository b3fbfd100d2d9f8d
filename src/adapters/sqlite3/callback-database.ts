import { EventEmitter } from 'node:events';
import { QuorateError } from '../../common/base/index.ts';
import { type Callback, callbackOf, notify } from '../callbacks/arguments.ts';
import { Statement } from '../callbacks/callback-statement.ts';
import type { Parameters } from '../connection/index.ts';
import {
  refuseRetryOfUnwatchedSequelize,
  requireWatchedSequelize,
} from '../connection/sequelize.ts';
import { RUN_AND_ROLL_BACK } from '../connection/sequelize-keys.ts';
import { Backup } from './backup.ts';
import type { Sqlite3Settings } from './package-defaults.ts';
import { Sqlite3Connection } from './sqlite3-connection.ts';
import { sqlite3Error } from './sqlite3-errors.ts';
import type { Sqlite3Backup, Sqlite3Database, Sqlite3Statement } from './sqlite3-types.ts';

export const OPEN_MODES = {
  OPEN_READONLY: 1,
  OPEN_READWRITE: 2,
  OPEN_CREATE: 4,
  OPEN_URI: 0x40,
  OPEN_FULLMUTEX: 0x10000,
  OPEN_SHAREDCACHE: 0x20000,
  OPEN_PRIVATECACHE: 0x40000,
} as const;

/** The class `Database` of the package `sqlite3`. */
export class CallbackDatabase extends EventEmitter implements Sqlite3Database {
  readonly filename: string;
  readonly #connection: Sqlite3Connection;

  /** `rest` may have the mode, and end with a callback, which is called when the database is open. */
  constructor(
    open: () => Promise<Sqlite3Settings>,
    filename: string,
    rest: readonly unknown[],
    { driverDefaults = false } = {},
  ) {
    super();
    this.#connection = new Sqlite3Connection(driverDefaults);
    this.filename = filename;
    const [mode] = rest;
    const isReadOnly = typeof mode === 'number' && (mode & OPEN_MODES.OPEN_READONLY) !== 0;
    const admitConcurrent = (): void => requireWatchedSequelize(this);
    const callback = callbackOf(rest);
    const settingsOf = async () => ({ ...(await open()), isReadOnly, admitConcurrent });
    const isHeard = (): boolean => callback !== undefined || this.listenerCount('error') > 0;
    this.#call(callback, () => this.#connection.open(settingsOf, isHeard));
    this.#connection.queue.enqueue(async () => void (this.open && this.emit('open')));
  }

  get open(): boolean {
    return this.#connection.isOpen;
  }

  /** Queues a call of the database itself. Without a callback, its failure is an 'error' event. */
  #call(callback: Callback | undefined, work: () => Promise<void>): this {
    this.#connection.queue.enqueue(async () => {
      try {
        await work();
        notify(callback, this, null);
      } catch (error) {
        if (callback === undefined) this.emit('error', sqlite3Error(error));
        else this.#connection.report(error, callback, this);
      }
    });
    return this;
  }

  run(sql: string, ...rest: unknown[]): this {
    this.#statement(sql).run(...rest);
    return this;
  }

  get(sql: string, ...rest: unknown[]): this {
    this.#statement(sql).first(...rest);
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

  exec(sql: string, callback?: Callback): this {
    if (typeof sql !== 'string') throw new TypeError('SQL query expected');
    return this.#call(callback, () => this.#connection.executeScript(sql));
  }

  wait(callback?: Callback): this {
    return this.#call(callback, async () => undefined);
  }

  backup(filename: string, ...rest: unknown[]): Sqlite3Backup {
    if (filename === '' || filename === ':memory:') {
      const text = `quorate/sqlite3 can only back up to a file, which '${filename}' is not`;
      throw new QuorateError('NOT_SUPPORTED', text);
    }
    const [destination = 'main', source = 'main', isToFile = true] = rest.length > 1 ? rest : [];
    if (destination === 'main' && source === 'main' && isToFile === true) {
      return new Backup(this.#connection, filename, callbackOf(rest));
    }
    const text =
      'quorate/sqlite3 can only back up the main database to a file: to restore one, call restore() of the Quorate database';
    throw new QuorateError('NOT_SUPPORTED', text);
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

  [RUN_AND_ROLL_BACK](sql: string, parameters: Parameters = []): Promise<unknown[]> {
    const connection = this.#connection;
    return new Promise((resolve, reject) => {
      connection.queue.enqueue(() =>
        connection.runAndRollBack(sql, parameters).then(resolve, reject),
      );
    });
  }

  #statement(sql: string): Statement<this> {
    refuseRetryOfUnwatchedSequelize(this);
    return new Statement(this.#connection, this, sql);
  }
}

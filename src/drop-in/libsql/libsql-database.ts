import { classify, isLibsqlAlterColumn, splitStatements, wordsOf } from '../../common/sql/index.ts';
import { checkString } from '../better-sqlite3/checked-arguments.ts';
import { withModes } from '../better-sqlite3/transaction-function.ts';
import { fileOf, LIBSQL_REMOTE, refusal, SyncConnection } from '../bridge/index.ts';
import { notSupported, SqliteError, sqliteErrorOf } from './libsql-errors.ts';
import { checkOpen, LibsqlStatement } from './libsql-statement.ts';

interface Options {
  readonly syncUrl?: string;
  readonly encryptionKey?: string;
  readonly timeout?: number;
}

export const Authorization = { ALLOW: 0, DENY: 1 } as const;

const CACHE_SIZE = -2_000;
/** The pragmas and URI parameters that give libSQL a key. SQLite would ignore them, and leave the data unencrypted. */
const KEY = /^(?:hex|text)?(?:re)?key$/;

/** The class `Database` of the package `libsql`. */
export class LibsqlDatabase {
  readonly memory: boolean;
  readonly readonly = false;
  readonly name = '';
  open = true;
  declare readonly inTransaction: boolean;
  readonly #connection: SyncConnection;
  #safeIntegers = false;

  constructor(name: string, options?: Options | null) {
    checkString(name);
    if (LIBSQL_REMOTE.test(name)) throw notSupported('remote');
    if (options?.syncUrl) throw notSupported('sync');
    const { path, mode, parameters } = fileOf(name);
    if (options?.encryptionKey || parameters.some((each) => KEY.test(each)))
      throw notSupported('encryption');
    const connection = new SyncConnection(
      {
        source: path ?? new Uint8Array(),
        isReadOnly: mode === 'ro',
        mustExist: mode === 'ro' || mode === 'rw',
        allowsQuotedStrings: false,
        timeoutMs: Math.max(0, Math.trunc(options?.timeout ?? 0)),
        cacheSize: CACHE_SIZE,
      },
      sqliteErrorOf,
    );
    this.#connection = connection;
    this.memory = name === ':memory:';
    Object.defineProperty(this, 'inTransaction', { get: () => connection.inTransaction });
  }

  /** As in the package, whatever follows the first statement is ignored. */
  prepare(text: string): LibsqlStatement {
    checkString(text);
    const [sql = ''] = splitStatements(text);
    const reader = sql !== '' && this.#checked([sql], () => this.#connection.compile(sql)).reader;
    return new LibsqlStatement(this.#connection, sql, reader).safeIntegers(this.#safeIntegers);
  }

  exec(script: string): void {
    checkString(script);
    this.#checked([...splitStatements(script)], () => this.#connection.exec(script));
  }

  /** Makes a call with these statements, and explains why those that only libSQL has cannot run. */
  #checked<T>(statements: readonly string[], call: () => T): T {
    checkOpen(this.#connection);
    if (statements.some((sql) => KEY.test(classify(sql).pragma?.name ?? '')))
      throw notSupported('encryption');
    try {
      return call();
    } catch (error) {
      const failsAtTo = error instanceof SqliteError && /near "to": syntax/i.test(error.message);
      if (failsAtTo && statements.map(wordsOf).some(isLibsqlAlterColumn))
        throw notSupported('alterColumn', error);
      throw error;
    }
  }

  pragma(text: string, options?: { readonly simple?: boolean } | null): unknown {
    checkString(text);
    const statement = this.prepare(`PRAGMA ${text}`);
    return options?.simple ? statement.get() : statement.all();
  }

  /** Unlike in better-sqlite3, transactions do not nest. `run` is never repeated, not even after a failover. */
  transaction(run: (...args: unknown[]) => unknown): unknown {
    if (typeof run !== 'function') throw new TypeError('Expected first argument to be a function');
    return withModes(this, (begin) => {
      return (...args: unknown[]): unknown => this.#within(begin, () => run(...args));
    });
  }

  #within(begin: string, run: () => unknown): unknown {
    this.exec(begin);
    try {
      const result = run();
      this.exec('COMMIT');
      return result;
    } catch (error) {
      // The failure of a needless ROLLBACK would hide the error, which may say that the outcome is unknown.
      if (this.inTransaction) this.exec('ROLLBACK');
      throw error;
    }
  }

  defaultSafeIntegers(isOn?: boolean): this {
    this.#safeIntegers = isOn ?? true;
    return this;
  }

  close(): void {
    if (this.#connection.isOpen) this.#connection.close();
    this.open = false;
  }

  maxWriteReplicationIndex(): undefined {
    return undefined;
  }

  sync(): never {
    throw notSupported('sync');
  }

  syncUntil(): never {
    throw notSupported('sync');
  }

  interrupt(): never {
    throw notSupported('interrupt');
  }

  authorizer(): never {
    throw refusal('hooks');
  }

  loadExtension(): never {
    throw refusal('extensions');
  }

  static {
    // The package has these methods of better-sqlite3 only by name.
    for (const method of ['aggregate', 'backup', 'function', 'serialize', 'table', 'unsafeMode']) {
      const value = (): never => {
        throw new Error('not implemented');
      };
      const member = { value, writable: true, configurable: true };
      Object.defineProperty(LibsqlDatabase.prototype, method, member);
    }
  }
}

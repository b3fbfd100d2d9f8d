import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { copyOfBytes, isBytes } from '../../common/base/index.ts';
import { splitStatements } from '../../common/sql/index.ts';
import { parameterNames, refusal, type Steps, SyncConnection } from '../bridge/index.ts';
import type * as Types from './better-sqlite3-types.ts';
import {
  booleanOption,
  checkString,
  functionOption,
  optionsOf,
  switchOf,
} from './checked-arguments.ts';
import { Handle } from './handle.ts';
import { flatRows } from './row-makers.ts';
import { sqliteErrorOf } from './sqlite-error.ts';
import { Statement, type StatementSource } from './sync-statement.ts';
import { transactionOf } from './transaction-function.ts';

const BACKUP_RATE = 100;
const CACHE_SIZE = -16_000;
const TIMEOUT_MS = 5_000;
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** The class `Database` of the package `better-sqlite3`. */
export class SyncDatabase implements Types.Database {
  declare readonly name: string;
  declare readonly open: boolean;
  declare readonly inTransaction: boolean;
  declare readonly readonly: boolean;
  declare readonly memory: boolean;
  readonly #handle: Handle;

  constructor(file?: unknown, given?: unknown) {
    const content = isBytes(file) ? copyOfBytes(file) : undefined;
    const name = content === undefined ? (file ?? '') : ':memory:';
    checkString(name);
    const options = optionsOf(given, 'second');
    if ('readOnly' in options)
      throw new TypeError('Misspelled option "readOnly" should be "readonly"');
    if ('memory' in options) {
      throw new TypeError(
        'Option "memory" was removed in v7.0.0 (use ":memory:" filename instead)',
      );
    }
    const path = name.trim();
    const isInMemory = path === '' || path === ':memory:';
    const isReadOnly = booleanOption(options, 'readonly');
    const mustExist = booleanOption(options, 'fileMustExist') || isReadOnly;
    if (isReadOnly && isInMemory && content === undefined) {
      throw new TypeError('In-memory/temporary databases cannot be readonly');
    }
    const timeoutMs = timeoutOf('timeout' in options ? options.timeout : TIMEOUT_MS);
    const verbose = functionOption(options, 'verbose');
    if (!isInMemory && !existsSync(dirname(path))) {
      throw new TypeError('Cannot open database because the directory does not exist');
    }
    const source = isInMemory ? (content ?? new Uint8Array()) : path;
    const connection = new SyncConnection(
      {
        source,
        isReadOnly,
        mustExist,
        timeoutMs,
        cacheSize: CACHE_SIZE,
        allowsQuotedStrings: false,
      },
      sqliteErrorOf,
    );
    this.#handle = new Handle(connection, verbose);
    Object.defineProperties(this, {
      name: { enumerable: true, get: () => name },
      open: { enumerable: true, get: () => connection.isOpen },
      inTransaction: { enumerable: true, get: () => connection.inTransaction },
      readonly: { enumerable: true, get: () => isReadOnly },
      memory: { enumerable: true, get: () => isInMemory },
    });
  }

  /** Returns the one statement of a text, and what SQLite says of it. */
  #compile(source: string): StatementSource {
    this.#handle.checkUsable();
    const [sql, ...others] = splitStatements(source);
    if (sql === undefined) throw new RangeError('The supplied SQL string contains no statements');
    const { reader, readonly } = this.#handle.connection.compile(sql);
    if (others.length === 0) return { database: this, source, sql, reader, readonly };
    throw new RangeError('The supplied SQL string contains more than one statement');
  }

  prepare<Values extends unknown[], Row>(source: string): Types.Statement<Values, Row> {
    checkString(source);
    return new Statement(this.#handle, this.#compile(source)) as Types.Statement<Values, Row>;
  }

  transaction<Args extends unknown[], Result>(
    run: (...args: Args) => Result,
  ): Types.Transaction<Args, Result> {
    if (typeof run !== 'function') throw new TypeError('Expected first argument to be a function');
    this.#handle.checkUsable();
    return transactionOf(this, this.#handle, run);
  }

  exec(script: string): this {
    checkString(script);
    this.#handle.checkWritable();
    for (const sql of splitStatements(script)) this.#handle.log(sql, []);
    this.#handle.connection.exec(script);
    return this;
  }

  pragma(text: string, options?: unknown): unknown {
    checkString(text);
    const isSimple = booleanOption(optionsOf(options, 'second'), 'simple');
    this.#handle.checkWritable();
    const compiled = this.#compile(`PRAGMA ${text}`);
    const statement = new Statement(this.#handle, { ...compiled, reader: true });
    return isSimple ? statement.pluck().get() : statement.all();
  }

  explain(text: string): unknown[] {
    checkString(text);
    const { sql } = this.#compile(`EXPLAIN ${text}`);
    const { connection, safeIntegers } = this.#handle;
    const values = parameterNames(sql).map(() => null);
    this.#handle.log(sql, values);
    const form = { bigints: safeIntegers, rows: 'all' } as const;
    return connection.query(sql, values, form, (columns) => flatRows(columns, safeIntegers));
  }

  async backup(file: string, given?: unknown): Promise<Types.BackupProgress> {
    checkString(file);
    const options = optionsOf(given, 'second');
    const path = file.trim();
    if (path === '') throw new TypeError('Backup filename cannot be an empty string');
    if (path === ':memory:') throw new TypeError('Invalid backup filename ":memory:"');
    checkMain(options);
    const progress = functionOption(options, 'progress');
    if (!existsSync(dirname(path))) {
      throw new TypeError('Cannot save backup because the directory does not exist');
    }
    this.#handle.checkUsable();
    const totalPages = await this.#handle.connection.backup(path, stepsOf(this.#handle, progress));
    return { totalPages, remainingPages: 0 };
  }

  serialize(options?: unknown): Buffer {
    checkMain(optionsOf(options, 'first'));
    this.#handle.checkUsable();
    this.#handle.checkNoIterators();
    const { buffer, byteOffset, byteLength } = this.#handle.connection.serialize();
    return Buffer.from(buffer, byteOffset, byteLength);
  }

  defaultSafeIntegers(...args: unknown[]): this {
    this.#handle.safeIntegers = switchOf(args);
    return this;
  }

  unsafeMode(...args: unknown[]): this {
    this.#handle.isUnsafe = switchOf(args);
    return this;
  }

  close(): this {
    if (!this.open) return this;
    this.#handle.checkNotBusy();
    this.#handle.checkNoIterators();
    this.#handle.connection.close();
    return this;
  }

  function(name: string, ...rest: unknown[]): this {
    checkString(name);
    if (!rest.some((each) => typeof each === 'function'))
      throw new TypeError('Expected last argument to be a function');
    return this.#register(name);
  }

  aggregate(name: string, options?: unknown): this {
    checkString(name);
    if (functionOption(optionsOf(options, 'second'), 'step') === undefined)
      throw new TypeError('Missing required option "step"');
    return this.#register(name);
  }

  #register(name: string): this {
    if (name === '') throw new TypeError('User-defined function name cannot be an empty string');
    this.#handle.checkUsable();
    this.#handle.connection.functions.register(name);
    return this;
  }

  table(): never {
    this.#handle.checkUsable();
    throw refusal('tables');
  }

  loadExtension(): never {
    this.#handle.checkUsable();
    throw refusal('extensions');
  }
}

/** The package's first step copies nothing. `progress` may return the size of the following ones, and 0 to pause. */
function stepsOf(handle: Handle, progress: ((state: unknown) => unknown) | undefined): Steps {
  let rate = BACKUP_RATE;
  return {
    first: 0,
    after(state) {
      handle.checkUsable();
      const answer = progress?.(state);
      if (answer === undefined) return rate;
      if (typeof answer !== 'number' || Number.isNaN(answer))
        throw new TypeError('Expected progress callback to return a number or undefined');
      rate = Math.max(0, Math.round(answer));
      return rate;
    },
  };
}

function timeoutOf(value: unknown): number {
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 0) {
    throw new TypeError('Expected the "timeout" option to be a positive integer');
  }
  if (value <= TIMEOUT_MS_MAX) return value;
  throw new RangeError(`Option "timeout" cannot be greater than ${TIMEOUT_MS_MAX}`);
}

function checkMain(options: Readonly<Record<string, unknown>>): void {
  const name = 'attached' in options ? options.attached : 'main';
  if (typeof name !== 'string')
    throw new TypeError('Expected the "attached" option to be a string');
  if (name === '') throw new TypeError('The "attached" option cannot be an empty string');
  if (name !== 'main') throw refusal('attached');
}

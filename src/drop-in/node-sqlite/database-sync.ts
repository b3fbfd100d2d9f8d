import { isBytes } from '../../common/base/index.ts';
import { absolutePath } from '../../common/platform/index.ts';
import { splitStatements } from '../../common/sql/index.ts';
import { fileOf, refusal, SyncConnection } from '../bridge/index.ts';
import {
  argument,
  invalidState,
  invalidType,
  invalidValue,
  sqliteErrorOf,
  withCode,
} from './node-errors.ts';
import type * as Types from './node-sqlite-types.ts';
import { type Modes, StatementSync } from './statement-sync.ts';
import { TagStore } from './tag-store.ts';

const MODES: Modes = {
  readBigInts: false,
  returnArrays: false,
  allowBareNamedParameters: true,
  allowUnknownNamedParameters: false,
};
const SWITCHES = {
  open: true,
  readOnly: false,
  enableForeignKeyConstraints: true,
  enableDoubleQuotedStringLiterals: false,
  allowExtension: false,
  defensive: true,
};
const CACHE_SIZE = -2_000;
const BACKUP_RATE = 100;
const TAG_STORE_CAPACITY = 1000;

/** The class `DatabaseSync` of `node:sqlite`. */
export class DatabaseSync implements Types.DatabaseSync {
  readonly #file: ReturnType<typeof fileOf>;
  readonly #switches: typeof SWITCHES;
  readonly #modes: Modes;
  readonly #timeoutMs: number;
  #connection: SyncConnection | undefined;

  constructor(path: unknown, ...rest: unknown[]) {
    this.#file = fileOf(pathOf(path));
    const options = rest.length === 0 ? {} : argument('options', 'an object', rest[0]);
    this.#switches = booleansOf(options, SWITCHES);
    this.#modes = booleansOf(options, MODES);
    this.#timeoutMs = argument('options.timeout', 'an integer', options.timeout, 0);
    if (options.limits !== undefined) throw refusal('limits');
    // Libraries recognise the driver by this property.
    Object.defineProperty(this, Symbol.for('sqlite-type'), { value: 'node:sqlite' });
    if (this.#switches.open) this.open();
  }

  #opened(): SyncConnection {
    if (this.#connection === undefined) throw invalidState('database is not open');
    return this.#connection;
  }

  get isOpen(): boolean {
    return this.#connection !== undefined;
  }

  get isTransaction(): boolean {
    return this.#opened().inTransaction;
  }

  open(): void {
    if (this.isOpen) throw invalidState('database is already open');
    const { path, mode } = this.#file;
    const isReadOnly = this.#switches.readOnly || mode === 'ro';
    const options = {
      source: path ?? new Uint8Array(),
      isReadOnly,
      mustExist: isReadOnly || mode === 'rw',
      allowsQuotedStrings: this.#switches.enableDoubleQuotedStringLiterals,
      timeoutMs: Math.max(0, this.#timeoutMs),
      cacheSize: CACHE_SIZE,
    };
    this.#connection = new SyncConnection(options, sqliteErrorOf);
    if (!this.#switches.enableForeignKeyConstraints) this.exec('PRAGMA foreign_keys = OFF');
  }

  close(): void {
    this.#opened().close();
    this.#connection = undefined;
  }

  [Symbol.dispose](): void {
    if (this.isOpen) this.close();
  }

  exec(script: string): void {
    this.#opened().exec(argument('sql', 'a string', script));
  }

  prepare(text: string, options?: unknown): Types.StatementSync {
    const connection = this.#opened();
    const [sql] = splitStatements(argument('sql', 'a string', text));
    const modes = booleansOf(argument('options', 'an object', options, {}), this.#modes);
    if (sql === undefined) throw invalidValue('The SQL query contains no statements.');
    connection.compile(sql);
    return new StatementSync(connection, sql, modes);
  }

  createTagStore(capacity: number = TAG_STORE_CAPACITY): Types.SQLTagStore {
    this.#opened();
    return new TagStore(this, capacity);
  }

  location(name?: string): string | null {
    this.#opened();
    const { path } = this.#file;
    const isMain = argument('dbName', 'a string', name, 'main') === 'main';
    return isMain && path !== undefined ? absolutePath(path) : null;
  }

  serialize(name?: string): Uint8Array {
    const connection = this.#opened();
    if (argument('dbName', 'a string', name, 'main') !== 'main') throw refusal('attached');
    return connection.serialize();
  }

  /** The module's function `backup`, which needs the private connection. */
  static readonly backup = (
    source: unknown,
    path: unknown,
    given: unknown = {},
  ): Promise<number> => {
    if (!(source instanceof DatabaseSync))
      throw invalidType('The "sourceDb" argument must be an object.');
    const connection = source.#opened();
    const file = fileOf(pathOf(path)).path;
    const options = argument('options', 'an object', given);
    const rate = argument('options.rate', 'an integer', options.rate, BACKUP_RATE);
    const progress = argument('options.progress', 'a function', options.progress, () => undefined);
    for (const side of ['source', 'target']) {
      if (argument(`options.${side}`, 'a string', options[side], 'main') !== 'main')
        throw refusal('attached');
    }
    if (file === undefined) throw invalidValue('The "path" argument must name a file.');
    if (rate <= 0) {
      const error = new RangeError('The "options.rate" argument must be a positive integer.');
      throw withCode('ERR_OUT_OF_RANGE', error);
    }
    return connection.backup(file, {
      first: rate,
      after(state) {
        progress(state);
        return rate;
      },
    });
  };

  enableDefensive(isOn: boolean): void {
    argument('active', 'a boolean', isOn);
  }

  enableLoadExtension(isOn: boolean): void {
    argument('allow', 'a boolean', isOn);
  }

  get limits(): never {
    throw refusal('limits');
  }

  function(name: string, ...rest: unknown[]): void {
    const { functions } = this.#opened();
    argument('name', 'a string', name);
    argument('function', 'a function', rest.at(-1));
    functions.register(name);
  }

  aggregate(name: string, options?: unknown): void {
    const { functions } = this.#opened();
    argument('name', 'a string', name);
    argument('options.step', 'a function', argument('options', 'an object', options).step);
    functions.register(name);
  }

  createModule(): never {
    throw refusal('tables');
  }

  loadExtension(): never {
    throw refusal('extensions');
  }

  createSession(): never {
    throw refusal('hooks');
  }

  applyChangeset(): never {
    throw refusal('hooks');
  }

  setAuthorizer(): never {
    throw refusal('hooks');
  }

  deserialize(): never {
    throw refusal('deserialize');
  }
}

function booleansOf<K extends string>(
  options: Readonly<Record<string, unknown>>,
  defaults: Readonly<Record<K, boolean>>,
): Record<K, boolean> {
  const values: Record<K, boolean> = { ...defaults };
  for (const name in defaults) {
    if (options[name] !== undefined)
      values[name] = argument(`options.${name}`, 'a boolean', options[name]);
  }
  return values;
}

export function pathOf(given: unknown): string {
  const href: unknown = Object(given).href;
  if (typeof href === 'string' && !href.startsWith('file:')) {
    throw withCode('ERR_INVALID_URL_SCHEME', new TypeError('The URL must be of scheme file:'));
  }
  const path = isBytes(given) ? Buffer.from(given).toString() : (href ?? given);
  if (typeof path === 'string' && !path.includes('\0')) return path;
  throw invalidType('The "path" argument must be a string, Uint8Array, or URL without null bytes.');
}

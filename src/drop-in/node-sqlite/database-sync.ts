import { isBytes } from '../../common/base/index.ts';
import { absolutePath } from '../../common/platform/index.ts';
import { isBlank, splitStatements, tokens } from '../../common/sql/index.ts';
import { fileOf, refusal, SyncConnection } from '../bridge/index.ts';
import {
  argument,
  invalidState,
  invalidType,
  invalidValue,
  outOfRange,
  sqliteErrorOf,
  withCode,
} from './node-errors.ts';
import type * as Types from './node-sqlite-types.ts';
import { type Modes, StatementSync } from './statement-sync.ts';
import { SQLTagStore } from './tag-store.ts';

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
/** These options are checked, but have no effect. */
const PREPARE_SWITCHES = { persistent: false };
const AGGREGATE_SWITCHES = { useBigIntArguments: false, varargs: false, directOnly: false };
const FUNCTION_SWITCHES = { ...AGGREGATE_SWITCHES, deterministic: false };
const CACHE_SIZE = -2_000;
const BACKUP_RATE = 100;
const TAG_STORE_CAPACITY = 1000;

/** The class `Database` of `node:sqlite`, which is also exported as `DatabaseSync`. */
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

  prepare(text: string, given?: unknown): Types.StatementSync {
    const connection = this.#opened();
    const [sql] = splitStatements(argument('sql', 'a string', text));
    const options = argument('options', 'an object', given, {});
    const modes = booleansOf(options, this.#modes);
    booleansOf(options, PREPARE_SWITCHES);
    if (sql === undefined) throw invalidValue('The SQL query contains no statements.');
    connection.compile(sql);
    return new StatementSync(connection, { sql, source: sourceOf(sql, text) }, modes);
  }

  createTagStore(capacity: number = TAG_STORE_CAPACITY): Types.SQLTagStore {
    this.#opened();
    const rule = 'The "maxSize" argument must be a positive integer.';
    if (typeof capacity !== 'number') throw invalidType(rule);
    if (capacity <= 0 || (capacity | 0) !== capacity) throw outOfRange(rule);
    return new SQLTagStore(this, capacity, () => this.#opened());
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
      throw invalidType('The "sourceDb" argument must be an instance of Database.');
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
    if (rate <= 0) throw outOfRange('The "options.rate" argument must be a positive integer.');
    return connection.backup(file, {
      first: rate,
      after(state) {
        progress(state);
        return rate;
      },
    });
  };

  enableDefensive(isOn: boolean): void {
    this.#opened();
    argument('active', 'a boolean', isOn);
  }

  enableLoadExtension(isOn: boolean): void {
    this.#opened();
    if (argument('allow', 'a boolean', isOn) && !this.#switches.allowExtension) {
      throw invalidState(
        'Cannot enable extension loading because it was disabled at database creation.',
      );
    }
  }

  get limits(): never {
    throw refusal('limits');
  }

  function(name: string, ...rest: unknown[]): void {
    const { functions } = this.#opened();
    argument('name', 'a string', name);
    if (rest.length > 1) booleansOf(argument('options', 'an object', rest[0]), FUNCTION_SWITCHES);
    argument('function', 'a function', rest.at(-1));
    functions.register(name);
  }

  aggregate(name: string, given?: unknown): void {
    const { functions } = this.#opened();
    argument('name', 'a string', name);
    const options = argument('options', 'an object', given);
    if (options.start === undefined)
      throw invalidType('The "options.start" argument must be a function or a primitive value.');
    argument('options.step', 'a function', options.step);
    booleansOf(options, AGGREGATE_SWITCHES);
    if (options.inverse !== undefined) argument('options.inverse', 'a function', options.inverse);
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

/** Returns what `sqlite3_sql` would for `sql`, the first statement of a text: all up to its semicolon, or else the whole text. */
function sourceOf(sql: string, text: string): string {
  if (sql === text || !sql.endsWith(';')) return text;
  for (const token of tokens(text)) {
    if (!isBlank(token) && text[token.start] !== ';')
      return text.slice(0, token.start + sql.length);
  }
  return text;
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

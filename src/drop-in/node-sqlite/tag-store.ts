import { parameterNames, type SyncConnection } from '../bridge/index.ts';
import { toValue } from './bound-values.ts';
import { invalidType, invalidValue } from './node-errors.ts';
import type * as Types from './node-sqlite-types.ts';

type Template = [strings: readonly string[], ...values: Types.SQLInputValue[]];

interface Cached {
  readonly statement: Types.StatementSync;
  readonly parameterCount: number;
  /** A database that is closed and opened again has another connection. */
  readonly connection: SyncConnection;
}

export class SQLTagStore implements Types.SQLTagStore {
  readonly db: Types.DatabaseSync;
  readonly capacity: number;
  readonly #opened: () => SyncConnection;
  /** By their SQL. The least recently used comes first. */
  readonly #statements = new Map<string, Cached>();

  /** `opened` returns the connection of `db`, or throws if that is closed. */
  constructor(db: Types.DatabaseSync, capacity: number, opened: () => SyncConnection) {
    this.db = db;
    this.capacity = capacity;
    this.#opened = opened;
  }

  get size(): number {
    return this.#statements.size;
  }

  #prepare([strings, ...values]: Template): [Types.StatementSync, Types.SQLInputValue[]] {
    const connection = this.#opened();
    const { statement, parameterCount } = this.#cached(sqlOf(strings, values.length), connection);
    // A placeholder in the template's own text would get no value, or that of another one.
    if (parameterCount !== values.length)
      throw invalidValue('SQLite parameters must be bound using template literal placeholders.');
    // Converted here, so that an object among the values is refused instead of being taken for named parameters.
    return [statement, values.map(toValue)];
  }

  #cached(sql: string, connection: SyncConnection): Cached {
    let cached = this.#statements.get(sql);
    if (cached?.connection !== connection) {
      const statement = this.db.prepare(sql);
      const parameterCount = parameterNames(statement.sourceSQL).length;
      cached = { statement, parameterCount, connection };
    }
    this.#statements.delete(sql);
    this.#statements.set(sql, cached);
    if (this.size > this.capacity) {
      const [oldest] = this.#statements.keys();
      this.#statements.delete(oldest);
    }
    return cached;
  }

  run(...template: Template): Types.StatementResultingChanges {
    const [statement, values] = this.#prepare(template);
    return statement.run(...values);
  }

  get(...template: Template): Types.SQLRow | undefined {
    const [statement, values] = this.#prepare(template);
    return statement.get(...values);
  }

  all(...template: Template): Types.SQLRow[] {
    const [statement, values] = this.#prepare(template);
    return statement.all(...values);
  }

  iterate(...template: Template): IterableIterator<Types.SQLRow> {
    const [statement, values] = this.#prepare(template);
    return statement.iterate(...values);
  }

  clear(): void {
    this.#statements.clear();
  }
}

/** Returns the parts of a template, with a placeholder after each of the first `valueCount`. */
function sqlOf(strings: unknown, valueCount: number): string {
  if (!Array.isArray(strings))
    throw invalidType('First argument must be an array of strings (template literal).');
  if (strings.some((part) => typeof part !== 'string'))
    throw invalidType('Template literal parts must be strings.');
  return strings.map((part, at) => (at < valueCount ? `${part}?` : part)).join('');
}

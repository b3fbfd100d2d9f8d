import { toValue } from './bound-values.ts';
import { invalidType } from './node-errors.ts';
import type * as Types from './node-sqlite-types.ts';

type Template = [strings: readonly string[], ...values: Types.SQLInputValue[]];

export class TagStore implements Types.SQLTagStore {
  readonly db: Types.DatabaseSync;
  readonly capacity: number;
  /** The SQL of the statements that `size` counts. The least recently used comes first. */
  readonly #statements = new Set<string>();

  constructor(db: Types.DatabaseSync, capacity: number) {
    this.db = db;
    this.capacity = capacity;
  }

  get size(): number {
    return this.#statements.size;
  }

  #prepare([strings, ...values]: Template): [Types.StatementSync, Types.SQLInputValue[]] {
    if (!Array.isArray(strings)) {
      throw invalidType('First argument must be an array of strings (template literal).');
    }
    const sql = strings.join('?');
    const statement = this.db.prepare(sql);
    this.#statements.delete(sql);
    this.#statements.add(sql);
    if (this.size > this.capacity) {
      const [oldest] = this.#statements;
      this.#statements.delete(oldest);
    }
    // Converted here, so that an object among the values is refused instead of being taken for named parameters.
    return [statement, values.map(toValue)];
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

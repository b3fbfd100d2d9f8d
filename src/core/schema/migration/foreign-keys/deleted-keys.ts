import { QuorateError } from '../../../../common/base/index.ts';
import { quoteIdentifier } from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { ForeignKey } from '../catalog.ts';

/** Follows the key values of one parent table, to tell a deleted value that returns from a new one. */
export class DeletedKeys {
  readonly #sql: InternalSql;
  readonly #seen = new Set<string>();
  #missing: ReadonlySet<string> = new Set();

  constructor(sql: InternalSql) {
    this.#sql = sql;
  }

  /** Call this with the foreign keys to the table, before a series of statements deletes or adds values. */
  update(keys: readonly ForeignKey[]): void {
    const distinct = new Map(keys.map((key) => [key.to.join(), key]));
    const present = new Set([...distinct.values()].flatMap((key) => this.#valuesOf(key)));
    this.#missing = new Set([...this.#seen].filter((value) => !present.has(value)));
    for (const value of present) this.#seen.add(value);
  }

  /** Whether a value that was missing at the last update is back, and rows refer to it. */
  isReused(key: ForeignKey): boolean {
    const { child, from, to } = key;
    const isReferred = `(${listOf(to)}) in (select ${listOf(from)} from main.${quoteIdentifier(child)})`;
    return this.#valuesOf(key, isReferred).some((value) => this.#missing.has(value));
  }

  #valuesOf({ parent, to }: ForeignKey, condition = '1'): string[] {
    const encoded = to.map((column) => `hex(${quoteIdentifier(column)})`).join(', ');
    const query = `select ${encoded} from main.${quoteIdentifier(parent)} where ${condition}`;
    // During a rebuild, the table may be missing.
    const rows = orSqlError(() => this.#sql.texts(query));
    return rows instanceof QuorateError ? [] : rows.map((row) => `${to} ${row}`);
  }
}

function listOf(columns: readonly string[]): string {
  return columns.map((column) => quoteIdentifier(column)).join(', ');
}

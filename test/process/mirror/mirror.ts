import { createHash } from 'node:crypto';
import sqlite3 from '@sqlite.org/sqlite-wasm';
import { expect } from 'vitest';

const library = await sqlite3();

export type Value = string | number | Uint8Array | null;
export type Statement = readonly [sql: string, args: Value[]];
export type Rows = readonly Readonly<Record<string, unknown>>[];

/** Plain SQLite in memory, which gets the same writes as one database of the cluster. */
export class Mirror {
  readonly #database = new library.oo1.DB(':memory:', 'c');

  run(statements: readonly Statement[]): void {
    for (const [sql, bind] of statements) this.#database.exec({ sql, bind });
  }

  query(sql: string): Rows {
    return this.#database.selectObjects(sql);
  }

  /** Checks that `rows` are what the query returns here. `source` says where they come from. */
  expectSame(rows: Rows, sql: string, source: string): void {
    expect(rows.map(describeRow), `${source}: ${sql}`).toEqual(this.query(sql).map(describeRow));
  }

  close(): void {
    this.#database.close();
  }
}

/** Returns a line that is short enough to print, and differs if any name, type or byte does. */
function describeRow(row: Rows[number]): string {
  return Object.entries(row)
    .map(([name, value]) => `${name}: ${describeValue(value)}`)
    .join(', ');
}

function describeValue(value: unknown): string {
  if (typeof value !== 'string' && !(value instanceof Uint8Array)) return String(value);
  const type = typeof value === 'string' ? 'text' : 'blob';
  return `${type}(${value.length}) ${createHash('sha1').update(value).digest('hex').slice(0, 12)}`;
}

import type { Database } from 'quorate';
import type { Input } from './inputs.ts';

/** An interface of Quorate, or what a user would pick in its place. */
export type Side =
  | 'embedded'
  | 'connect()'
  | 'HTTP'
  | 'quorate/better-sqlite3'
  | 'quorate/node-sqlite'
  | 'quorate shell'
  | 'better-sqlite3'
  | 'node:sqlite'
  | 'PostgreSQL'
  | 'pg_dump and psql'
  | 'quorate import'
  | 'sqlite3';

/* The parts of other packages that are used here. They are no dependencies, and are installed only for the bench. */

export interface SyncDatabase {
  prepare(sql: string): {
    all(...values: readonly Input[]): object[];
    get(...values: readonly Input[]): object | undefined;
    run(...values: readonly Input[]): unknown;
  };
  exec(sql: string): unknown;
  close(): unknown;
}

interface LibsqlStatement {
  readonly sql: string;
  readonly args: readonly Input[];
}

export interface LibsqlClient {
  execute(statement: LibsqlStatement): Promise<{ rows: object[] }>;
  batch(statements: readonly LibsqlStatement[], mode: 'write'): Promise<unknown>;
}

interface PgClient {
  query(sql: string, values?: readonly Input[]): Promise<{ rows: object[] }>;
}

export interface PgPool extends PgClient {
  connect(): Promise<PgClient & { release(): void }>;
}

/** What all drivers have in common. */
export interface Driver {
  execute(sql: string, values?: readonly Input[]): unknown;
  query(sql: string): object[] | Promise<object[]>;
}

export function ownDriver(database: Database): Driver {
  return {
    execute: (sql, values) => database.execute(sql, values),
    query: (sql) => database.query(sql),
  };
}

export function syncDriver(database: SyncDatabase): Driver {
  return {
    execute: (sql, values = []) => database.prepare(sql).run(...values),
    query: (sql) => database.prepare(sql).all(),
  };
}

export function libsqlDriver(client: LibsqlClient): Driver {
  return {
    execute: (sql, args = []) => client.execute({ sql, args }),
    query: async (sql) => (await client.execute({ sql, args: [] })).rows,
  };
}

export function pgDriver(pool: PgPool): Driver {
  return {
    execute(sql, values) {
      let count = 0;
      const text = sql.replaceAll(' BLOB', ' BYTEA').replaceAll('?', () => `$${++count}`);
      return pool.query(text, values);
    },
    query: async (sql) => (await pool.query(sql)).rows,
  };
}

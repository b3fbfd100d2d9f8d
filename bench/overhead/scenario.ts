import type { Database } from 'quorate';

/** How a scenario reaches its databases. 'native' is `node:sqlite`; the others use a node in the same process. */
export type Api = 'native' | 'embedded' | 'better-sqlite3';
export type Size = 'small' | 'large';
export type Values = readonly (string | number)[];
export type Execute = (sql: string, values: Values) => unknown;

/** What all APIs have in common. Every result is awaited, also that of a synchronous driver. */
export interface Handle {
  query(sql: string, values?: Values): unknown;
  readonly execute: Execute;
  script(sql: string): unknown;
  transaction(run: (execute: Execute) => Promise<void>): Promise<void>;
  /** Set for Quorate's own API, which alone has listeners. */
  readonly own?: Database;
}

export interface Work {
  /** Number of calls before the measurement, and in each of its rounds. */
  readonly warmUp: number;
  readonly calls: number;
  /** Number of operations in a call, among which its time is divided; 1 if absent. */
  readonly units?: number;
  /** Returns an answer, which must be the same with every API. */
  call(number: number): unknown;
  /** Runs after the measurement, and returns another such answer. */
  finish?(): unknown;
}

/** Rows of the table that share their data. */
export interface Scenario {
  readonly api: Exclude<Api, 'native'>;
  /** For the name of each row, what it measures. */
  readonly rows: Readonly<Record<string, string>>;
  readonly counts: Readonly<Record<Size, number>>;
  /** Creates the data, and returns a function that prepares the work of a row. */
  setUp(
    open: (name: string) => Handle,
    count: number,
  ): Promise<(row: string) => Work | Promise<Work>>;
}

export const CREATE_ITEMS =
  'CREATE TABLE item (id INTEGER PRIMARY KEY, owner INTEGER, name TEXT, price REAL, at TEXT)';

/** Returns a WITH clause for the table `n`, whose column `i` counts from 0. */
export function series(count: number): string {
  return `WITH RECURSIVE n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n LIMIT ${count})`;
}

export function filledItems(count: number): string {
  return `${CREATE_ITEMS}; ${series(count)}
    INSERT INTO item SELECT i, i % 1000, 'the item with number ' || i, i / 7.0, '2026-01-01 10:00:00' FROM n`;
}

/** Returns a script that creates the tables `t0`, `t1` and so on, each with a foreign key and an index. */
export function applicationSchema(tables: number): string {
  const definition = (n: number): string =>
    `CREATE TABLE t${n} (id INTEGER PRIMARY KEY, parent INTEGER REFERENCES t${n >> 1}, name TEXT NOT NULL DEFAULT '',
       state TEXT, amount REAL, body TEXT, created TEXT, updated TEXT);
     CREATE INDEX t${n}_parent ON t${n} (parent)`;
  return Array.from({ length: tables }, (_, n) => definition(n)).join(';');
}

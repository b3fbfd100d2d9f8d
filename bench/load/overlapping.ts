import { setTimeout as sleep } from 'node:timers/promises';
import type { SqlConnection } from './order-entry.ts';
import { type Query, transfer } from './transfers.ts';

// Transactions that many clients run at once, on Quorate and PostgreSQL alike, and what must be true afterwards.

export interface OverlappingConnection extends SqlConnection {
  /** Ends a SELECT whose row is written back. Without FOR UPDATE, PostgreSQL's default isolation would lose updates. */
  readonly forUpdate: string;
}

interface OverlappingWork {
  run(connection: OverlappingConnection, client: number): Promise<void>;
  /** A query for one row: `committed` grows by one with each transaction, and `broken` must be 0. */
  readonly audit: string;
}

const WAIT_MS = 5;
const ARTICLES = 10_000;
const LINES = 2;

/** Returns the tables that these works need beside those of `bankSchema`. `key` declares a generated key. */
export function overlappingSchema(key: string): string[] {
  return [
    'create table counter(id integer primary key, n integer not null)',
    'insert into counter values (1, 0)',
    'create table article(id integer primary key, price integer not null)',
    `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${ARTICLES})
      insert into article select i, i from n`,
    `create table sale(id ${key}, customer integer not null, total integer not null,
      created text default current_timestamp)`,
    `create table sale_line(sale integer not null references sale(id), line integer not null,
      customer integer not null, price integer not null, primary key (sale, line))`,
  ];
}

/** Returns a column of a result's first row. PostgreSQL's client gives large integers as text. */
export function numberIn(result: unknown, column: string): number {
  const { rows } = result as { readonly rows: readonly Record<string, unknown>[] };
  return Number(rows[0][column]);
}

export function anyArticle(): number {
  return 1 + Math.floor(Math.random() * ARTICLES);
}

async function sell(query: Query, customer: number): Promise<void> {
  const sql = 'INSERT INTO sale(customer, total) VALUES (?, 0) RETURNING id, created';
  const id = numberIn(await query(sql, [customer]), 'id');
  let total = 0;
  for (let line = 0; line < LINES; line++) {
    const price = numberIn(
      await query('SELECT price FROM article WHERE id = ?', [anyArticle()]),
      'price',
    );
    await query('INSERT INTO sale_line VALUES (?, ?, ?, ?)', [id, line, customer, price]);
    total += price;
  }
  await query('UPDATE sale SET total = ? WHERE id = ?', [total, id]);
}

async function count(query: Query, forUpdate: string): Promise<void> {
  const n = numberIn(await query(`SELECT n FROM counter WHERE id = ?${forUpdate}`, [1]), 'n');
  await query('UPDATE counter SET n = ? WHERE id = ?', [n + 1, 1]);
}

const BANK_AUDIT = `select count(*) as committed,
  abs(coalesce(sum(delta), 0) - (select sum(balance) from account)) +
  abs(coalesce(sum(delta), 0) - (select sum(balance) from teller)) as broken from history`;

export const OVERLAPPING = {
  transfer: {
    run: (connection, client) => connection.transaction((query) => transfer(query, client)),
    audit: BANK_AUDIT,
  },
  'transfer-wait': {
    run: (connection, client) =>
      connection.transaction((query) => transfer(query, client, () => sleep(WAIT_MS))),
    audit: BANK_AUDIT,
  },
  'generated-id': {
    run: (connection, client) => connection.transaction((query) => sell(query, client)),
    audit: `select count(*) as committed, count(*) filter (where total <> (select coalesce(sum(price), -1)
      from sale_line l where l.sale = s.id and l.customer = s.customer)) as broken from sale s`,
  },
  'hot-row': {
    run: (connection) => connection.transaction((query) => count(query, connection.forUpdate)),
    audit: 'select n as committed, 0 as broken from counter',
  },
} as const satisfies Record<string, OverlappingWork>;

export function isOverlapping(work: string): work is keyof typeof OVERLAPPING {
  return Object.hasOwn(OVERLAPPING, work);
}

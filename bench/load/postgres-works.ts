import { isOverlapping, OVERLAPPING, type OverlappingConnection } from './overlapping.ts';
import type { Query } from './transfers.ts';
import {
  BODY,
  INSERT,
  INSERT_VISIT,
  pageOf,
  ROWS,
  SELECT,
  TRANSACTIONS,
  type WorkName,
} from './works.ts';

/** The same tables and rows as on the other servers. */
export const POSTGRES_SCHEMA: readonly string[] = [
  ...['item', 'visit'].map(
    (table) =>
      `create table ${table}(id bigserial primary key, owner integer not null, body text not null)`,
  ),
  `insert into item(owner, body) select i, '${BODY}' from generate_series(1, ${ROWS}) i`,
  'vacuum analyze',
];

export function isPostgresWork(work: WorkName): boolean {
  return postgresWork(work, () => Promise.resolve()) !== undefined;
}

/** Without bitmap scans, orders lock their products in the order of the ids, and so cannot deadlock. */
const BEGIN_ORDER = 'BEGIN; SET LOCAL enable_bitmapscan = off';
const BEGIN_DELIVERY = 'BEGIN; SELECT pg_advisory_xact_lock(1)';

/** What order entry needs to be correct at the default isolation level is sent with BEGIN, to cost no round trip. */
function overlappingOn(query: Query, work: WorkName): OverlappingConnection {
  const begin = work === 'order-entry' ? BEGIN_ORDER : 'BEGIN';
  return {
    query,
    forUpdate: ' FOR UPDATE',
    transaction: async (run, isDelivery) => {
      await query(isDelivery ? BEGIN_DELIVERY : begin);
      await run(query);
      await query('COMMIT');
    },
  };
}

/** Returns the operation of a work, or undefined if PostgreSQL is not measured with it. */
export function postgresWork(
  work: WorkName,
  query: Query,
  client = 0,
): (() => Promise<unknown>) | undefined {
  if (isOverlapping(work)) {
    const connection = overlappingOn(query, work);
    return () => OVERLAPPING[work].run(connection, client);
  }
  let sequence = 0;
  const key = (): number => 1 + Math.floor(Math.random() * ROWS);
  const select = (): Promise<unknown> => query(SELECT, [key()]);
  switch (work) {
    case 'select':
      return select;
    case 'insert':
      return () => query(INSERT, [++sequence, BODY]);
    case 'page':
      return pageOf(select, () => query(INSERT_VISIT, [++sequence, BODY]));
    case 'transaction-inserts':
    case 'transaction-selects':
    case 'transaction-orm':
      return async () => {
        await query('BEGIN');
        for (const sql of TRANSACTIONS[work]) {
          await query(sql, sql === INSERT ? [++sequence, BODY] : [key()]);
        }
        await query('COMMIT');
      };
    default:
      return undefined;
  }
}

import { isOverlapping, OVERLAPPING, type OverlappingConnection } from './overlapping.ts';
import type { Query } from './transfers.ts';
import { BODY, INSERT, ROWS, SELECT, TRANSACTIONS, type WorkName } from './works.ts';

/** The same tables and rows as on the other servers. */
export const POSTGRES_SCHEMA: readonly string[] = [
  'create table item(id bigserial primary key, owner integer not null, body text not null)',
  `insert into item(owner, body) select i, '${BODY}' from generate_series(1, ${ROWS}) i`,
  'vacuum analyze',
];

export function isPostgresWork(work: WorkName): boolean {
  return postgresWork(work, () => Promise.resolve()) !== undefined;
}

function overlappingOn(query: Query): OverlappingConnection {
  return {
    query,
    forUpdate: ' FOR UPDATE',
    transaction: async (run) => {
      await query('BEGIN');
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
    const connection = overlappingOn(query);
    return () => OVERLAPPING[work].run(connection, client);
  }
  let sequence = 0;
  const key = (): number => 1 + Math.floor(Math.random() * ROWS);
  switch (work) {
    case 'select':
      return () => query(SELECT, [key()]);
    case 'insert':
      return () => query(INSERT, [++sequence, BODY]);
    case 'transaction-inserts':
    case 'transaction-selects':
    case 'transaction-mixed':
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

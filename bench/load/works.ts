import { type ConnectOptions, connect, type Database } from 'quorate';
import { isOverlapping, OVERLAPPING, type OverlappingConnection } from './overlapping.ts';

/** Tables of every load, on every server. */
export const TABLES = [
  'create table if not exists item(id integer primary key, owner integer not null, body text not null)',
  'create table if not exists scattered(id integer primary key, owner integer not null, body text not null)',
  'create index if not exists scattered_owner on scattered(owner)',
  'create index if not exists scattered_body on scattered(body, owner)',
  'create table if not exists revision(id integer primary key autoincrement, name text not null, previous integer not null, deleted integer not null, value blob)',
  'create unique index if not exists revision_name on revision(name, previous)',
  'create index if not exists revision_newest on revision(name, id)',
];

/** Number of rows from which reads choose. */
export const ROWS = 10_000;
export const BODY = 'thirty-one characters of a body';
export const INSERT = 'INSERT INTO item(owner, body) VALUES (?, ?)';
export const INSERT_SCATTERED = 'INSERT INTO scattered(id, owner, body) VALUES (?, ?, ?)';
export const UPDATE = 'UPDATE item SET owner = owner + 1 WHERE id = ?';
export const SELECT = 'SELECT owner, body FROM item WHERE id = ?';

/** Queries over the whole of `big`, by the name of their work. */
export const SCANS = {
  aggregate: 'select count(*), sum(owner), avg(length(body)) from big',
  group: 'select owner % 100, count(*), sum(id) from big group by 1',
  order: 'select id from big order by body, owner desc limit 10',
} as const;

/** Inserts a million rows, in steps that each fit into a log entry. */
export const BIG: readonly string[] = [
  'create table if not exists big(id integer primary key, owner integer not null, body text not null)',
  ...Array.from(
    { length: 20 },
    (
      _,
      i,
    ) => `with recursive n(i) as (select ${i * 50_000 + 1} union all select i + 1 from n where i < ${(i + 1) * 50_000})
      insert or ignore into big(id, owner, body) select i, (i * 7919) % 1000003, 'row ' || ((i * 104729) % 1000003) from n`,
  ),
];

/** Inserts rows of one page each, to make a database large. Each step fits into a log entry of every kind of server. */
export const BALLAST =
  'create table if not exists ballast(id integer primary key, body blob not null)';
export const STEP_BYTES = 1 << 20;
const ROW_BYTES = 4_000;
export const STEP = `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${Math.floor(STEP_BYTES / ROW_BYTES)})
  insert into ballast(body) select randomblob(${ROW_BYTES}) from n`;
/** Size of `ballast` for the rows about large databases. */
export const LARGE_BYTES = 1e9;
const LARGE_ROWS = Math.floor(LARGE_BYTES / STEP_BYTES) * Math.floor(STEP_BYTES / ROW_BYTES);
export const anyLarge = (): number => 1 + Math.floor(Math.random() * LARGE_ROWS);

/** Statements for one row of `ballast`, by the name of their work. */
export const LARGE = {
  'select-large': 'select body from ballast where id = ?',
  'update-large': `update ballast set body = randomblob(${ROW_BYTES}) where id = ?`,
} as const;

/** Fills `item` with the rows from which reads choose. */
export const FILL = `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${ROWS})
  insert or ignore into item(id, owner, body) select i, i, '${BODY}' from n`;

/** Statements of one transaction, by the name of its work. */
export const TRANSACTIONS = {
  'transaction-inserts': Array.from({ length: 100 }, () => INSERT),
  'transaction-selects': Array.from({ length: 100 }, () => SELECT),
  'transaction-mixed': [SELECT, INSERT, SELECT, UPDATE, SELECT],
} as const;

/** Work that a load repeats. */
export type WorkName =
  | 'insert'
  | 'insert-scattered'
  | 'update'
  | 'select'
  | 'select-local'
  | 'batch-1000'
  | keyof typeof OVERLAPPING
  | keyof typeof TRANSACTIONS
  | keyof typeof LARGE
  | 'aggregate'
  | 'group'
  | 'order';

/** Loads for peers with a protocol of their own. `select` is linearizable, `select-local` is their cheapest read. */
export type PeerWork = 'insert' | 'select' | 'select-local' | 'batch-1000';

export const CONCURRENT_MODE = { mode: 'concurrent', retries: 4 } as const;

export function connectionTo(database: Database, isConcurrent = false): OverlappingConnection {
  return {
    forUpdate: '',
    query: (sql, values) => database.execute(sql, values),
    transaction: (run) =>
      database.transaction(
        (tx) => run((sql, values) => tx.execute(sql, values)),
        isConcurrent ? CONCURRENT_MODE : undefined,
      ),
  };
}

/** Returns an operation that uses the programming interface, in the process of a node. */
export function workOn(
  database: Database,
  work: WorkName,
  isConcurrent = false,
): (client?: number) => Promise<void> {
  if (isOverlapping(work)) {
    const connection = connectionTo(database, isConcurrent);
    return (client = 0) => OVERLAPPING[work].run(connection, client);
  }
  let sequence = 0;
  const key = (): number => 1 + Math.floor(Math.random() * ROWS);
  switch (work) {
    case 'insert':
      return async () => {
        await database.execute(INSERT, [++sequence, BODY]);
      };
    case 'insert-scattered':
      return async () => {
        const id = Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);
        await database.execute(INSERT_SCATTERED, [id, id % 1_000_003, BODY]);
      };
    case 'update':
      return async () => {
        await database.execute(UPDATE, [key()]);
      };
    case 'select':
      return async () => {
        await database.query(SELECT, [key()]);
      };
    case 'select-local':
      return async () => {
        database.local?.all(SELECT, [key()]);
      };
    case 'batch-1000':
      return async () => {
        await database.batch(
          Array.from({ length: 1_000 }, () => ({ sql: INSERT, args: [++sequence, BODY] })),
        );
      };
    case 'transaction-inserts':
    case 'transaction-selects':
    case 'transaction-mixed':
      return async () => {
        await database.transaction(async (transaction) => {
          for (const sql of TRANSACTIONS[work]) {
            await transaction.execute(sql, sql === INSERT ? [++sequence, BODY] : [key()]);
          }
        });
      };
    case 'select-large':
      return async () => {
        await database.query(LARGE[work], [anyLarge()]);
      };
    case 'update-large':
      return async () => {
        await database.execute(LARGE[work], [anyLarge()]);
      };
    case 'aggregate':
    case 'group':
    case 'order':
      return async () => {
        await database.query(SCANS[work]);
      };
  }
}

export type Connected = ReturnType<typeof connect>;

/** Does the same with a function that sends a statement, which clients of other servers have too. */
export async function withExecute<T>(
  servers: readonly string[],
  run: (execute: (sql: string, timeoutMs: number) => Promise<void>) => Promise<T>,
): Promise<T> {
  return await withClient(servers, (client) =>
    run(async (sql, timeoutMs) => {
      await client.execute(sql, [], { timeoutMs });
    }),
  );
}

/** Calls a function with a client that connects to a cluster from outside. */
export async function withClient<T>(
  servers: readonly string[],
  run: (database: Connected) => Promise<T>,
  tls?: ConnectOptions['tls'],
): Promise<T> {
  const database = connect({ servers, database: 'bench', tls });
  try {
    return await run(database);
  } finally {
    await database.close();
  }
}

// Orders of six ORMs, each on tables of its own with generated ids and timestamps. The oracle is plain SQLite.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, onTestFinished, test } from 'vitest';
import type { Database, Executor, ResultSet, StatementEvent } from '../../../src/client/index.ts';
import { randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import type { FastPath } from '../../../src/common/paths/index.ts';
import { seedsOr } from '../../support/seeds.ts';
import { reportIfTestFails } from '../../support/settings/report-on-failure.ts';
import { describeRows, Oracle } from '../oracle.ts';
import { Stack, stackSettings } from '../stack.ts';
import { ORMS, type Send } from './orm-programs.ts';
import { type Argument, pick } from './programs.ts';

const SEEDS = seedsOr(3);
const PATHS: FastPath[][] = [
  ['application-transaction', 'consensus-transaction'],
  ['consensus-transaction'],
  [],
];
/** A second begins while a transaction awaits another service for this long. */
const SERVICE_MS = 1_100;
const TIME = /\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g;

interface Shop {
  readonly orm: string;
  readonly isAutoincrement: boolean;
  readonly lines: number;
}

interface Sent {
  readonly sql: string;
  readonly args: Argument[];
  readonly result: ResultSet;
}

function tablesOf({ orm, isAutoincrement }: Shop): string[] {
  const id = `id integer primary key ${isAutoincrement ? 'autoincrement' : ''}`;
  const time = 'datetime default current_timestamp';
  return [
    `create table ${orm}_Sale (${id}, cents integer, createdAt ${time}, updatedAt ${time})`,
    `create table ${orm}_Line (${id}, saleId integer references ${orm}_Sale)`,
  ];
}

/** Places an order, and returns its statements. Its row in `commits` gives the order of the commits. */
async function place(
  on: Executor,
  { orm, lines }: Shop,
  number: number,
  pause: () => Promise<void>,
): Promise<Sent[]> {
  const sent: Sent[] = [];
  const send: Send = async (text, args = []) => {
    const sql = text.replace(/(?<=[`"])(Sale|Line)(?=[`"])/g, `${orm}_$1`);
    const result = await on.execute(sql, args);
    sent.push({ sql, args, result });
    const rowid = ORMS[orm].readsRowids ? result.lastInsertRowid : undefined;
    return Number(result.rows[0]?.[0] ?? rowid);
  };
  await ORMS[orm].place(send, { cents: 10 * number, lines, now: '2020-01-01 00:00:00' });
  await pause();
  await on.execute('insert into commits (number) values (?)', [number]);
  return sent;
}

/** Runs the committed orders in plain SQLite, whose clock is another. So each time is compared with the stored one. */
async function check(
  db: Database,
  schema: readonly string[],
  committed: ReadonlyMap<number, readonly Sent[]>,
): Promise<void> {
  const dump = Object.keys(ORMS).flatMap((orm) => [
    `select id, cents from ${orm}_Sale`,
    `select * from ${orm}_Line`,
  ]);
  const oracle = new Oracle(schema, dump);
  const order = await db.query<{ number: number }>('select number from commits order by rowid');
  expect(new Set(order.map(({ number }) => number))).toEqual(new Set(committed.keys()));
  for (const sent of order.map(({ number }) => committed.get(number) ?? [])) {
    for (const { sql, args, result } of sent) {
      const table = /^insert into \S*?(\w+_(?:Sale|Line))/i.exec(sql)?.[1];
      if (table !== undefined) oracle.skipIds(table, Number(result.lastInsertRowid) - 1);
      const plain = oracle.run({ sql, args });
      const rows = 'rows' in plain ? plain.rows : plain.message;
      expect(describeRows(result.rows).replace(TIME, 'time'), sql).toBe(rows.replace(TIME, 'time'));
    }
    const [{ sql, args, result }] = sent.slice(-1);
    expect(await db.query(sql, args), sql).toEqual(result.rows);
  }
  const stored: string[] = [];
  for (const sql of dump) stored.push(describeRows(await db.query(sql)));
  expect(stored).toEqual(oracle.dump());
  oracle.close();
}

test.each(SEEDS)('M35: only a real conflict fails the orders of an ORM, seed %i', async (seed) => {
  const random = new SeededRandom(seed);
  const shops = Object.keys(ORMS).map(
    (orm, at): Shop => ({
      orm,
      isAutoincrement: (at + seed) % 4 !== 0,
      lines: randomBelow(random, 4),
    }),
  );
  const schema = ['create table commits (number)', ...shops.flatMap(tablesOf)];
  reportIfTestFails(seed, stackSettings(seed));
  const stack = await Stack.startSeeded(seed);
  stack.force(PATHS[seed % PATHS.length]);
  const locks: string[] = [];
  const noteLock = (event: unknown): void => {
    const { lockReason, sql } = event as StatementEvent;
    if (lockReason !== undefined) locks.push(`${lockReason} ${/(\w+)_Sale/.exec(sql)?.[1]}`);
  };
  subscribe('quorate:statement', noteLock);
  onTestFinished(() => void unsubscribe('quorate:statement', noteLock));
  const databases = stack.clients.map((client) => client.database('app'));
  const committed = new Map<number, readonly Sent[]>();
  let orders = 0;

  const order = async (shop: Shop, waitMs: number): Promise<void> => {
    const number = ++orders;
    const db = pick(random, databases);
    const connection = random.float() < 0.3 ? await db.connection() : undefined;
    const pause = (): Promise<void> => stack.sleep(waitMs + randomBelow(random, 50));
    const run = (tx: Executor): Promise<Sent[]> => place(tx, shop, number, pause);
    committed.set(number, await (connection ?? db).transaction(run, { mode: 'concurrent' }));
    await connection?.close();
  };
  const oneAfterAnother = async (): Promise<void> => {
    for (const shop of shops) await order(shop, SERVICE_MS);
  };
  const overlapping = async (): Promise<void> => {
    const waitMs = pick(random, [0, SERVICE_MS]);
    // Of those that read a plain INTEGER PRIMARY KEY of one table, only the first could commit.
    const burst = shops.flatMap((shop) => Array(shop.isAutoincrement ? 3 : 1).fill(shop));
    await Promise.all(burst.map((shop) => order(shop, waitMs)));
  };
  const work = async (): Promise<void> => {
    await databases[0].batch(schema);
    for (const phase of [
      pick(random, [overlapping, oneAfterAnother]),
      overlapping,
      oneAfterAnother,
    ])
      await phase();
    await check(databases[0], schema, committed);
  };
  await stack.run(work());
  await stack.close();
  const showingTime = shops.filter(({ orm }) => ORMS[orm].readsTime);
  expect(new Set(locks)).toEqual(new Set(showingTime.map(({ orm }) => `clock ${orm}`)));
});

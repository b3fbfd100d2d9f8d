import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import * as app from '../../src/index.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';
import { column } from './samples/migrations.ts';

const root = directoryForFile('unfinished-work');
const clients: app.Database[] = [];
let node: NodeProcess | undefined;

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await node?.stop('SIGKILL');
});

const PATIENT = { timeout: 60_000 };

/** The shop's second release renames one column and changes another. */
function shop(of: typeof app, release: 1 | 2): app.Migrations {
  const first = of.sqlMigration(
    '0001',
    `create table user (id integer primary key, full_name text);
     create table item (id integer primary key, price real not null)`,
  );
  const line =
    'item.price to cents integer not null set cents = round(price * 100), price = cents / 100.0';
  const rename = 'alter table user rename column full_name to name';
  const second = [
    of.sqlMigration('0002', rename, { kind: 'expand' }),
    ...of.changeColumns('0003', line),
  ];
  return of.defineMigrations({ entries: release === 1 ? [first] : [first, ...second] });
}

/** The third batch of this backfill violates the constraint. */
function backfill(of: typeof app): app.Migrations {
  const table = `create table t (id integer primary key, n integer check (n < 100));
    insert into t (n) values (1), (2), (3), (4), (99), (6)`;
  const run = 'update t set n = n + 1 where id > :after and id <= :upto';
  const entries = [
    of.sqlMigration('0001', table),
    of.batchMigration('0002', { table: 't', key: 'id', rows: 2, run }),
  ];
  return of.defineMigrations({ entries, servesFrom: '0001' });
}

/** Returns the names of the first users that the row log has. */
async function loggedUsers(db: app.Database, after: number, count: number): Promise<unknown[]> {
  const names: unknown[] = [];
  for await (const { new: row } of db.changes({ rows: ['user'], after })) {
    if (names.push(row?.name) === count) break;
  }
  return names;
}

test('the row log and half-done migrations of the previous release go on after an upgrade, and after a downgrade', async () => {
  const { program: old, library: earlier } = await buildRelease(
    PREVIOUS_RELEASE,
    join(root, 'release'),
  );
  const [port, keyFile] = [await freePort(), join(root, 'key')];
  writeFileSync(keyFile, 'c4'.repeat(32), { mode: 0o600 });
  const start = async (program?: string): Promise<void> => {
    node = NodeProcess.inPlace(port, join(root, 'data'), ['--key-file', keyFile], program);
    await node.start();
  };
  const instance = async (of: typeof app, database: string, migrations: app.Migrations) => {
    const servers = [`127.0.0.1:${port}`];
    const db = of.connect({ servers, database, schema: { migrations }, timeoutMs: 120_000 });
    clients.push(db);
    await db.schema?.ready();
    return db;
  };

  await start(old);
  const first = await instance(earlier, 'shop', shop(earlier, 1));
  await first.execute("insert into user values (1, 'Ann')");
  const feed = first.changes({ rows: ['user'], after: 0 });
  const { index } = (await feed.next()).value;
  await feed.return?.(undefined);
  await first.executeMultiple(
    "insert into user values (2, 'Bo'); insert into item (price) values (19.99)",
  );
  await (await instance(earlier, 'shop', shop(earlier, 2))).close();
  const stuck = await instance(earlier, 'filled', backfill(earlier));
  const NUMBERS = 'select n from t order by id';
  await expect.poll(() => column(stuck, NUMBERS), PATIENT).toEqual([2, 3, 4, 5, 99, 6]);
  await stuck.close();
  await node?.stop('SIGKILL');

  await start();
  const second = await instance(app, 'shop', shop(app, 2));
  await first.executeMultiple(
    "insert into user (full_name) values ('Cy'); insert into item (price) values (0.07)",
  );
  await second.execute('insert into item (cents) values (250)');
  expect(await column(first, 'select price from item order by id')).toEqual([19.99, 0.07, 2.5]);
  await first.close();
  await second.schema?.wait();
  expect(await column(second, "select name from pragma_table_info('item')")).not.toContain('price');
  expect(await loggedUsers(second, index, 2)).toEqual(['Bo', 'Cy']);
  const filler = await instance(app, 'filled', backfill(app));
  await filler.execute('update t set n = 50 where id = 5');
  await filler.schema?.repair('0002');
  await filler.schema?.up();
  expect(await column(filler, NUMBERS)).toEqual([2, 3, 4, 5, 51, 7]);
  await Promise.all([second.close(), filler.close()]);
  await node?.stop();

  await start(old);
  const again = await instance(earlier, 'shop', shop(earlier, 2));
  await again.execute("insert into user (name) values ('Di')");
  expect(await column(again, 'select cents from item order by id')).toEqual([1999, 7, 250]);
  expect(await loggedUsers(again, index, 3)).toEqual(['Bo', 'Cy', 'Di']);
});

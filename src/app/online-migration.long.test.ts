import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Database, SchemaEvent } from '../client/index.ts';
import { defineMigrations, sqlMigration } from '../migrations/index.ts';
import { connect } from './connect.ts';
import { startNode } from './start-node.ts';

const ROWS = 8_000;
const COLUMNS = '(id integer primary key, code text, visits integer not null default 0)';
const TABLE = sqlMigration(
  '1_item',
  `create table item ${COLUMNS};
  with recursive n(i) as (select 1 union all select i + 1 from n where i < ${ROWS})
  insert into item (id, code) select i, hex(randomblob(8)) from n`,
);
/** No host does this within its `stallMs`. */
const REBUILD = sqlMigration(
  '2_rebuild',
  `create table fresh ${COLUMNS}; insert into fresh select id, code, visits from item; drop table item;
  alter table fresh rename to item; create index item_code on item (code, visits)`,
  { kind: 'expand', stallMs: 1 },
);
const LEFTOVERS = "select name from sqlite_schema where name glob '__quorate_online*'";
const VISIT = 'update item set visits = visits + 1 where id = ?';

async function expectWhole(db: Database, visits: number): Promise<void> {
  expect(
    await db.query('select count(*) as n, sum(visits) as visits from item indexed by item_code'),
  ).toEqual([{ n: ROWS, visits }]);
  expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
  await expect.poll(() => db.query(LEFTOVERS), { timeout: 30_000 }).toEqual([]);
}

test('a rebuild runs online among transactions of every kind, with a change feed and a backup', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-online-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const node = await startNode({ temporary: true, address: '127.0.0.1:0', log: () => undefined });
  onTestFinished(() => node.close({ handover: false }));
  const open = (
    database: string,
    entries: (typeof TABLE)[],
    onEvent?: (event: SchemaEvent) => void,
  ): Database => {
    const schema = { migrations: defineMigrations({ entries }), onEvent };
    const db = connect({ servers: [node.address], database, schema, log: () => undefined });
    onTestFinished(() => db.close());
    return db;
  };
  const old = open('app', [TABLE]);
  await old.schema?.ready();
  const local = node.database('app', { pipelined: true });
  const feed = old.changes({ rows: ['item'] });
  const first = feed.next();
  await expect
    .poll(() => old.query("select 1 from sqlite_schema where name = '__quorate_row_of_item'"))
    .toHaveLength(1);

  let [visits, isMigrated] = [0, false];
  const writers = [
    (id: number) => old.execute(VISIT, [id]),
    (id: number) => old.transaction((tx) => tx.execute(VISIT, [id])),
    (id: number) =>
      old.transaction((tx) => tx.execute(VISIT, [id]), { mode: 'concurrent', retries: 10 }),
    (id: number) => local.transaction((tx) => tx.execute(VISIT, [id])),
    (id: number) => local.transaction((tx) => tx.execute(VISIT, [id])),
  ].map(async (write, writer) => {
    for (let i = 0; !isMigrated; i++) {
      await write(1 + ((i * 7919 * 5 + writer) % ROWS));
      visits++;
    }
  });
  const file = join(directory, 'meanwhile.sqlite');
  let backup: Promise<unknown> | undefined;
  const fresh = open('app', [TABLE, REBUILD], (event) => {
    if (event.kind === 'batch' && event.done > 0) backup ??= local.backup(file);
  });
  await fresh.schema?.ready();
  isMigrated = true;
  await Promise.all([...writers, backup]);
  await expectWhole(fresh, visits);

  await fresh.execute("update item set code = 'last' where id = 1");
  let changes = 0;
  for (let next = await first; next.value.new.code !== 'last'; next = await feed.next()) changes++;
  await feed.return?.();
  expect(changes).toBe(visits);

  const copy = node.database('copy');
  await copy.restore(file);
  expect(await copy.query(LEFTOVERS)).not.toEqual([]);
  const [{ before }] = await copy.query<{ before: number }>(
    'select sum(visits) as before from item',
  );
  const restored = open('copy', [TABLE, REBUILD]);
  await restored.schema?.ready();
  await expectWhole(restored, before);
}, 120_000);

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import * as quorate from '../../src/index.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { isSince } from './earlier-releases.ts';
import {
  BOTH_SIDES,
  canRelyOnDrop,
  column,
  history,
  INDEXED_ROWS,
  indexedTable,
  MIGRATIONS,
  NUMBERS,
  ONLINE_INDEX,
  ONLINE_TABLES,
  PRICE_TO_CENTS,
  RENAME,
  rebuild,
  shop,
  slowBackfill,
  stuckBackfill,
} from './samples/migrations.ts';
import { moveDirectory, openDirectory, unpack } from './samples/open.ts';
import { releasesWith } from './samples/sample.ts';

/* The migrations that every release has applied stay applied, and those that it has begun are finished. */

const root = directoryForFile('stored-migrations');
const PATIENT = { timeout: 120_000 };
const OBJECTS =
  "select name from sqlite_schema where tbl_name not glob '__quorate_*' order by name";
const LATER = quorate.sqlMigration('0100', 'create table later (x)', { kind: 'expand' });

// Many tests wait a minute, until the instances of the killed application have expired. So they run side by side.
vi.setConfig({ maxConcurrency: 16 });

describe.concurrent.each(releasesWith(MIGRATIONS))('the migrations of %s', (release) => {
  let node: quorate.QuorateNode;
  const clients: quorate.Database[] = [];

  beforeAll(async () => {
    node = await moveDirectory(join(await unpack(root, release, MIGRATIONS), 'n1'));
  });

  afterAll(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await node.close();
  });

  function instance(database: string, migrations: quorate.Migrations): quorate.Database {
    const options = { servers: [node.address], timeoutMs: 120_000, log: () => undefined };
    const client = quorate.connect({ ...options, database, schema: { migrations } });
    clients.push(client);
    return client;
  }

  async function deploy(database: string, migrations: quorate.Migrations) {
    const db = instance(database, migrations);
    await db.schema?.ready();
    return db;
  }

  test('an applied history does not run again, and goes on', async () => {
    const db = await deploy('history', history(quorate, LATER));
    expect(await column(db, NUMBERS)).toEqual([11, 21, 31]);
    expect(await column(db, OBJECTS)).toEqual(['later', 't']);
  });

  test.runIf(canRelyOnDrop(release))(
    'so does one that relied on the actions of a DROP',
    async () => {
      const db = await deploy('rebuild', rebuild(quorate, LATER));
      expect(await db.query('select * from member')).toEqual([{ name: 'Ada', role: 1 }]);
      expect(await column(db, OBJECTS)).toContain('later');
    },
  );

  test('a failed backfill resumes where it has stopped', async () => {
    const db = await deploy('stuck', stuckBackfill(quorate, { isEdited: true }));
    expect(await column(db, NUMBERS)).toEqual([3, 5, 7, 9, 99, 12]);
    await db.execute('update t set n = 50 where id = 5');
    await db.schema?.repair('0003');
    await db.schema?.up();
    expect(await column(db, NUMBERS)).toEqual([3, 5, 7, 9, 51, 13]);
  });

  test('a corrected backfill does not resume in the middle', async () => {
    const plain = node.database('slow');
    const db = instance('slow', slowBackfill(quorate, 2, 0));
    // This release did not record which version of the backfill had written the first rows, so a person must decide.
    if (release === '0.1.0-build-1') {
      await expect(db.schema?.ready()).rejects.toMatchObject({ code: 'MIGRATION_STUCK' });
      expect(await column(plain, NUMBERS)).toEqual([1, null, null, null]);
      await db.schema?.repair('0002');
    }
    await db.schema?.up();
    expect(await column(plain, NUMBERS)).toEqual([2, 2, 2, 2]);
  });

  describe.runIf(isSince(release, '0.1.0-build-4'))('both releases of the shop write', () => {
    test('until a column change is finished', async () => {
      const before = await deploy('change', shop(quorate));
      const after = await deploy('change', shop(quorate, PRICE_TO_CENTS));
      await before.execute('insert into item (price) values (0.07)');
      await after.execute('insert into item (cents) values (250)');
      expect(await column(before, 'select price from item')).toEqual([19.99, 0.07, 2.5]);
      await before.close();
      await after.schema?.wait();
      expect(await after.query('select * from item order by id')).toEqual([
        { id: 1, cents: 1999 },
        { id: 2, cents: 7 },
        { id: 3, cents: 250 },
      ]);
      expect(await column(after, OBJECTS)).toEqual(['item', 'item_cents', 'sale', 'user']);
    });

    test('until a rename is finished', async () => {
      const before = await deploy('rename', shop(quorate));
      const after = await deploy('rename', shop(quorate, RENAME));
      await before.execute("insert into user (full_name) values ('Bob')");
      await after.execute("insert into user (name) values ('Cy')");
      expect(await column(before, 'select full_name from user')).toEqual(['Ada', 'Bob', 'Cy']);
      await before.close();
      await after.schema?.wait();
      expect(await after.query('select * from user')).toEqual([
        { id: 1, name: 'Ada' },
        { id: 2, name: 'Bob' },
        { id: 3, name: 'Cy' },
      ]);
      expect(await column(after, OBJECTS)).toEqual(['item', 'sale', 'user']);
    });
  });

  test.runIf(release === '0.1.0-build-6')(
    'a change is finished although a trigger inserts into both of its sides',
    async () => {
      const later = [BOTH_SIDES, 'create table unrelated (x)', 'drop trigger sold'];
      const db = await deploy('both-sides', shop(quorate, PRICE_TO_CENTS, ...later));
      await db.schema?.wait();
      expect(await db.query('select * from item')).toEqual([{ id: 1, cents: 1999 }]);
    },
  );
});

test.concurrent.for(releasesWith(ONLINE_INDEX))(
  'the half-built online index of %s is finished',
  async (release, { expect }) => {
    await using node = await openDirectory(join(await unpack(root, release, ONLINE_INDEX), 'n1'));
    const db = node.database('app');
    expect(await column(db, OBJECTS)).toEqual(['item']);
    await db.execute("update item set code = 'changed ' || id where id % 97 = 0");
    await node
      .database('app', { schema: { migrations: indexedTable(quorate, true) } })
      .schema?.ready();
    const codes = Array.from({ length: INDEXED_ROWS }, (_, i) => i + 1).flatMap((id) => {
      if (id % 97 === 0) return `changed ${id}`;
      return id % 50 === 0 ? [] : `code ${id}`;
    });
    const indexed = "select code from item indexed by item_code where code > '' order by code";
    expect(await column(db, indexed)).toEqual(codes.sort());
    expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
    await expect.poll(() => column(db, ONLINE_TABLES), PATIENT).toEqual([]);
  },
);

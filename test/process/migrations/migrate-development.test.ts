import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { migrationsFromFolder, restoreCluster, startNode } from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { Program, quorate, quorateInProcess } from '../../support/processes/program.ts';
import { PATIENT, startThreeNodes } from '../../support/processes/three-nodes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A developer with an application that has its database inside, and a directory of migrations that changes all the time. */

const root = directoryForFile('develop');
const folder = join(root, 'migrations');
const dir = join(root, 'data');
let address = '';

function write(name: string, text: string): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, name), text);
}

/** Starts the application, runs a statement and stops it; resolves to the rows, or rejects as the start does. */
async function application(sql: string, at = { dir, address }): Promise<readonly object[]> {
  const node = await startNode({ ...at, ...PATIENT });
  try {
    const database = node.database('app', {
      schema: { migrations: await migrationsFromFolder(folder) },
    });
    await database.schema?.ready();
    return await database.query(sql);
  } finally {
    await node.close();
  }
}

beforeAll(async () => {
  address = `127.0.0.1:${await freePort()}`;
  write(
    '0001_item.expand.sql',
    "create table item (id integer primary key, title text); insert into item values (1, 'a')",
  );
});

afterAll(async () => {
  await Program.killAll();
});

it('the newest migration is changed and tried again; a branch is left by taking back what it added', async () => {
  write(
    '0002_name.expand.sql',
    'alter table item add column nmae text; create index n on item (nmae)',
  );
  expect(await application('select nmae from item')).toEqual([{ nmae: null }]);
  write('0002_name.expand.sql', 'alter table item add column name text');
  await expect(application('select 1')).rejects.toMatchObject({
    code: 'SCHEMA_DIVERGED',
    message: expect.stringMatching(/by 127\.0\.0\.1:\d+.*quorate migrate undo/),
  });

  const at = ['-m', folder, '--dir', dir, '-d', 'app'];
  const redone = await quorate(['migrate', 'redo', ...at]);
  expect(redone).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/0002_name was undone\n(.*\n)*done: /),
  });
  expect(await application('select * from item')).toEqual([{ id: 1, title: 'a', name: null }]);

  // The new text fails, is corrected and tried again: the migration before it stays, with its rows.
  write('0002_name.expand.sql', 'alter table item add column name text,');
  expect(await quorateInProcess(['migrate', 'redo', ...at])).toMatchObject({
    code: 4,
    stdout: expect.stringContaining('0002_name was undone'),
  });
  write('0002_name.expand.sql', 'alter table item add column name text');
  expect(await quorateInProcess(['migrate', 'redo', ...at])).toMatchObject({
    code: 0,
    stdout: expect.not.stringContaining('was undone'),
  });
  expect(await application('select * from item')).toEqual([{ id: 1, title: 'a', name: null }]);

  // What only changes rows would change them twice.
  write('0003_twice.sql', 'update item set title = title || title');
  expect(await application('select title from item')).toEqual([{ title: 'aa' }]);
  expect(await quorate(['migrate', 'redo', ...at])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('UNDO_REFUSED: 0003_twice only changed rows'),
  });
  const back = ['--sql', "update item set title = 'a'"];
  expect(await quorateInProcess(['migrate', 'undo', ...at, ...back])).toMatchObject({ code: 0 });
  rmSync(join(folder, '0003_twice.sql'));

  // The other branch has another number 2; the text of this one is in the database.
  rmSync(join(folder, '0002_name.expand.sql'));
  write('0002_price.expand.sql', 'alter table item add column price integer');
  expect((await quorate(['migrate', 'undo', ...at])).stdout).toBe('0002_name was undone\n');
  expect(await application('select * from item')).toEqual([{ id: 1, title: 'a', price: null }]);
});

it('whatever redo refuses, its error names a way forward that works', async () => {
  const own = { dir: join(root, 'reset'), address: `127.0.0.1:${await freePort()}` };
  const redo = ['migrate', 'redo', '-m', folder, '-d', 'app'];
  const at = [...redo, '--dir', own.dir];
  const refusal = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });
  const rebuild = (fallback: number): string =>
    `create table new_item (id integer primary key, title text, price integer default ${fallback});
     insert into new_item select * from item; drop table item; alter table new_item rename to item`;
  const priceOfNew = 'insert into item default values returning id, price';
  write('0003_default.sql', rebuild(1));
  expect(await application(priceOfNew, own)).toEqual([{ id: 2, price: 1 }]);
  write('0003_default.sql', rebuild(2));
  expect(await quorate(at)).toMatchObject(refusal('with an empty database, add --reset'));
  expect(await quorateInProcess([...at, '--reset'])).toMatchObject({ code: 0 });
  expect(await application(priceOfNew, own)).toEqual([{ id: 2, price: 2 }]);

  // An earlier file is edited: the newest migration is not undone in vain.
  write('0002_price.expand.sql', 'alter table item add column price real');
  expect(await quorate([...at, '--sql', ''])).toMatchObject(
    refusal('0002_price.expand.sql was edited'),
  );
  write('0002_price.expand.sql', 'alter table item add column price integer');

  const node = await startNode({ ...own, ...PATIENT });
  try {
    const schema = { migrations: await migrationsFromFolder(folder) };
    const database = node.database('app', { schema });
    await database.schema?.ready();
    const whileRunning = await quorate([...redo, '-s', own.address, '--reset']);
    expect(whileRunning).toMatchObject(refusal('stop that application first'));
    expect(await database.query('select id from item')).toHaveLength(2);
  } finally {
    await node.close();
    rmSync(join(folder, '0003_default.sql'));
  }
});

it('tests begin with a prepared state instead of all migrations', async () => {
  const node = await startNode({ dir, address, ...PATIENT });
  const template = join(root, 'template.sqlite');
  await node.database('app').backup(template);
  await node.close();
  for (const name of ['test-1', 'test-2']) {
    const own = { dir: join(root, name), address: `127.0.0.1:${await freePort()}` };
    await restoreCluster({ ...own, databases: { app: template } });
    expect(await application('select title from item', own)).toEqual([{ title: 'a' }]);
  }
});

it('a new database for each test gets the schema in one transaction', async () => {
  write(
    '0003_more.expand.sql',
    'create view titles as select title from item; create trigger t after insert on item begin update item set title = upper(title) where id = new.id; end',
  );
  const node = await startNode({ dir, address, ...PATIENT });
  try {
    const migrations = await migrationsFromFolder(folder);
    const template = node.database('template', { schema: { migrations } });
    await template.schema?.ready();
    const made = await template.query<{
      sql: string;
    }>(`select sql from sqlite_schema where sql is not null
      and name not glob 'sqlite_*' and tbl_name not glob '__quorate_*'
      and tbl_name not in (select name from pragma_table_list where type = 'shadow') order by rowid`);
    for (const number of [1, 2]) {
      const database = node.database(`test-${number}`);
      await database.batch(made.map(({ sql }) => sql));
      await database.execute("insert into item (title) values ('a')");
      expect(await database.query('select * from titles')).toEqual([{ title: 'A' }]);
    }
  } finally {
    await node.close();
  }
});

it('no migration is undone while three copies of the program run', async () => {
  const nodes = await startThreeNodes(join(root, 'three'));
  try {
    const migrations = await migrationsFromFolder(folder);
    for (const node of nodes)
      await node.database('app', { schema: { migrations } }).schema?.ready();
    const at = ['-s', nodes[0].address, '-d', 'app'];
    const refused = await quorate(['migrate', 'undo', '-m', folder, ...at]);
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('UNDO_REFUSED: the cluster has 3 members'),
    });
    expect(await quorate(['migrate', 'redo', '--reset', '-m', folder, ...at])).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/has 3 members.* run quorate delete/),
    });
    expect(await nodes[1].database('app').query('select price from item')).toHaveLength(1);
  } finally {
    await Promise.all(nodes.map((node) => node.close({ handover: false })));
  }
});

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as app from '../../src/index.ts';
import { eventually, freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { BUILD_6, buildRelease, RELEASE_2 } from './earlier-releases.ts';

const root = directoryForFile('column-change');
const release = join(root, 'release');
const nodes: NodeProcess[] = [];
const clients: { close(): Promise<void> }[] = [];

beforeAll(() => buildRelease(RELEASE_2, release));

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
});

const FIRST = `create table item (id integer primary key, price real not null); insert into item values (1, 19.99)`;
const LINE =
  'item.price to cents integer not null indexed set cents = round(price * 100), price = cents / 100.0';
const OBJECTS = `select name from sqlite_schema where tbl_name not glob '__quorate_*' order by name`;

it('finishes the column changes of an earlier version, and begins its own when all members are upgraded', async () => {
  const earlier: typeof app = await import(
    pathToFileURL(join(release, 'dist/app/quorate.js')).href
  );
  const ports = [await freePort(), await freePort()];
  const servers = ports.map((port) => `127.0.0.1:${port}`);
  const run = async (i: number, program?: string): Promise<void> => {
    await nodes[i]?.stop();
    const joins = i === 0 ? [] : ['--join', servers[0]];
    nodes[i] = NodeProcess.inPlace(ports[i], join(root, `node-${i}`), joins, program);
    await nodes[i].start();
  };
  const instance = (of: typeof app, database: string, hasChange: boolean) => {
    const change = hasChange ? of.changeColumns('0002', LINE) : [];
    const migrations = of.defineMigrations({
      entries: [of.sqlMigration('0001', FIRST), ...change],
    });
    const blocked: string[] = [];
    const onEvent = (event: app.SchemaEvent): void => {
      if (event.kind === 'blocked') blocked.push(event.error.message);
    };
    const client = of.connect({ servers, database, schema: { migrations, onEvent } });
    clients.push(client);
    const column = async (sql: string): Promise<unknown[]> =>
      (await client.execute(sql)).rows.map((row) => row[0]);
    return { client, schema: client.schema, blocked, column };
  };
  for (const i of ports.keys()) await run(i, join(release, 'bin/quorate.js'));

  // The earlier version applies two steps in one database. In another, the change is left to this version.
  const [oldOfBegun, old] = [instance(earlier, 'begun', false), instance(earlier, 'own', false)];
  await Promise.all([oldOfBegun.schema?.ready(), old.schema?.ready()]);
  const beginner = instance(earlier, 'begun', true);
  await beginner.schema?.ready();
  await beginner.client.close();
  const [finisher, fresh] = [instance(app, 'begun', true), instance(app, 'own', true)];
  await finisher.schema?.ready();
  const waitsFor = async (reason: string): Promise<void> => {
    await eventually(reason, async () => {
      expect(fresh.blocked.at(-1)).toContain(reason);
      return true;
    });
    await eventually('the reason in the readiness', async () => {
      return fresh.schema?.readiness.reason.includes('upgrade') || undefined;
    });
    expect(await old.column(OBJECTS)).toEqual(['item']);
  };
  await waitsFor('0002 is waiting for the leader');
  await run(1);
  await eventually('the upgraded member leads', async () => {
    if ((await old.client.cluster.leader())?.address === servers[1]) return true;
    // A leader that shuts down hands over to the other member.
    await run(0, join(release, 'bin/quorate.js'));
    return undefined;
  });
  await waitsFor(`0002 is waiting for ${servers[0]}`);
  await run(0);
  await fresh.schema?.ready();

  // An instance with the earlier library and the same line agrees on the checksums, and finishes the change.
  const same = instance(earlier, 'own', true);
  await same.schema?.ready();
  await fresh.client.close();
  for (const [before, after] of [
    [oldOfBegun, finisher],
    [old, same],
  ]) {
    await before.client.execute('insert into item (price) values (0.07)');
    await after.client.execute('insert into item (cents) values (250)');
    expect(await before.column('select price from item order by id')).toEqual([19.99, 0.07, 2.5]);
    await before.client.close();
    await after.schema?.wait();
    expect(await after.column('select cents from item order by id')).toEqual([1999, 7, 250]);
    expect(await after.column(OBJECTS)).toEqual(['item', 'item_cents']);
  }
});

it('finishes a change during which 0.1.0 build 6 has accepted a trigger that inserts into both sides', async () => {
  const built = join(root, BUILD_6);
  await buildRelease(BUILD_6, built);
  const port = await freePort();
  const run = async (program?: string): Promise<NodeProcess> => {
    const node = NodeProcess.inPlace(port, join(root, 'both-sides'), [], program);
    nodes.push(node);
    await node.start();
    return node;
  };
  const earlier: typeof app = await import(pathToFileURL(join(built, 'dist/app/quorate.js')).href);
  const instance = async (of: typeof app, ...later: string[]): Promise<app.Database> => {
    const entries = [
      of.sqlMigration('0001', `${FIRST}; create table sale (a, b)`),
      ...(later.length > 0 ? of.changeColumns('0002', LINE) : []),
      ...later.map((sql, i) => of.sqlMigration(`001${i}`, sql, { kind: 'expand' })),
    ];
    const schema = { migrations: of.defineMigrations({ entries }) };
    const client = of.connect({ servers: [`127.0.0.1:${port}`], database: 'app', schema });
    clients.push(client);
    await client.schema?.ready();
    return client;
  };
  const trigger =
    'create trigger sold after insert on sale begin insert into item (price, cents) values (new.a, new.b); end';
  const node = await run(join(built, 'bin/quorate.js'));
  const old = await instance(earlier);
  await (await instance(earlier, trigger)).close();
  await node.stop();

  await run();
  const fresh = await instance(app, trigger, 'create table unrelated (x)', 'drop trigger sold');
  await old.close();
  await fresh.schema?.wait();
  expect(await fresh.query('select * from item')).toEqual([{ id: 1, cents: 1999 }]);
});

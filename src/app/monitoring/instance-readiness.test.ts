import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePort } from '../../../test/support/processes/processes.ts';
import { defineMigrations, sqlMigration } from '../../migrations/index.ts';
import { startNode } from '../start-node.ts';

const USER = sqlMigration('0001_user', 'create table user (name text)', { kind: 'expand' });
const COUNTRY = sqlMigration(
  '0002_country',
  'create table country (name text primary key); insert into country select name from user',
  { kind: 'expand' },
);

test('a program whose migration fails is not ready, and every interface gives the reason', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'quorate-'));
  const [own, address] = [await freePort(), await freePort()].map((port) => `127.0.0.1:${port}`);
  const options = { dir, address: own ?? '', http: { address: address ?? '' }, threads: false };
  await using node = await startNode(options);
  const ask = async (path: string): Promise<string> => {
    const response = await fetch(`http://${address}${path}`);
    return `${response.status} ${await response.text()}`;
  };
  const one = node.database('app', {
    schema: { migrations: defineMigrations({ entries: [USER] }) },
  });
  await node.ready();
  await one.schema?.ready();
  expect(await ask('/serving')).toBe('200 ok\n');
  await one.execute("insert into user values ('Ada'), ('Ada')");
  await one.close();

  const entries = [USER, COUNTRY];
  const two = node.database('app', { schema: { migrations: defineMigrations({ entries }) } });
  await expect(node.ready()).rejects.toMatchObject({ code: 'MIGRATION_FAILED' });
  expect(await node.readiness()).toMatchObject({ state: 'not-ready' });
  for (const path of ['/readyz', '/serving']) {
    expect(await ask(path)).toMatch(/^503 app: .*UNIQUE constraint failed/);
  }
  expect((await node.cluster.status(node.address)).readiness?.reason).toMatch(/^app: .*UNIQUE/);
  await two.close();
  await node.close();
  await rm(dir, { recursive: true });
});

test('ready() does not wait for a schema that needs a call of up, or the history of another tool', async () => {
  await using node = await startNode({ temporary: true });
  const migrations = defineMigrations({ entries: [USER] });
  const manual = node.database('manual', { schema: { migrations, mode: 'wait' } });
  await node.ready();
  expect(await node.readiness()).toMatchObject({ state: 'not-ready' });
  await manual.schema?.up();
  // Another tool has made its table: the history is taken over next.
  await node.database('other').execute('create table user (name text)');
  const other = node.database('other', { schema: { migrations } });
  await expect(other.schema?.ready()).rejects.toMatchObject({ code: 'MIGRATION_FAILED' });
  await node.ready();
  expect(await node.readiness()).toMatchObject({ state: 'not-ready' });
});

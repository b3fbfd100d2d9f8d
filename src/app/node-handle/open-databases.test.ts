import { expect, test } from 'vitest';
import type { SchemaOptions } from '../../client/index.ts';
import type { Database, DatabaseOptions } from '../../client/public.ts';
import { defineMigrations, sqlMigration } from '../../migrations/index.ts';
import { startNode } from '../start-node.ts';
import { OpenDatabases } from './open-databases.ts';

const listOf = (sql: string) => defineMigrations({ entries: [sqlMigration('0001_t', sql)] });
const migrations = listOf('create table t (a)');
const onReady = (): void => undefined;

test('a node gives the same handle for equal options, and a new one once that is closed', async () => {
  const node = await startNode({ temporary: true, log: () => undefined });
  const database = () => node.database('app', { schema: { migrations, hooks: { onReady } } });
  const first = database();
  await node.ready();
  expect(database()).toBe(first);
  await first.close();
  expect(await database().query('select a from t')).toEqual([]);
  await node.close();
});

test('handles are shared only if no option differs, and a pile of them is reported once', () => {
  const warnings: string[] = [];
  const open = new OpenDatabases(
    () => ({ closed: false }) as Database,
    ({ message }) => void warnings.push(message),
  );
  const schemas = (): SchemaOptions[] => [
    { migrations },
    { migrations, release: '2' },
    { migrations, hooks: { onReady } },
    { migrations, policy: { finalize: 'auto' } },
    { migrations, policy: { finalize: 'manual' } },
  ];
  const all = (): DatabaseOptions[] => [
    {},
    { timeoutMs: 1 },
    ...schemas().map((schema) => ({ schema })),
  ];
  const handles = [...all(), ...all()].map((options) => open.get('app', options));
  expect(new Set(handles).size).toBe(all().length);
  expect(open.get('other', {})).not.toBe(handles[0]);
  expect(open.get('app', { schema: { migrations: [migrations] } })).toBe(handles[2]);
  expect(open.get('app', { schema: { migrations: listOf('create table u (a)') } })).not.toBe(
    handles[2],
  );
  expect(open.get('app', { timeoutMs: 1, rows: 'plain' })).toBe(
    open.get('app', { rows: 'plain', timeoutMs: 1 }),
  );
  expect(warnings).toEqual([]);
  for (let i = 0; i < 100; i++) open.get('app', { schema: { migrations, onEvent: () => i } });
  expect(warnings).toEqual([expect.stringContaining('has opened 32 handles of app')]);
});

test('closed handles are not kept, even if their names are never used again', () => {
  const looked = new Set<string>();
  const handleOf = (name: string) => ({
    get closed() {
      looked.add(name);
      return name !== 'kept';
    },
  });
  const open = new OpenDatabases((name) => handleOf(name) as Database, onReady);
  const kept = open.get('kept', {});
  for (let i = 0; i < 50; i++) open.get(`tenant-${i}`, {});
  looked.clear();
  open.get('tenant-0', {});
  expect(looked).not.toContain('tenant-1');
  expect(looked).toContain('kept');
  expect(open.get('kept', {})).toBe(kept);
});

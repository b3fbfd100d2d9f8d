import { expect, test } from 'vitest';
import { Copy, story } from '../../../test/support/migrations/copies.ts';
import { defineMigrations } from '../define.ts';
import { sqlMigration } from '../steps.ts';

/** Lists of two namespaces, whose migrations have the same name. */
function lists(jobs: string) {
  const list = (namespace: string, sql: string) =>
    defineMigrations({ namespace, entries: [sqlMigration('0001_init', sql, { kind: 'expand' })] });
  const app = list('app', 'create table a (x)');
  return { app, both: [app, list('jobs', jobs)] };
}

test('a goal in one namespace applies no migration of the same name in another', () =>
  story(71, async (world) => {
    const { app, both } = lists('create table b (x)');
    const { schema } = new Copy(world, 'a', app, { migrations: both, mode: 'wait' });
    await schema.up({ namespace: 'app' });
    await world.sleep(10_000);
    const versions = (await schema.status()).map(({ namespace, version }) => [namespace, version]);
    expect(versions).toEqual([
      ['app', 1],
      ['jobs', 0],
    ]);
  }));

test('a failure is reported once, although another namespace applies a migration of the same name', () =>
  story(72, async (world) => {
    const { app, both } = lists('create table b (x); select missing from b');
    const copy = new Copy(world, 'a', app, { migrations: [...both].reverse() });
    await expect(copy.schema.ready()).rejects.toMatchObject({ code: 'MIGRATION_FAILED' });
    expect(copy.count('failed')).toBe(1);
  }));

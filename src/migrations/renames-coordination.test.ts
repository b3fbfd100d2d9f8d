import { expect, test } from 'vitest';
import { Copy, story } from '../../test/support/migrations/copies.ts';
import { defineMigrations } from './define.ts';
import { sqlMigration } from './steps.ts';

/* The tables behind locks, keys and changed rows are created at first use, and have columns such as `name` and `key`. */

const USER = `create table user (id integer primary key, full_name text, key text);
  insert into user values (1, 'Ada', 'a')`;

test.each([
  'alter table user rename full_name to name; alter table user rename key to code',
  'alter table user rename full_name to number; alter table user rename to holder',
])('an older release can take the first lock, key and change feed after: %s', async (rename) => {
  await story(64, async (world) => {
    const [one, two] = [[USER], [USER, rename]].map((texts) => {
      const entries = texts.map((sql, i) => sqlMigration(`000${i + 1}`, sql, { kind: 'expand' }));
      return new Copy(world, `copy-${texts.length}`, defineMigrations({ entries }));
    });
    await two.schema.ready();
    await one.schema.ready();
    const { database } = one;
    const feed = database.changes({ rows: ['user'], after: 0 });
    expect((await feed.next()).value.new).toEqual({ id: 1, full_name: 'Ada', key: 'a' });
    await database.lock('edit', {}, (lock) => lock.execute("update user set full_name = 'Eve'"));
    expect((await feed.next()).value.new).toEqual({ id: 1, full_name: 'Eve', key: 'a' });
    await database.execute("update user set key = 'b'", [], { key: 'once' });
    expect((await feed.next()).value.new).toEqual({ id: 1, full_name: 'Eve', key: 'b' });
    await feed.return?.();
  });
});

import { expect, onTestFinished, test, vi } from 'vitest';
import { Copy, story, until } from '../../test/support/migrations/copies.ts';
import { defineMigrations } from './define.ts';
import { SchemaClient } from './schema-client.ts';
import { sqlMigration } from './steps.ts';

const STEPS = [
  'create table user (id integer primary key)',
  'alter table user rename to person',
].map((sql, i) => sqlMigration(`000${i + 1}`, sql, { kind: 'expand' }));

test("a table's rename stops waiting once every older instance is known to follow it", async () => {
  // An older client does not send this field, and an older leader does not store it.
  const { ask } = SchemaClient.prototype;
  const earlier = vi.spyOn(SchemaClient.prototype, 'ask').mockImplementation(function (
    this: SchemaClient,
    request,
    options,
  ) {
    return ask.call(this, Object.assign({}, request, { followsRenames: undefined }), options);
  });
  onTestFinished(() => earlier.mockRestore());
  await story(75, async (world) => {
    const old = new Copy(world, 'old', defineMigrations({ entries: STEPS.slice(0, 1) }));
    await old.schema.ready();
    const fresh = new Copy(world, 'new', defineMigrations({ entries: STEPS }));
    await until(world, 'the wait', () => fresh.count('blocked') > 0);
    await world.sleep(10_000);
    expect(fresh.count('committed')).toBe(0);
    earlier.mockRestore();
    await until(world, 'the rename', () => fresh.count('committed') > 0);
    await old.database.execute('insert into user values (1)');
    expect(await fresh.database.query('select id from person')).toHaveLength(1);
  });
});

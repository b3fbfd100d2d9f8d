import { expect, test } from 'vitest';
import { story } from '../../../test/support/migrations/copies.ts';
import { createClient, schemaAccess } from '../../client/index.ts';
import { defineMigrations, openSchema, sqlMigration } from '../index.ts';

const CREATE = sqlMigration('1', 'create table t (x, y)');
const DROP = 'alter table t drop y';

test.each([
  ['has no migration to apply', [], false],
  [
    'waits for an older one with a contract',
    [sqlMigration('2', DROP, { kind: 'contract' })],
    false,
  ],
  ['has a migration on hold', [sqlMigration('2', 'create table u (x)')], true],
])('an instance that %s does not end an idle transaction', (_, later, isHeld) =>
  story(1, async (world) => {
    const open = (id: string, entries: readonly (typeof CREATE)[]) => {
      const platform = { clock: world.scheduler, random: world.stream(id) };
      const client = createClient({
        ...platform,
        network: world.network.at(id),
        servers: world.fleet.addresses,
        openSchema: (opened, options) =>
          openSchema(opened, options, { id, kind: 'client' }, platform),
      });
      return client.database('a', { schema: { migrations: defineMigrations({ entries }) } });
    };
    const older = open('older', [CREATE]);
    await older.schema?.ready();
    const control = (action: string) => {
      const request = { op: 'control', namespace: 'app', action, value: '', by: 'me', reason: '' };
      return schemaAccess(older).schemaRequest(JSON.stringify(request), {});
    };
    if (isHeld) await control('hold');
    const newer = open('newer', [CREATE, ...later]);
    await world.sleep(10_000);
    await older.transaction(async (tx) => {
      await tx.execute('insert into t (x) values (1)');
      await world.sleep(30_000);
      await tx.execute('insert into t (x) values (2)');
    });
    expect(await older.query('select x from t where y is null')).toEqual([{ x: 1 }, { x: 2 }]);
    if (isHeld) await control('release');
    await older.close();
    await world.sleep(20_000);
    expect(await newer.query('select name from __quorate_schema_history')).toHaveLength(
      1 + later.length,
    );
    await newer.close();
  }),
);

import { expect, test } from 'vitest';
import { story } from '../../../test/support/migrations/copies.ts';
import { createClient } from '../../client/index.ts';
import { defineMigrations, openSchema, sqlMigration } from '../index.ts';

test("an instance's rounds do not end an idle transaction for which no writer waits", () =>
  story(1, async (world) => {
    const platform = { clock: world.scheduler, random: world.stream('instance') };
    const client = createClient({
      ...platform,
      network: world.network.at('app'),
      servers: world.fleet.addresses,
      openSchema: (opened, options) =>
        openSchema(opened, options, { id: 'app', kind: 'client' }, platform),
    });
    const migrations = defineMigrations({ entries: [sqlMigration('1', 'create table t (x)')] });
    const database = client.database('a', { schema: { migrations } });
    await database.schema?.ready();
    await database.transaction(async (tx) => {
      await tx.execute('insert into t values (1)');
      await world.sleep(20_000);
      await tx.execute('insert into t values (2)');
    });
    expect(await database.query('select x from t')).toEqual([{ x: 1 }, { x: 2 }]);
    await database.close();
  }));

import { expect, test, vi } from 'vitest';
import { story } from '../../../test/support/migrations/copies.ts';
import { createClient, schemaAccess } from '../../client/index.ts';
import { heartbeatSender } from '../../common/migration-rules/index.ts';
import { defineMigrations, openSchema, sqlMigration } from '../index.ts';

test("one of a node's databases sends heartbeats, for as long as any is open", () =>
  story(1, async (world) => {
    const platform = { clock: world.scheduler, random: world.stream('instance') };
    const client = createClient({
      ...platform,
      network: world.network.at('app'),
      servers: world.fleet.addresses,
      openSchema: (opened, options) =>
        openSchema(opened, options, { id: '1', kind: 'node' }, platform),
    });
    const migrations = defineMigrations({ entries: [sqlMigration('1', 'create table t (x)')] });
    const databases = ['a', 'b', 'c'].map((name) =>
      client.database(name, { schema: { migrations } }),
    );
    const spies = databases.map((each) => vi.spyOn(schemaAccess(each), 'schemaRequest'));
    const whichSend = async (): Promise<boolean[]> => {
      for (const spy of spies) spy.mockClear();
      await world.sleep(2_000);
      return spies.map(({ mock }) => mock.calls.some(([json]) => heartbeatSender(json) === '1'));
    };
    await databases[1].close();
    expect(await whichSend()).toEqual([true, false, false]);
    await databases[0].close();
    expect(await whichSend()).toEqual([false, false, true]);
    await databases[2].close();
    expect(await whichSend()).toEqual([false, false, false]);
  }));

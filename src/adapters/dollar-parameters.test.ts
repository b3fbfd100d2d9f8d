// SQL from a PostgreSQL project has `$2` before `$1`, which SQLite would fill from left to right.
import { CompiledQuery, Kysely } from 'kysely';
import { beforeEach, describe, expect, test } from 'vitest';
import { quorateConnector } from '../../dist/adapters/db0/index.js';
import { QuorateDialect } from '../../dist/adapters/kysely/index.js';
import { createClient } from '../../dist/adapters/libsql/index.js';
import { PrismaQuorate } from '../../dist/adapters/prisma/index.js';
import { nodeForFile } from '../../test/support/adapters/test-node.ts';

const { node } = await nodeForFile();
const database = node.database('app');
await database.execute('create table show (id integer primary key, seats integer)');
beforeEach(() => database.execute('replace into show values (1, 0), (2, 0)').then(() => undefined));

const SWAPPED = 'update show set seats = $2 where id = $1';
const seats = async (): Promise<unknown[]> =>
  (await database.query('select seats from show order by id')).map((row) => row.seats);

describe.each([false, true])('with driverDefaults: %s', (driverDefaults) => {
  const config = { database, driverDefaults };
  const adapters: Record<string, (sql: string, args: number[]) => Promise<unknown>> = {
    db0: (sql, args) =>
      quorateConnector(config)
        .prepare(sql)
        .run(...args),
    Kysely: (sql, args) =>
      new Kysely({ dialect: new QuorateDialect(config) }).executeQuery(
        CompiledQuery.raw(sql, args),
      ),
    Prisma: async (sql, args) =>
      (await new PrismaQuorate(config).connect()).executeRaw({ sql, args, argTypes: [] }),
  };

  test.each(Object.keys(adapters))('%s refuses it, and the remedy works', async (name) => {
    await expect(adapters[name](SWAPPED, [1, 2])).rejects.toThrow('write ?N instead');
    expect(await seats()).toEqual([0, 0]);
    await adapters[name](SWAPPED.replaceAll('$', '?'), [1, 2]);
    await adapters[name]('update show set seats = $1 where id = $2', [5, 2]);
    expect(await seats()).toEqual([2, 5]);
  });

  test('values by name are in no order', async () => {
    await quorateConnector(config)
      .prepare(SWAPPED)
      .run({ $1: 1, $2: 2 } as never);
    expect(await seats()).toEqual([2, 0]);
  });

  test("libSQL's client binds by position, as its original does", async () => {
    await createClient(config).execute(SWAPPED, [1, 2]);
    expect(await seats()).toEqual([0, 1]);
  });
});

import { createDatabase } from 'db0';
import createKnex from 'knex';
import { Kysely, sql } from 'kysely';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { quorateConnector } from '../../dist/adapters/db0/index.js';
import { drizzle } from '../../dist/adapters/drizzle/index.js';
import { quorateClient } from '../../dist/adapters/knex/index.js';
import { QuorateDialect } from '../../dist/adapters/kysely/index.js';
import { createClient } from '../../dist/adapters/libsql/index.js';
import { PrismaQuorate } from '../../dist/adapters/prisma/index.js';
import { sqlite3 } from '../../dist/adapters/sqlite3/index.js';
import { typeormDriver } from '../../dist/adapters/typeorm/index.js';
import { type Database, type QuorateNode, startNode } from '../../dist/index.js';
import { startTestNode } from '../../test/support/adapters/test-node.ts';

const SELECT = 'select name from item';

function withCallbacks(database: Database, method: 'get' | 'all' | 'each'): Promise<unknown> {
  const db = new (sqlite3({ database }).Database)('unused');
  return new Promise((resolve, reject) => {
    db[method](SELECT, (error: unknown, rows: unknown) => (error ? reject(error) : resolve(rows)));
  });
}

async function allOf(rows: AsyncIterable<unknown>): Promise<unknown[]> {
  const all = [];
  for await (const row of rows) all.push(row);
  return all;
}

const kysely = (database: Database) =>
  new Kysely<{ item: { name: string } }>({ dialect: new QuorateDialect({ database }) });
const knex = (database: Database) => createKnex({ client: quorateClient({ database }) });

const READS: Record<string, (database: Database) => PromiseLike<unknown>> = {
  db0: (database) => createDatabase(quorateConnector({ database })).sql`select name from item`,
  'db0, prepared': (database) =>
    createDatabase(quorateConnector({ database })).prepare(SELECT).get(),
  Drizzle: (database) => drizzle({ database }).all(SELECT),
  Knex: (database) => knex(database)('item').select('name'),
  'Knex, stream': (database) => allOf(knex(database)('item').select('name').stream()),
  Kysely: (database) => sql.raw(SELECT).execute(kysely(database)),
  'Kysely, stream': (database) =>
    allOf(kysely(database).selectFrom('item').select('name').stream()),
  'Kysely, read-only transaction': (database) =>
    kysely(database)
      .transaction()
      .setAccessMode('read only')
      .execute((tx) => sql.raw(SELECT).execute(tx)),
  libsql: (database) => createClient({ database }).execute(SELECT),
  'libsql, read-only batch': (database) => createClient({ database }).batch([SELECT], 'read'),
  Prisma: async (database) =>
    (await new PrismaQuorate({ database }).connect()).queryRaw({
      sql: SELECT,
      args: [],
      argTypes: [],
    }),
  'sqlite3, get': (database) => withCallbacks(database, 'get'),
  'sqlite3, all': (database) => withCallbacks(database, 'all'),
  'sqlite3, each': (database) => withCallbacks(database, 'each'),
  TypeORM: async (database) => {
    const driver = await typeormDriver({ database }).openDatabaseAsync();
    return (await (await driver.prepareAsync(SELECT)).executeAsync([])).getAllAsync();
  },
};

// Without a majority only `local` reads are answered, which shows the level that an adapter's read really had.
describe('on a node that has lost its majority', () => {
  let node: QuorateNode;

  beforeAll(async () => {
    const first = await startTestNode();
    const joining = { temporary: true, join: [first.address] } as const;
    const second = await startNode(joining);
    node = await startNode(joining);
    await vi.waitUntil(
      async () => (await node.status()).members.filter(({ role }) => role === 'voter').length === 3,
      { timeout: 50_000 },
    );
    await first
      .database('app')
      .executeMultiple("create table item (name); insert into item values ('lamp')");
    await node.database('app').query(SELECT);
    await Promise.all([first, second].map((other) => other.close({ handover: false })));
  }, 60_000);

  afterAll(() => node.close({ handover: false }));

  test('a linearizable read is not answered', async () => {
    await expect(node.database('app').query(SELECT, [], { timeoutMs: 200 })).rejects.toMatchObject({
      code: 'TIMEOUT',
    });
  });

  test.each(Object.entries(READS))(
    '%s reads with the consistency of its Database',
    async (_, read) => {
      const local = await read(node.database('app', { consistency: 'local' }));
      expect(JSON.stringify(local)).toContain('lamp');
    },
  );
});

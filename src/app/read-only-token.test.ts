import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../test/support/processes/processes.ts';
import { exerciseQueue } from '../../test/support/queue/exercise.ts';
import { directoryForFile } from '../../test/support/temporary-directory.ts';
import { createClient } from '../adapters/libsql/index.ts';
import { PrismaQuorate } from '../adapters/prisma/index.ts';
import type { Database, Transactional } from '../client/index.ts';
import { defineMigrations, planMigrations, sqlMigration } from '../migrations/index.ts';
import { connect } from './connect.ts';
import type { QuorateNode } from './options.ts';
import { startNode } from './start-node.ts';

/* Ordinary work that only reads succeeds with a read-only token. */

const pem = (name: string): Buffer =>
  readFileSync(new URL(`../../testdata/tls/${name}`, import.meta.url));
const tls = { cert: pem('shared.crt'), key: pem('shared.key') };
const dir = directoryForFile('read-only');
const ITEM = sqlMigration('0001_item', 'CREATE TABLE item (name); INSERT INTO item VALUES (1)');
const COUNT = 'SELECT count(*) AS n FROM item';
const INSERT = 'INSERT INTO item VALUES (1)';
const REFUSED = { code: 'SQLITE_READONLY' };
let node: QuorateNode;
let token: string;

beforeAll(async () => {
  const address = `127.0.0.1:${await freePort()}`;
  node = await startNode({ dir, address, tls, acceptTokens: true, threads: false, log() {} });
  token = await node.cluster.tokens.add('reports', { databases: '*', readOnly: true });
});

afterAll(async () => {
  await node.close({ handover: false });
});

/** Creates a database with one item, and opens it with all rights and with the token. */
async function open(database: string): Promise<{ writer: Database; reader: Database }> {
  const writer = node.database(database, {
    schema: { migrations: defineMigrations({ entries: [ITEM] }) },
  });
  await writer.schema?.ready();
  const reader = connect({ servers: [node.address], database, token, tls: { ca: tls.cert } });
  onTestFinished(() => reader.close());
  return { writer, reader };
}

test('a transaction reads one version, holds up no writer, and cannot write', async () => {
  const { writer, reader } = await open('transactions');
  await using connection = await reader.connection();
  for (const on of [reader, connection] as Transactional[]) {
    await on.transaction(async (tx) => {
      const before = await tx.first(COUNT);
      await writer.execute(INSERT);
      expect(await tx.first(COUNT)).toEqual(before);
    });
    await expect(on.transaction((tx) => tx.execute(INSERT))).rejects.toMatchObject(REFUSED);
    const tx = await on.transaction('write');
    expect(await tx.first(COUNT)).toEqual(await writer.first(COUNT));
    await tx.commit();
  }
  expect(await writer.first(COUNT)).toEqual({ n: 3 });
});

test("so do the transactions of Prisma, and of libSQL's client, which Drizzle uses", async () => {
  const { reader: database } = await open('adapters');
  const libsql = await createClient({ database }).transaction();
  expect((await libsql.execute(COUNT)).rows[0].n).toBe(1);
  await expect(libsql.execute(INSERT)).rejects.toMatchObject(REFUSED);
  await libsql.rollback();
  const prisma = await (await new PrismaQuorate({ database }).connect()).startTransaction();
  const { rows } = await prisma.queryRaw({ sql: COUNT, args: [], argTypes: [] });
  expect(rows.flat().map(Number)).toEqual([1]);
  await prisma.commit();
});

test('data_version changes with each commit, whichever connection of the node answers', async () => {
  const { writer, reader } = await open('versions');
  await using connection = await reader.connection();
  const version = async (on: Pick<Database, 'first'>): Promise<unknown> =>
    (await on.first('PRAGMA data_version'))?.data_version;
  const seen = new Set<unknown>();
  for (let i = 0; i < 3; i++) {
    // Each open transaction keeps one of the node's connections, so that the next query gets a new one.
    const tx = await reader.transaction();
    onTestFinished(() => tx.rollback());
    const before = await version(tx);
    expect([await version(reader), await version(connection)]).toEqual([before, before]);
    await writer.execute(INSERT);
    expect(await version(tx)).toBe(before);
    seen.add(before).add(await version(connection));
  }
  expect(seen.size).toBe(4);
});

test.for([false, true])('a check of migrations finds the same (dryRun %s)', async (dryRun) => {
  const { writer, reader } = await open(`check-${dryRun}`);
  const pending = sqlMigration('0002_rename', 'ALTER TABLE item RENAME name TO title');
  const migrations = defineMigrations({ entries: [ITEM, pending] });
  const check = async (database: Database) => {
    const [{ rehearsal, waits, ...plan }] = await planMigrations(database, [migrations], {
      dryRun,
    });
    return {
      ...plan,
      waits: waits.length,
      tried: rehearsal?.migrations.map(({ outcome }) => outcome),
    };
  };
  const plan = await check(reader);
  expect(plan).toMatchObject({
    pending: [{ name: '0002_rename' }],
    tried: dryRun ? ['applied'] : undefined,
  });
  expect(plan).toEqual(await check(writer));
  expect(await writer.query('SELECT name FROM item')).toEqual([{ name: 1 }]);
});

test('a queue works with the token of its database, and a read-only token can only look at it', async () => {
  const { reader } = await open('jobs');
  const own = await node.cluster.tokens.add('worker', { databases: 'jobs' });
  const place = { servers: [node.address], database: 'jobs', tls: { ca: tls.cert } };
  await using writer = connect({ ...place, token: own });
  await exerciseQueue(writer);
  await writer.queue('mail').add(1);
  const mail = reader.queue('mail');
  await expect(mail.add(2)).rejects.toMatchObject(REFUSED);
  await expect(mail.runDue({}, () => undefined)).rejects.toMatchObject(REFUSED);
  expect(await mail.failed()).toEqual([]);
  expect(await reader.queues()).toMatchObject([{ waiting: 1 }]);
});

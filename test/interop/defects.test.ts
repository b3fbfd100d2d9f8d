import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { copyWithDefects, DEFECT } from '../support/processes/defective-package.ts';
import { votersAmong } from '../support/processes/members.ts';
import { freeAddress, quorate } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

/* Real nodes with planted defects, and the clients of this and the previous release (M40). */

type Library = typeof current;
type Database = current.Database;

const root = directoryForFile('defects');
const defective = join(root, 'defective');
const servers = [await freeAddress(), await freeAddress(), await freeAddress()];
const nodes: Program[] = [];
const libraries: Record<string, Library> = { 'this release': current };
const CLIENTS = ['this release', 'previous release'];
const load = (folder: string): Promise<Library> =>
  import(pathToFileURL(join(folder, 'dist/app/quorate.js')).href);

/** Starts the nodes that do not run, and waits for three voters. */
async function heal(): Promise<void> {
  for (const [i, address] of servers.entries()) {
    if (nodes[i]?.hasEnded === false) continue;
    const flags = [
      '--dir',
      join(root, `node-${i}`),
      '--address',
      address,
      '--peers',
      servers.join(),
    ];
    nodes[i] = new Program([
      process.execPath,
      join(defective, 'bin/quorate.js'),
      'start',
      ...flags,
    ]);
  }
  await Promise.all(nodes.map((node) => node.serves()));
  await votersAmong(servers.join(), 3);
}

function open(library: Library): Database {
  const db = library.connect({ servers, database: 'app', timeoutMs: 60_000 });
  onTestFinished(() => db.close());
  return db;
}

const hasStopped = ({ output }: Program): boolean => output.includes('the node is stopping');
const insert = (defect: string): string => `INSERT INTO item VALUES (zeroblob(20000)) ${defect}`;

/** The cluster must take a write, and have no row of a failed one. */
async function expectIntact(db: Database, stoppedNodes: number): Promise<void> {
  await db.execute('INSERT INTO note VALUES (1)', [], { key: crypto.randomUUID() });
  expect(await db.query('SELECT length(content) AS bytes FROM item')).toEqual([]);
  await expect.poll(() => nodes.filter(hasStopped).length).toBeGreaterThanOrEqual(stoppedNodes);
  expect(nodes.filter(hasStopped)).toHaveLength(stoppedNodes);
}

beforeAll(async () => {
  copyWithDefects(defective);
  const [previous] = await Promise.all([
    buildRelease(PREVIOUS_RELEASE, join(root, 'release')),
    heal(),
  ]);
  libraries['previous release'] = previous.library;
  await using db = current.connect({ servers, database: 'app' });
  await db.execute('CREATE TABLE item (content)', [], { key: 'item' });
  await db.execute('CREATE TABLE note (text)', [], { key: 'note' });
});

afterEach(async () => {
  const stopped = nodes.filter(hasStopped);
  for (const node of stopped) expect(await node.finish()).toMatchObject({ code: 1 });
  if (stopped.length > 0) await heal();
});

afterAll(() => Program.killAll());

describe.each(CLIENTS)('with the client of %s', (name) => {
  test.each([DEFECT.callback, DEFECT.trap])('%s costs one statement', async (defect) => {
    const db = open(libraries[name]);
    const query = `SELECT hex(randomblob(2000)) FROM sqlite_schema ${defect}`;
    const failed = { code: 'INTERNAL', retryable: false };
    await expect(db.query(query)).rejects.toMatchObject(failed);
    await expect(db.transaction((tx) => tx.query(query), { mode: 'read' })).rejects.toMatchObject(
      failed,
    );
    const rolledBack = { ...failed, outcome: 'rolled-back' };
    await expect(db.execute(insert(defect))).rejects.toMatchObject(rolledBack);
    for (const mode of ['write', 'concurrent'] as const) {
      const transaction = db.transaction(
        async (tx) => {
          await tx.execute(insert(''));
          await tx.execute(insert(defect));
        },
        { mode },
      );
      await expect(transaction).rejects.toMatchObject(mode === 'write' ? rolledBack : failed);
    }
    await expectIntact(db, 0);
  });

  /** A definition moves the transaction to the SQL thread. */
  const moved = (db: Database, work: (tx: current.Transaction) => Promise<unknown>) =>
    db.transaction(
      async (tx) => {
        await tx.execute('CREATE TABLE moved (a)');
        await work(tx);
      },
      { retries: 5 },
    );

  test.each<[string, (db: Database) => Promise<unknown>]>([
    ['a write', (db) => db.execute(insert(DEFECT.commit))],
    [
      'a write with an idempotency key',
      (db) => db.execute(insert(DEFECT.executor), [], { key: name }),
    ],
    [
      'a retried transaction that goes on after the error',
      (db) =>
        moved(db, async (tx) => {
          await tx
            .savepoint((inner) => inner.execute(insert(DEFECT.executor)))
            .catch(() => undefined);
          await tx.execute(insert(''));
        }),
    ],
    [
      'a job',
      (db) =>
        new Promise((_, onError) => {
          db.once(name, { every: '24h', onError }, async (lock) => {
            await lock.execute(insert(DEFECT.executor));
          });
        }),
    ],
  ])('%s that stops its node gets a final error, and stops no other', async (_what, run) => {
    const db = open(libraries[name]);
    await expect(run(db)).rejects.toMatchObject({
      code: 'INTERNAL',
      retryable: false,
      outcome: 'rolled-back',
    });
    await expectIntact(db, 1);
  });
});

const FATAL_MIGRATIONS = {
  sql: ({ sqlMigration }: Library) =>
    sqlMigration('0002', `INSERT INTO item VALUES (${DEFECT.script})`),
  function: ({ codeMigration }: Library) =>
    codeMigration('0002', {
      revision: 1,
      run: async (tx) => {
        await tx.execute(insert(DEFECT.executor)).catch(() => {
          throw new Error("an ORM's own words");
        });
      },
    }),
};

describe.each(['sql', 'function'] as const)('a migration (%s) that stops its node', (kind) => {
  function start(library: Library, database: string): Promise<unknown> {
    const first = library.sqlMigration('0001', 'CREATE TABLE item (content)');
    const entries = [first, FATAL_MIGRATIONS[kind](library)];
    const schema = { migrations: library.defineMigrations({ entries }) };
    const db = library.connect({ servers, database, schema, log: () => undefined });
    onTestFinished(() => db.close());
    return Promise.resolve(db.schema?.ready()).catch((error) => error);
  }

  test.each(CLIENTS)('is not sent to the next one by %s', async (release) => {
    const message = expect.stringMatching(/has stopped the leader.*quorate migrate repair 0002/);
    const stuck = expect.objectContaining({ code: 'MIGRATION_STUCK', message });
    const instance = (): Promise<unknown> =>
      start(libraries[release], `${kind}-${release.replace(' ', '-')}`);
    const errors = await Promise.all([instance(), instance(), instance()]);
    expect(errors).toEqual([stuck, stuck, stuck]);
    expect(await instance()).toEqual(stuck);
    await expectIntact(open(current), 1);
  });
});

test("the application's thread survives too, and the log, the metrics and the status say so", async () => {
  const { startNode } = await load(defective);
  const records: current.LogRecord[] = [];
  const address = await freeAddress();
  const node = await startNode({
    dir: join(root, 'embedded'),
    address,
    log: (record) => records.push(record),
  });
  onTestFinished(() => node.close());
  const db = node.database('app', { rows: 'plain' });
  await db.execute('CREATE TABLE item (content)');
  const query = `SELECT 1 FROM item ${DEFECT.callback}`;
  const failed = { code: 'INTERNAL', retryable: false };
  await expect(db.query(query)).rejects.toMatchObject(failed);
  expect(() => db.local?.all(query)).toThrow(expect.objectContaining(failed));
  await expect(db.transaction((tx) => tx.execute(insert(DEFECT.trap)))).rejects.toMatchObject({
    ...failed,
    outcome: 'rolled-back',
  });
  await expect(db.execute(insert(DEFECT.trap))).rejects.toMatchObject(failed);
  await db.transaction((tx) => tx.execute("INSERT INTO item VALUES ('kept')"));
  expect(await db.query('SELECT content FROM item')).toEqual([{ content: 'kept' }]);
  const defects = { application: 3, consensus: 1, reader: 1, sql: 1 };
  await expect.poll(async () => (await node.measurements()).defects).toEqual(defects);
  expect(records.filter(({ level }) => level === 'error').at(0)).toMatchObject({
    message: expect.stringContaining('a statement has met a defect'),
    fields: { reason: 'a planted defect', stack: expect.stringContaining('strikes') },
  });
  const { output } = await quorate(['status', '-s', address]);
  expect(output.replace(/\s+/g, ' ')).toContain('met a defect in Quorate');
});

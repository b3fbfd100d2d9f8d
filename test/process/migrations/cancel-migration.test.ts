import { setTimeout as sleep } from 'node:timers/promises';
import {
  codeMigration,
  connect,
  defineMigrations,
  type QuorateNode,
  sqlMigration,
  startNode,
  type Transaction,
} from 'quorate';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../support/processes/processes.ts';
import { answerOf } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const dir = directoryForFile('cancel-migration');
const POLL = { timeout: 30_000 };
const GATE = sqlMigration('0001_gate', 'create table gate (x); insert into gate values (1)');
const NAME = '0002_endless';
const PATIENT = { kind: 'expand', stallMs: 60_000 } as const;
/** Does not end while the gate has a row. */
const ENDLESS =
  'create table half as with recursive n(i) as (select 1 union all select i + 1 from n, gate) select count(*) from n';
let node: QuorateNode;

function inCode(run: (tx: Transaction) => Promise<void>) {
  return codeMigration(NAME, { ...PATIENT, revision: 1, idleMs: 60_000, run });
}

beforeAll(async () => {
  node = await startNode({ dir, address: `127.0.0.1:${await freePort()}` });
  await node.ready();
});

afterAll(async () => {
  await node.close();
});

test.each([
  ['sql', sqlMigration(NAME, ENDLESS, PATIENT)],
  ['busy-function', inCode(async (tx) => void (await tx.execute(ENDLESS)))],
  [
    'idle-function',
    inCode(async (tx) => {
      await tx.execute('create table half (x)');
      while ((await tx.query('select x from gate')).length > 0) await sleep(200);
    }),
  ],
])('a cancelled migration stays stopped until it is released: %s', async (database, step) => {
  const open = (...entries: (typeof step)[]) => {
    const schema = { migrations: defineMigrations({ entries }) };
    const db = connect({ servers: [node.address], database, schema, log: () => undefined });
    onTestFinished(() => db.close());
    return db;
  };
  const old = open(GATE);
  await old.schema?.ready();
  // Its dry run would not end either, and holds no lock.
  await old.schema?.hold();
  const instances = [open(GATE, step), open(GATE, step)];
  await instances[0].schema?.plan();
  await answerOf(['migrate', 'skip-dry-run', NAME, '-s', node.address, '-d', database]);
  await old.schema?.release();
  await vi.waitUntil(async () => {
    const { entries } = await node.cluster.activity();
    const holder = entries.find(({ state, ageMs }) => state === 'holding' && ageMs > 300);
    if (holder !== undefined) await node.cluster.cancel(holder.id);
    return instances.every(({ schema }) =>
      schema?.readiness.reason.includes(`${NAME} was cancelled`),
    );
  }, POLL);
  expect(instances[0].schema?.readiness.reason).toContain('quorate migrate release');
  await expect(old.query('select * from half')).rejects.toThrow('no such table');
  expect(await old.schema?.status()).toMatchObject([{ pending: [{ attempts: 0, error: '' }] }]);

  await old.execute('delete from gate');
  await old.schema?.release();
  for (const { schema } of instances) await schema?.ready();
  await instances[0].query('select * from half');
});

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
  const { id } = await vi.waitUntil(async () => {
    const { entries } = await node.cluster.activity();
    return entries.find(({ migration, ageMs }) => migration?.name === NAME && ageMs > 300);
  }, POLL);
  const target = ['--servers', node.address, '-d', database];
  const { said: status } = await answerOf(['migrate', 'status', ...target]);
  expect(status).toMatch(/^0002_endless: applying for \d+ s: statement \d/m);
  expect(status).not.toMatch(/failed|is waiting/);
  const { said: activity } = await answerOf(['activity', '-s', node.address]);
  expect(activity).toContain(`Cancelling ${id} also puts the migrations of ${database} on hold.`);
  expect(activity).toMatch(/0002_endless .* applying for \d+ s/);
  const release = ['migrate', 'release', ...target];
  expect((await answerOf(['cancel', '-s', node.address, id])).said).toContain(
    `are now on hold. To resume them, run: quorate ${release.join(' ')}`,
  );
  await vi.waitUntil(
    () =>
      instances.every(({ schema }) => schema?.readiness.reason.includes(`${NAME} was cancelled`)),
    POLL,
  );
  expect(instances[0].schema?.readiness.reason).toContain('quorate migrate release');
  await expect(old.query('select * from half')).rejects.toThrow('no such table');
  expect(await old.schema?.status()).toMatchObject([{ pending: [{ attempts: 0, error: '' }] }]);

  await old.execute('delete from gate');
  await answerOf(release);
  for (const { schema } of instances) await schema?.ready();
  await instances[0].query('select * from half');
});

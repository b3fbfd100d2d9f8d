import { expect, onTestFinished, test } from 'vitest';
import { Release, SchemaCluster } from '../../../test/support/machine/schema-cluster.ts';
import {
  onSqlThread,
  ReaderWorld,
  rowsOf,
  statementWork,
  submission,
  World,
} from '../../../test/support/machine/world.ts';
import { THRESHOLDS } from '../../common/base/index.ts';
import { encodeSteps } from '../../common/drafts/index.ts';
import type { Work } from './messages.ts';

const counted = (rows: number | string) =>
  `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${rows})`;
/** Long enough to be suspended, since each reading of the clock takes a millisecond here. */
const slow = (plus = '0') => `(${counted(`20000 + ${plus}`)} select max(n) from c)`;
const IDS = Array.from({ length: 8 }, (_, at) => at + 1);
/** Each row fills a batch, and the fourth takes long. */
const REPORT = `select id, zeroblob(40000) from t where case when id = 4 then ${slow('id')} else 1 end`;

function ready() {
  const world = new World();
  world.lead();
  world.run('create table t(id integer primary key, x)');
  world.run(`${counted(IDS.length)} insert into t(x) select n from c`);
  world.settle();
  world.clock.tickMs = 1;
  return { world, reader: new ReaderWorld(world.machine.directory, world.clock) };
}

/** Returns each thread, with the options that make it stream a query. */
function threads() {
  const { world, reader } = ready();
  world.run('create temp table own(x)', [], { session: 1 });
  return [
    { thread: reader, options: {} },
    { thread: world, options: { session: 1 } },
  ];
}

test('credits that are handled while their query is suspended skip and repeat no row (E13)', () => {
  for (const { thread, options } of threads()) {
    const request = thread.submit(statementWork(REPORT), options);
    for (let credits = 0; credits < 3; credits++)
      thread.port.put({ kind: 'credit', request, batches: 2 });
    thread.send({ kind: 'credit', request, batches: 2 });
    expect(thread.code(request)).toBe('done');
    expect(rowsOf(thread.answers.get(request) ?? [])[0].map(([id]) => id)).toEqual(IDS);
  }
});

test('a script that gets a credit waits for the suspended statement of its database (E13)', () => {
  const { world } = ready();
  world.run('create temp table own(x)', [], { session: 1 });
  const sql = 'select zeroblob(40000) from t; insert into t(x) values (100)';
  const script = world.submit({ ...statementWork(sql), action: 'script' } as Work, { session: 1 });
  world.port.put(submission(100, statementWork(`insert into t(x) select ${slow()}`)));
  world.send({ kind: 'credit', request: script, batches: 100 });
  expect([100, script].map((request) => world.code(request))).toEqual(['done', 'done']);
  expect(world.rows(onSqlThread('select x from t where id > 8'))).toEqual([[20000], [100]]);
});

test('a statement does not get the time zone of the one that is suspended for it', () => {
  const { reader } = ready();
  const hour = "strftime('%H', '2020-01-01 00:00', 'localtime')";
  const [[usual]] = reader.rows(`select ${hour}`);
  const work = statementWork(`select ${slow()}, ${hour}`);
  const parameters = { kind: 'positional', values: [], context: { timeZone: 'Asia/Tokyo' } };
  reader.port.put(submission(100, { ...work, parameters } as Work));
  reader.send(submission(101, statementWork(`select ${hour}`)));
  expect([...reader.answers.keys()].slice(-2)).toEqual([101, 100]);
  expect([100, 101].map((request) => rowsOf(reader.answers.get(request) ?? [])[0][0])).toEqual([
    [20000, '09'],
    [usual],
  ]);
});

test('a write keeps its size limit while a dry run under the write lock is suspended for it (M13)', () => {
  const cluster = new SchemaCluster({ limits: { transactionBytes: 256 * 1024 } });
  const { world } = cluster;
  const other = { database: 'other.db' };
  const release = new Release(
    { name: '0001', kind: 'expand', sql: 'create table t(x); insert into t values (1)' },
    { name: '0002', kind: 'breaking', sql: `update t set x = ${slow()}` },
  );
  world.run('create table t(x)', [], other);
  cluster.register('1', release);
  cluster.migrate(release, '0001');
  world.settle();
  world.clock.tickMs = 1;
  const large = {
    ...submission(100, statementWork('insert into t select zeroblob(1e6)')),
    ...other,
  };
  let drains = 0;
  world.port.onDrain = () => {
    if (++drains === 50) world.port.put(large);
  };
  const steps = release.steps.map(({ name, sql }) => ({ name, sql }));
  const again = JSON.stringify({ manifest: release.program.manifest, steps });
  const passed = { version: 1, index: 0, again };
  expect(cluster.migrate(release, '0002', { passed }).code).toBe('done');
  expect([...world.answers.keys()].at(-2)).toBe(100);
  expect(world.code(100)).toBe('TX_TOO_LARGE');
});

test('a draft that is stopped lets go of its version, also if its rollback reaches the progress hook', () => {
  const { progressOperations } = THRESHOLDS;
  progressOperations.value = 1;
  onTestFinished(() => {
    progressOperations.value = progressOperations.usual;
  });
  const { world, reader } = ready();
  const parameters = { kind: 'positional', values: [] } as const;
  const steps = encodeSteps([
    { sql: `select ${slow()}`, parameters, rows: 'send', format: 'extension' },
  ]);
  let drains = 0;
  reader.port.onDrain = () => {
    if (++drains === 150) reader.port.put({ kind: 'close-session', session: -1 });
  };
  const work = { action: 'draft', begins: true, steps, label: '', ageMs: 0 } as const;
  expect(reader.code(reader.submit(work, { session: -1 }))).toBe('SQLITE_INTERRUPT');
  expect(world.machine.databases.get('main.db')?.store.pinCount).toBe(0);
});

import { expect, test } from 'vitest';
import { ProcessClock } from '../../../proof/sim/twins/scheduler.ts';
import { Cluster } from '../../../test/support/node/cluster.ts';
import { createClient, type Database } from '../../client/index.ts';
import type { Clock, NodeId, Role } from '../../common/base/index.ts';

/** The application of node 3 has the write lock, three more of its writers wait, and then another client does. */
async function holding(role: Role, member: NodeId | undefined) {
  const cluster = new Cluster();
  cluster.sql = true;
  await cluster.three();
  if (role !== 'voter') await cluster.until(cluster.node(1n).assign(3n, role));
  const { network, random, scheduler } = cluster;
  const servers = [cluster.process(1n).address];
  const open = (host: string, clock: Clock, member?: NodeId): Database =>
    createClient({ network: network.at(host), clock, random, servers, member }).database('d');
  const ownClock = new ProcessClock(scheduler);
  const own = open('application', ownClock, member);
  const other = open('other', scheduler);
  const pauseApplication = (ms: number): void => {
    ownClock.pause(scheduler.now() + ms);
    network.pause('application', scheduler.now() + ms);
  };
  await cluster.until(other.execute('CREATE TABLE t (x)'));
  const tx = await cluster.until(own.transaction());
  await cluster.until(tx.execute("INSERT INTO t VALUES ('holder')"));
  const insert = "INSERT INTO t VALUES ('queued')";
  const queued = Promise.all([
    own.transaction((next) => next.execute(insert)),
    own.transaction((next) => next.execute(insert)),
    own.execute(insert),
  ]);
  await cluster.run(10);
  const waiting = other.execute("INSERT INTO t VALUES ('other')");
  const rows = async (): Promise<string> => {
    await cluster.until(Promise.all([queued, waiting]));
    return (await cluster.until(other.query('SELECT x FROM t'))).map(({ x }) => x).join();
  };
  return { cluster, tx, waiting, rows, pauseApplication };
}

test.for(['voter', 'spare'] as const)(
  'a silent %s loses the write lock and its places in the queue, and later learns the outcomes',
  async (role) => {
    const { cluster, tx, waiting, rows, pauseApplication } = await holding(role, 3n);
    cluster.isolate(3n);
    pauseApplication(3_000);
    await cluster.until(waiting, 2_000);
    const commit = tx.commit().catch((error: unknown) => error);
    expect(await cluster.until(commit)).toMatchObject({ outcome: 'rolled-back', retryable: true });
    cluster.network.heal();
    expect(await rows()).toBe('other,queued,queued,queued');
  },
);

test.for([
  ['on a voter', 'voter', 3n],
  ['on a spare', 'spare', 3n],
  ['that blocks its node too', 'voter', undefined],
] as const)('a busy application %s keeps the write lock', async ([, role, member]) => {
  const { cluster, tx, rows, pauseApplication } = await holding(role, member);
  if (member === undefined) cluster.isolate(3n);
  pauseApplication(4_000);
  await cluster.run(4_000);
  cluster.network.heal();
  await cluster.until(tx.commit());
  expect(await rows()).toBe('holder,queued,queued,queued,other');
});

test('a client that still sends keeps the write lock, although its node is silent', async () => {
  const { cluster, tx, rows } = await holding('voter', 3n);
  cluster.isolate(3n);
  for (let i = 0; i < 6; i++) {
    await cluster.run(500);
    await cluster.until(tx.query('SELECT 1'));
  }
  await cluster.until(tx.commit());
  expect(await rows()).toBe('holder,queued,queued,queued,other');
});

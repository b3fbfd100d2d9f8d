import { expect, test } from 'vitest';
import { Cluster } from '../../../test/support/node/cluster.ts';
import { createClient } from '../../client/index.ts';
import type { ReadQuestion } from './contract.ts';

test('the application of a leader whose disk hangs writes and reads at the successor', async () => {
  const cluster = new Cluster();
  cluster.sql = true;
  await cluster.three();
  const { address, disk } = cluster.process(1n);
  const network = cluster.network.at(address);
  const { scheduler: clock, random } = cluster;
  const localServer = { address, dial: () => network.dial(address, 1_000) };
  const db = createClient({ network, clock, random, servers: [], localServer }).database('d');
  await cluster.until(db.execute('CREATE TABLE t (x)'));
  disk.hang('all');
  await cluster.when(() => cluster.node(2n).isLeader() || cluster.node(3n).isLeader(), 15_000);
  await cluster.until(db.execute('INSERT INTO t VALUES (1)'));
  expect(await cluster.until(db.query('SELECT x FROM t'))).toEqual([{ x: 1 }]);

  // Reads on the application's thread are declined, which sends them the same way.
  const { term, lastIndex: index } = cluster.node(2n).status();
  for (const question of ['linearizable', { term, index, voters: [] }] satisfies ReadQuestion[]) {
    const confirmed = new Promise((resolve) => cluster.node(1n).confirm(question, resolve));
    expect(await cluster.until(confirmed)).toBeUndefined();
  }
});

import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { logIndex } from '../../common/base/index.ts';

/** The status of a node, where the log entry 9 creates the database `new`. */
function statusAt(applied: number) {
  const databases = applied < 9 ? ['old'] : ['old', 'new'];
  const log = { term: 1, lastIndex: 9, stored: 9, commit: 9, snapshotIndex: 0, logBytes: 0 };
  const node = { id: 1, address: 'a:1', role: 'leader', quarantined: false };
  return { ...node, ...log, applied, databases, counters: {}, followers: [], work: [] };
}

function lagging(): FakeCluster {
  const cluster = new FakeCluster();
  for (const server of cluster.servers) {
    server.status = statusAt(8);
    server.onRequest = ({ request }, peer) =>
      peer.send({ type: 'read-index', request, index: logIndex(9) });
  }
  return cluster;
}

test('the list of databases waits for a leader that has yet to apply a commit', async () => {
  const { a, clock, client } = lagging();
  clock.after(500, () => {
    a.status = statusAt(9);
  });
  expect(await clock.until(client.cluster.databases())).toEqual(['new', 'old']);
});

test('it does not come from a leader that has been replaced', async () => {
  const cluster = lagging();
  cluster.b.status = statusAt(9);
  cluster.a.onRequest = ({ request }, peer) => {
    cluster.lead(cluster.b);
    peer.fail(request, { code: 'NOT_LEADER' });
  };
  expect(await cluster.clock.until(cluster.client.cluster.databases())).toEqual(['new', 'old']);
});

test('it times out rather than leave out a database', async () => {
  const { clock, client } = lagging();
  await expect(clock.until(client.cluster.databases())).rejects.toMatchObject({ code: 'TIMEOUT' });
});

test("with the consistency 'local', it needs no commit, which full disks would prevent", async () => {
  const { clock, client } = lagging();
  const names = client.cluster.databases('*', { consistency: 'local' });
  expect(await clock.until(names)).toEqual(['old']);
});

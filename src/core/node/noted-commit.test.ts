import { afterEach, beforeEach, expect, test } from 'vitest';
import { Cluster } from '../../../test/support/node/cluster.ts';
import { encodeChanges } from '../../../test/support/node/fake-machine.ts';
import { type Connection, type Entry, logIndex, term } from '../../common/base/index.ts';
import { encodeRaftMessage } from '../../common/wire/index.ts';
import { findLog } from '../log/index.ts';

/* A node that starts knows how far its log was committed. */

let cluster: Cluster;
beforeEach(async () => {
  cluster = new Cluster();
  await cluster.three();
  await cluster.execute(1n, 'SET a 1');
  await cluster.run(200);
  for (const id of [1n, 2n, 3n]) {
    await cluster.until(cluster.node(id).stop());
    await cluster.crash(id);
  }
});
afterEach(() => cluster.expectNoneStopped());

const SILENT: Connection = {
  remoteAddress: '10.0.0.1:9000',
  bufferedBytes: 0,
  start: () => undefined,
  write: () => undefined,
  writeAll: () => undefined,
  pause: () => undefined,
  resume: () => undefined,
  end: () => undefined,
  destroy: () => undefined,
};

/** Sends this to the second node, from the first one as leader of this term. */
async function hear(
  leaderTerm: number,
  previous: number,
  entries: readonly Entry[],
  commit: number = previous + entries.length,
): Promise<void> {
  const log = await cluster.until(findLog(cluster.process(2n).disk.mount()));
  const [head, ...payload] = encodeRaftMessage({
    type: 'append-entries',
    term: term(leaderTerm),
    previousIndex: logIndex(previous),
    previousTerm: term(log.entries[previous - log.firstIndex]?.term ?? 0),
    commit: logIndex(commit),
    entries,
  });
  const bytes = new Uint8Array(Buffer.concat([head, ...payload]));
  cluster.node(2n).acceptRaft(SILENT, 1n, '10.0.0.1:9000', bytes);
  await cluster.run(20);
}

function change(entryTerm: number, value: string): Entry {
  return { term: term(entryTerm), type: 'command', data: encodeChanges([['a', value]]) };
}

test('the commit index of a dqlite 1.11 leader is not trusted after a restart, since its entries can still be lost (M1)', async () => {
  await cluster.start(2n, 'resume');
  const { commit, term: before } = cluster.node(2n).status();
  await hear(before + 1, commit, [change(before, 'lost')]);
  expect(cluster.node(2n).status().commit).toBe(commit + 1);
  await cluster.until(cluster.node(2n).stop());
  await cluster.crash(2n);
  await cluster.start(2n, 'resume');
  await cluster.run(20);
  expect(cluster.node(2n).status().commit).toBe(commit);
  await hear(before + 2, commit, [change(before + 2, 'kept')]);
  expect(cluster.process(2n).store.published.get('a')).toBe('kept');
});

test('a node that starts without a leader reports its lag behind the stored commit index', async () => {
  const node = await cluster.start(2n, 'resume');
  const { commit } = node.status();
  expect(commit).toBeGreaterThan(1);
  expect(node.freshness()).toMatchObject({ ageMs: Number.POSITIVE_INFINITY });
  expect(node.freshness().applied + node.freshness().lag).toBe(commit);
});

test('the age of a follower counts from the last commit index of the leader that it has fully applied', async () => {
  const node = await cluster.start(2n, 'resume');
  const { commit, term: before } = node.status();
  const next = before + 1;
  await hear(next, commit, []);
  expect(node.freshness().ageMs).toBe(Number.POSITIVE_INFINITY);
  await hear(next, commit, [change(next, '2')], commit);
  await hear(next, commit + 1, []);
  await cluster.run(40);
  const askedAt = cluster.scheduler.now();
  await hear(next, commit + 1, [], commit + 3);
  await hear(next, commit + 1, [change(next, '3'), change(next, '4')]);
  expect(node.freshness()).toMatchObject({ applied: commit + 3, lag: 0 });
  expect(node.freshness().ageMs).toBeLessThanOrEqual(cluster.scheduler.now() - askedAt);
});

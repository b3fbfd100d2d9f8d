import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { RELEASE } from '../../common/wire/index.ts';

const INSERT = 'insert into t values (1)';

test.each([
  [undefined, '0.8.0 or older'],
  [RELEASE + 2, `0.${RELEASE + 2}.0`],
])('a client refuses nodes whose release is %s', async (release, named) => {
  const cluster = new FakeCluster();
  for (const server of [cluster.a, cluster.b, cluster.c]) server.release = release;
  await expect(
    cluster.clock.until(cluster.client.database('d').execute(INSERT)),
  ).rejects.toMatchObject({
    code: 'RELEASE_UNSUPPORTED',
    message: expect.stringContaining(`runs Quorate ${named}`),
  });
});

test('one such node does not keep a client from the leader', async () => {
  const cluster = new FakeCluster();
  cluster.a.release = undefined;
  for (const server of [cluster.b, cluster.c]) server.setLeader(cluster.b);
  await cluster.clock.until(cluster.client.database('d').execute(INSERT));
  expect([cluster.a.statements, cluster.b.statements]).toEqual([[], [INSERT]]);
});

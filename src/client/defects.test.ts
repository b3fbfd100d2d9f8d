import { expect, test } from 'vitest';
import { FakeCluster } from '../../test/fakes/fake-cluster.ts';
import { failure, obey } from '../../test/fakes/obedient-server.ts';
import type { Outcome } from '../common/base/index.ts';

/* A statement that has met a defect may have stopped its node, so the client never sends it again (M40). */

const POISON = 'insert into poison values (1)';

/** Returns a cluster that answers the statement with INTERNAL, and counts how often it has got it. */
function start(outcome: Outcome, inTransaction: boolean) {
  const cluster = new FakeCluster();
  const got = { times: 0 };
  obey(cluster.a, ({ request, statements }, peer) => {
    if (!statements.some(({ sql }) => sql.includes('poison'))) return false;
    got.times++;
    peer.fail(request, { code: 'INTERNAL', outcome, inTransaction });
    return true;
  });
  return { cluster, got, db: cluster.client.database('d') };
}

test.each(['rolled-back', 'unknown'] as const)(
  'a write with an idempotency key is not repeated after INTERNAL with the outcome %s',
  async (outcome) => {
    const { cluster, got, db } = start(outcome, false);
    const error = await failure(cluster, db.execute(POISON, [], { key: 'k' }));
    expect([error.code, error.outcome, got.times]).toEqual(['INTERNAL', outcome, 1]);
  },
);

test('a transaction that goes on after INTERNAL gets that error again, without asking the node', async () => {
  const { cluster, got, db } = start('rolled-back', true);
  const transaction = db.transaction(
    async (tx) => {
      await tx.execute(POISON).catch(() => undefined);
      await tx.execute('insert 2');
    },
    { retries: 3 },
  );
  expect(await failure(cluster, transaction)).toMatchObject({ code: 'INTERNAL', retryable: false });
  expect(got.times).toBe(1);
  expect(cluster.statements).not.toContain('insert 2');
});

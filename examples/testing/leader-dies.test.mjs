import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { startNode } from 'quorate';
import { Orders } from './orders.mjs';

/** Starts three voters in this process. */
async function startCluster() {
  const options = { temporary: true, electionTimeoutMs: 400 };
  const first = await startNode(options);
  const join = [first.address];
  const others = await Promise.all([
    startNode({ ...options, join }),
    startNode({ ...options, join }),
  ]);
  await Promise.all(others.map((node) => node.ready()));
  while ((await first.status()).members.filter(({ role }) => role === 'voter').length < 3) {
    await delay(20);
  }
  return [first, ...others];
}

test('orders go on when the leader dies', async () => {
  const [leader, follower, other] = await startCluster();
  const orders = new Orders(follower.database('shop'));
  await orders.setUp();
  await orders.place('tea');
  // Stop the leader without a handover, as if its process had been killed.
  await leader.close({ handover: false });
  assert.equal(await orders.count(), 1);
  await orders.place('coffee');
  assert.equal(await new Orders(other.database('shop')).count(), 2);
  await Promise.all([follower, other].map((node) => node.close({ handover: false })));
});

import { expect, test } from 'vitest';
import { World } from '../../../../test/support/machine/world.ts';

/* A transaction's answers are held back until the writes before it are committed, which takes long for a large commit. */

const SESSION = { session: 1 };

/** A transaction has got the write lock after a write that is not committed, and another write waits behind it. */
function behindSlowCommit(): { readonly world: World; readonly queued: number } {
  const world = new World({ limits: { writeQueueMs: 60_000 } });
  world.lead();
  world.run('create table t(x)');
  world.run('begin immediate', [], SESSION);
  return { world, queued: world.statement('insert into t values (2)') };
}

function pass(world: World, ms: number): void {
  world.clock.advance(ms);
  world.collect();
}

function holders(world: World): unknown {
  world.send({ kind: 'write-locks', id: 1 });
  return world.others.findLast((message) => message.kind === 'write-locks')?.holders;
}

test('a transaction that waits for an earlier commit is not idle', () => {
  const { world, queued } = behindSlowCommit();
  pass(world, 14_000);
  world.commit();
  pass(world, 4_999);
  world.run('insert into t values (1)', [], SESSION);
  world.run('commit', [], SESSION);
  expect(world.code(queued)).toBe('done');
});

test('its idle time counts from that commit', () => {
  const { world, queued } = behindSlowCommit();
  pass(world, 14_000);
  world.commit();
  pass(world, 5_000);
  expect(world.aborted).toEqual([SESSION.session]);
  expect(world.code(queued)).toBe('done');
});

test('it is named as the holder of the write lock only for the time after that commit', () => {
  const { world } = behindSlowCommit();
  pass(world, 4_000);
  expect(holders(world)).toEqual([]);
  world.commit();
  pass(world, 300);
  expect(holders(world)).toMatchObject([{ session: SESSION.session, heldMs: 300 }]);
});

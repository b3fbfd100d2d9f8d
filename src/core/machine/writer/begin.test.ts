import { expect, it } from 'vitest';
import { World } from '../../../../test/support/machine/world.ts';

it('a transaction begins without waiting for the commit before it, and sees it all the same', () => {
  const world = new World();
  const session = { session: 1 };
  world.lead();
  world.run('create table t(id integer primary key)');
  world.settle();
  world.run('insert into t values(1)');
  const begin = world.statement('begin immediate', [], session);
  expect(world.last(begin)).toMatchObject({
    observed: { kind: 'published' },
    state: { transaction: 'write' },
  });
  const insert = world.statement('insert into t select max(id) + 1 from t', [], session);
  expect(world.last(insert)?.observed).toMatchObject({ kind: 'speculative', wrote: false });
  const commit = world.statement('commit', [], session);
  expect(world.last(commit)?.observed).toMatchObject({ kind: 'speculative', wrote: true });
});

it('REINDEX waits for the write lock, also when it had nothing to write the first time', () => {
  const world = new World();
  world.lead();
  for (const sql of ['create table t(x)', 'reindex', 'create index by_x on t(x)']) world.run(sql);
  world.run('begin immediate', [], { session: 1 });
  const again = world.statement('reindex');
  expect(world.isDone(again)).toBe(false);
  world.run('commit', [], { session: 1 });
  expect(world.code(again)).toBe('done');
});

import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { LIMITS, logIndex, silent } from '../../common/base/index.ts';
import { type WorkProgress, WorkTracker } from '../../common/metrics/index.ts';
import type { ApplyingNode } from './apply-queue.ts';
import { IndexWaiters, LocalData } from './local-data.ts';

test('each waiter is called at its own index, in order, unless it was cancelled', () => {
  const ran: string[] = [];
  const waiters = new IndexWaiters(logIndex(5), () => ran.push('waits'));
  const when = (index: number, name: string) =>
    waiters.when(logIndex(index), () => void ran.push(name));
  when(5, 'reached');
  when(9, 'nine');
  when(7, 'seven');
  when(7, 'seven too');
  const cancel = when(8, 'cancelled');
  expect(ran.splice(0)).toEqual(['reached', 'waits', 'waits', 'waits', 'waits']);
  cancel();
  waiters.advance(logIndex(6));
  expect(ran).toEqual([]);
  waiters.advance(logIndex(7));
  expect(ran.splice(0)).toEqual(['seven', 'seven too']);
  waiters.advance(logIndex(9));
  expect(ran).toEqual(['nine']);
  expect(waiters.isEmpty).toBe(true);
});

test('catching up ends, though new entries come all the time', () => {
  const work = new WorkTracker(new TestClock(), silent, () => undefined);
  const raft = { commit: 1_010, term: 1 };
  const options = { clock: new TestClock(), recorder: { work } };
  const node = { options, limits: LIMITS, raft, log: {} };
  const localData = new LocalData(node as unknown as ApplyingNode, undefined);
  const applied = (index: number): readonly WorkProgress[] => {
    localData.advance(logIndex(index));
    return work.list();
  };
  expect(applied(10)).toMatchObject([{ task: 'applying the log', done: 0, total: 1_000 }]);
  expect(applied(510)).toMatchObject([{ task: 'applying the log', done: 500, total: 1_000 }]);
  raft.commit = 1_100;
  expect(applied(1_009)).toHaveLength(1);
  expect(applied(1_070)).toEqual([]);
});

import { expect, test } from 'vitest';
import { Cluster } from '../../../test/support/node/cluster.ts';
import { logIndex } from '../../common/base/index.ts';
import { IndexWaiters } from './local-data.ts';

test('a follower whose disk hangs gives up its reads, so that they can go elsewhere', async () => {
  const cluster = new Cluster();
  await cluster.three();
  cluster.process(2n).disk.hang();
  await cluster.execute(1n, 'SET a 1');
  const { term, commit: index } = cluster.node(1n).status();
  for (const question of ['linearizable', { term, index, voters: [] }] as const) {
    const confirmed = new Promise((resolve) => cluster.node(2n).confirm(question, resolve));
    expect(await cluster.until(confirmed)).toBeUndefined();
  }
  const { result } = await cluster.execute(2n, 'SELECT a');
  expect(result).toMatchObject({ failure: { code: 'TOO_STALE', retryable: true } });
  cluster.expectNoneStopped();
});

test('a wait is given up only when the node has stopped advancing', () => {
  const ran: string[] = [];
  const record = (name: string) => () => void ran.push(name);
  const waiters = new IndexWaiters(logIndex(1));
  waiters.when(logIndex(9), record('read'), record('given up'));
  waiters.when(logIndex(9), record('patient'));
  waiters.when(logIndex(10), record('cancelled'), record('cancelled'))();
  waiters.sweep();
  waiters.advance(logIndex(2));
  waiters.sweep();
  expect(ran).toEqual([]);
  waiters.sweep();
  waiters.advance(logIndex(9));
  expect(ran).toEqual(['given up', 'patient']);
  expect(waiters.isEmpty).toBe(true);
});

test('a stuck node gives up new waits at once, until it advances', () => {
  const waiters = new IndexWaiters(logIndex(1));
  const waitFor = (index: number) => {
    let state = 'waits';
    const become = (next: string) => () => {
      state = next;
    };
    waiters.when(logIndex(index), become('ran'), become('given up'));
    return state;
  };
  expect(waitFor(9)).toBe('waits');
  waiters.sweep();
  waiters.sweep();
  expect([waitFor(1), waitFor(9)]).toEqual(['ran', 'given up']);
  waiters.advance(logIndex(2));
  expect(waitFor(9)).toBe('waits');
});

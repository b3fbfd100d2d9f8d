import { expect, test } from 'vitest';
import type { Database } from '../../client/public.ts';
import { startNode } from '../start-node.ts';
import { replacingJobs, replacingWorkers } from './development-jobs.ts';

test('a job replaces the one of its name, unless it is refused', () => {
  const open = new Set<string>();
  const register = (name: string, { every }: { every: string }) => {
    if (every === '0s') throw new Error('no such interval');
    open.add(`${name} ${every}`);
    return { close: async () => void open.delete(`${name} ${every}`) };
  };
  const once = replacingJobs({ once: register } as unknown as Database);
  const run = async () => undefined;
  once('expire', { every: '1s' }, run);
  once('report', { every: '1d' }, run);
  once('expire', { every: '2s' }, run);
  expect(() => once('expire', { every: '0s' }, run)).toThrow('no such interval');
  expect([...open]).toEqual(['report 1d', 'expire 2s']);
});

test('a worker replaces the one of its queue, and no other', async () => {
  await using node = await startNode({ temporary: true });
  const queue = replacingWorkers(node.database('app'));
  const runs: string[] = [];
  const old = queue('mail').work({}, () => runs.push('old'));
  const other = queue('other').work({}, () => runs.push('other'));
  const reloaded = queue('mail').work({}, () => runs.push('new'));
  await queue('mail').add(1);
  await reloaded.drain();
  await queue('other').add(1);
  await other.drain();
  expect(runs).toEqual(['new', 'other']);
  await expect(old.drain()).rejects.toMatchObject({ code: 'CLOSED' });
});

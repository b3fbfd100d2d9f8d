import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { stateOf } from '../../../test/support/health/answers.ts';
import type { Node, NodeEvent } from '../../core/node/index.ts';
import { watchResources } from './resource-notice.ts';

const MEGABYTE = 2 ** 20;

test('a disk that fills up is reported before it is full, while it is full, and when it has space again', async () => {
  const clock = new TestClock();
  const said: string[] = [];
  let freeMegabytes = 500;
  let diskFull = false;
  const measureDisk = async () => ({
    diskBytes: 1_000 * MEGABYTE,
    freeBytes: freeMegabytes * MEGABYTE,
  });
  let tell: (event: NodeEvent) => void = () => undefined;
  const commits = { count: 0, totalMs: 0, boundsMs: [], counts: [] };
  const databases = [{ name: 'a', bytes: 8 * MEGABYTE, transactions: 1 }];
  const memory = { pageBytes: 3 * MEGABYTE, pageBytesFree: MEGABYTE };
  let isStopping = false;
  const node = {
    report: async () => {
      if (isStopping) throw new Error('the node is stopping');
      return { databases, memory } as unknown as Awaited<ReturnType<Node['report']>>;
    },
    profile: { version: '1', startedAt: 0 } as Node['profile'],
    on: (listener: typeof tell) => {
      tell = listener;
      return () => undefined;
    },
    status: () => {
      const profile = node.profile && { ...node.profile, at: 0, commits };
      return { ...stateOf(1n), diskFull, profile } as unknown as ReturnType<Node['status']>;
    },
  };
  const stop = watchResources(measureDisk, node, clock, (_, text) => said.push(text));
  const during = async (ms: number): Promise<readonly string[]> => {
    await clock.advance(ms);
    return said.splice(0);
  };
  expect(await during(60_000)).toEqual([]);
  freeMegabytes = 50;
  expect(await during(3_600_000)).toEqual([expect.stringContaining('low on disk space')]);
  freeMegabytes = 0;
  diskFull = true;
  tell({ kind: 'disk', state: 'full', detail: '' });
  expect(await during(0)).toEqual([expect.stringMatching(/^the disk is full/)]);
  // With all disks full, leaders come and go, and each election finds room for a vote.
  diskFull = false;
  expect(await during(30_000)).toEqual([]);
  freeMegabytes = 500;
  expect(await during(60_000)).toEqual([
    'the disk has free space again: this node has resumed storing writes',
  ]);
  expect(node.profile).toMatchObject({
    dataBytes: 8 * MEGABYTE,
    dataBytesInMemory: 2 * MEGABYTE,
  });
  // A stopping node refuses the question, which must not end the application as an unhandled rejection.
  isStopping = true;
  freeMegabytes = 50;
  await clock.advance(86_400_000);
  expect(said).toContainEqual(expect.stringContaining('low on disk space'));
  stop();
  expect(clock.timers).toBe(0);
});

import { expect, test } from 'vitest';
import { MEMBERS } from '../../../test/support/health/answers.ts';
import { differingKeeps } from './member-keeps.ts';

const silent = async (): Promise<undefined> => undefined;

test.each([
  [{ 1: '24', 2: '24', 3: '24' }, []],
  [{ 1: '24', 2: '30d', 3: '100' }, ['30d', 100]],
  [{ 2: 'all' }, ['all']],
  [{ 2: '7 daily, 4 weekly' }, ['all']],
  // Node 4 is not a member any more.
  [{ 1: '24', 4: 'all' }, []],
])('AGREED: members that are down count by their records: %j', async (records, keeps) => {
  const recorded = new Map(Object.entries(records));
  expect(await differingKeeps(24, MEMBERS, recorded, silent)).toEqual(keeps);
});

test.each([
  ['still makes backups', 2n, { 2: 'all' }, { '--keep': 'all' }, ['all']],
  ['makes no backups any more', 2n, { 2: 'all' }, {}, []],
  ['is not the node at its address', 9n, { 2: 'all' }, {}, ['all']],
  ['keeps fewer than it has recorded', 2n, { 2: 'all' }, { '--keep': '24' }, []],
  ['has recorded nothing', 2n, {}, { '--keep': '30d' }, ['30d']],
])('AGREED: a member that %s', async (_, id, records, sharedSettings, keeps) => {
  const commits = { count: 0, totalMs: 0, boundsMs: [], counts: [] };
  const profile = { version: '1', startedAt: 0, at: 0, commits, sharedSettings };
  const statusOf = async () => ({ id, profile });
  const recorded = new Map(Object.entries(records));
  expect(await differingKeeps(24, MEMBERS, recorded, statusOf)).toEqual(keeps);
});

import { expect, test } from 'vitest';
import { utf8 } from '../../common/base/index.ts';
import { MemoryDisk } from '../../common/platform/index.ts';
import type { DirectoryFacts } from '../../core/node/index.ts';
import type { NodeOptions } from '../options.ts';
import { isAlone, planStart } from './start-plan.ts';

const info = utf8('Address: 127.0.0.1:9001\nID: 7\nRole: 0\n');
const own = { id: 7n, address: '127.0.0.1:9001', role: 'voter' } as const;
const other = { id: 9n, address: '127.0.0.1:9003', role: 'voter' } as const;
const facts: DirectoryFacts = {
  hasLog: true,
  hasEntries: true,
  members: [own, other],
  hasInitialMembers: false,
  isRestored: false,
  isNewlyRestored: false,
  isRecovered: false,
};
const alone: DirectoryFacts = { ...facts, members: [own], hasInitialMembers: true };

function plan(
  options: Omit<NodeOptions, 'dir'>,
  found: DirectoryFacts = facts,
  flags: Readonly<Record<string, string>> = {},
) {
  const files = Object.entries(flags).map(([name, text]) => [name, utf8(text)] as const);
  const disk = new MemoryDisk(new Map([['info.yaml', info], ...files]));
  return planStart(disk, { dir: 'data', ...options }, found, () => 8n);
}

test('a directory is resumed under the id and the address it belongs to', async () => {
  const expected = { mode: 'resume', identity: { id: 7n, address: '127.0.0.1:9001' } };
  expect(await plan({ address: '127.0.0.1:9001' })).toMatchObject(expected);
  expect(await plan({ address: '127.0.0.1:9001', id: 7n })).toMatchObject(expected);
});

test('another address is refused, with advice for moving the host', async () => {
  await expect(plan({ address: '127.0.0.1:9002' })).rejects.toMatchObject({
    code: 'DIRECTORY_OF_ANOTHER_NODE',
    message: expect.stringMatching(
      /127\.0\.0\.1:9001, not 127\.0\.0\.1:9002.*remove the old member.*Keep the old directory/,
    ),
  });
});

test('an only voter can continue under another address, and is never told to give up its data', async () => {
  const address = '127.0.0.1:9002';
  const standBy = { ...other, role: 'stand-by' } as const;
  for (const members of [[own], [own, standBy]]) {
    const found = { ...facts, members };
    await expect(plan({ address }, found)).rejects.toMatchObject({
      code: 'DIRECTORY_OF_ANOTHER_NODE',
      message: expect.stringMatching(/keep the directory.*--moved/),
    });
    expect(await plan({ address, moved: true }, found)).toMatchObject({
      mode: 'resume',
      identity: { id: 7n, address },
      isNew: true,
    });
  }
  // The others would go on looking for it at the old address.
  for (const members of [[own, other], [{ ...own, role: 'spare' } as const, other], []]) {
    await expect(plan({ address, moved: true }, { ...facts, members })).rejects.toMatchObject({
      code: 'DIRECTORY_OF_ANOTHER_NODE',
    });
  }
});

test('addresses are compared without letter case, and the node keeps the first spelling', async () => {
  const addressed = utf8('Address: Node-1:9001\nID: 7\nRole: 0\n');
  const disk = new MemoryDisk(new Map([['info.yaml', addressed]]));
  const options = { dir: 'data', address: 'node-1:9001', join: ['NODE-1:9001'] };
  expect(await planStart(disk, options, facts, () => 8n)).toMatchObject({
    mode: 'resume',
    identity: { id: 7n, address: 'Node-1:9001' },
    isNew: false,
  });
});

test('the directory of a C node that was a spare is resumed, but no other one without a log', async () => {
  const empty = { ...facts, hasLog: false, hasEntries: false, members: [] };
  const members = (role: number) =>
    `- Address: 127.0.0.1:9003\n  ID: 9\n  Role: 0\n- Address: 127.0.0.1:9001\n  ID: 7\n  Role: ${role}\n`;
  const modeWith = async (flags: Readonly<Record<string, string>>) =>
    (await plan({ address: '127.0.0.1:9001' }, empty, flags)).mode;
  expect(await modeWith({ 'cluster.yaml': members(2), 'quorate-lock-1': '' })).toBe('resume');
  expect(await modeWith({ 'cluster.yaml': members(1) })).toBe('quarantine');
  expect(await modeWith({ 'cluster.yaml': members(2), 'quorate-start': '' })).toBe('quarantine');
  expect(await modeWith({ 'cluster.yaml': '- Role: 2\n' })).toBe('quarantine');
  expect(await modeWith({})).toBe('quarantine');
});

test('another id is refused', async () => {
  await expect(plan({ address: '127.0.0.1:9001', id: 9n })).rejects.toMatchObject({
    code: 'DIRECTORY_OF_ANOTHER_NODE',
  });
});

test('a member can start with the same options again', async () => {
  const [address, second] = ['127.0.0.1:9001', '127.0.0.1:9002'];
  const expected = { mode: 'resume', identity: { id: 7n, address } };
  expect(await plan({ address, join: [second] })).toMatchObject(expected);
  expect(await plan({ address, join: [second] }, alone)).toMatchObject(expected);
});

test('only the founder of a cluster counts as alone, not a node that has only heard of the founding', () => {
  expect(isAlone(alone, { id: 7n, address: 'moved:1' })).toBe(true);
  expect(isAlone(alone, { id: 8n, address: own.address })).toBe(false);
  expect(isAlone({ ...alone, hasInitialMembers: false }, own)).toBe(false);
});

test('until it has asked to be added, a node can start with other options', async () => {
  const [address, second] = ['127.0.0.1:9001', '127.0.0.1:9002'];
  const empty = { ...facts, hasLog: false, hasEntries: false, members: [] };
  const waiting = { join: '', 'quorate-fresh': '' };
  const identity = { id: 7n, address };
  expect(await plan({ address, join: [second] }, empty, waiting)).toMatchObject({ mode: 'join' });
  expect(await plan({ address, id: 9n }, empty, waiting)).toMatchObject({
    mode: 'join',
    identity: { id: 9n, address },
  });
  // A member with this id may be this very node, or somebody has spoken to it: its identity stays.
  const kept = { mode: 'join', identity, isNew: false };
  const asked = { ...waiting, join: 'add sent\n' };
  expect(await plan({ address }, empty, asked)).toEqual(kept);
  const spoken = { ...empty, hasLog: true };
  expect(await plan({ address }, spoken, waiting)).toEqual(kept);
});

import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { votersAmong } from '../../support/processes/members.ts';
import { quorateInProcess, startInProcess, stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('shrinking');

afterAll(async () => {
  await stopAll();
});

test('a cluster of three shrinks to one node without a pause', async () => {
  const first = await startInProcess(join(root, '1'));
  const second = await startInProcess(join(root, '2'), { join: [first.address] });
  const third = await startInProcess(join(root, '3'), { join: [first.address] });
  await votersAmong(first.address, 3);
  const remove = ['cluster', 'remove', third.address, '-s', first.address];
  expect(await quorateInProcess(remove)).toMatchObject({ code: 0 });
  await third.close();
  await second.close();
  const shell = await quorateInProcess(['shell', '-s', first.address, 'app', 'CREATE TABLE t(x)']);
  expect(shell).toMatchObject({ code: 0 });
});

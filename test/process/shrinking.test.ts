import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { votersAmong } from '../interop/members.ts';
import { answerOf } from './program.ts';
import { startThreeNodes } from './three-nodes.ts';

const root = mkdtempSync(join(tmpdir(), 'quorate-shrinking-'));

afterAll(() => rmSync(root, { recursive: true, force: true }));

test('a cluster of three shrinks to one node without a pause', async () => {
  const [first, second, third] = await startThreeNodes(root);
  for (const node of [first, second, third]) onTestFinished(() => node.close({ handover: false }));
  await votersAmong(first.address, 3);
  const remove = ['cluster', 'remove', third.address, '-s', first.address];
  expect(await answerOf(remove)).toMatchObject({ code: 0 });
  await third.close();
  await second.close();
  const shell = await answerOf(['shell', '-s', first.address, 'app', 'CREATE TABLE t(x)']);
  expect(shell).toMatchObject({ code: 0 });
});

import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';
import { polledFile } from './polled-file.ts';

test('the next poll finds a file that was rewritten, swapped by a link, or removed', async () => {
  const root = directoryForTest('polled');
  const [first, second, link] = ['first', 'second', 'link'].map((name) => join(root, name));
  const read = polledFile(link);
  const expectText = async (text: string): Promise<void> => {
    for (let i = 0; i < 4; i++) expect(await read()).toBe(text);
  };
  writeFileSync(first, 'one');
  writeFileSync(second, 'two');
  symlinkSync(first, link);
  await expectText('one');
  rmSync(link);
  symlinkSync(second, link);
  await expectText('two');
  writeFileSync(second, 'three');
  await expectText('three');
  rmSync(second);
  await expect(read()).rejects.toHaveProperty('code', 'ENOENT');
});

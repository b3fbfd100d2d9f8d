import { existsSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';
import { polledFile } from './polled-file.ts';

test('the next poll finds a file that was rewritten, swapped by a link, or removed', async () => {
  const root = directoryForTest('polled');
  const [first, second, link] = ['first', 'second', 'link'].map((name) => join(root, name));
  const read = polledFile(link);
  const expectText = async (text: string): Promise<void> => {
    for (let i = 0; i < 6; i++) expect(await read()).toBe(text);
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

// The attributes of a file in /proc stay when its text changes, as if a network file system had cached them.
test.runIf(existsSync('/proc/self/fdinfo'))(
  'the next poll finds a change that stat hides',
  async () => {
    const file = await open(join(directoryForTest('polled'), 'file'), 'w');
    const read = polledFile(`/proc/self/fdinfo/${file.fd}`);
    for (let i = 0; i < 6; i++) expect(await read()).toContain('pos:\t0');
    await file.write('one');
    expect(await read()).toContain('pos:\t3');
    await file.close();
  },
);

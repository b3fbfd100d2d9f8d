import { readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { must, PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import { ScratchSpace } from '../../core/offline/index.ts';
import { openScratchFile } from './scratch-space.ts';

const dir = directoryForFile('scratch');

function checkRoundTrip(space: ScratchSpace): void {
  const slots = Array.from({ length: 5 }, () => space.allocate());
  for (const slot of slots) space.write(slot, Buffer.alloc(PAGE_SIZE_BYTES, `secret ${slot}`));
  for (const slot of slots) {
    const image = Buffer.alloc(PAGE_SIZE_BYTES);
    space.read(slot, image);
    expect(image.toString()).toBe(`secret ${slot}`.repeat(512));
  }
}

test.each([undefined, 'ab'.repeat(32)])(
  'pages beyond the memory limit go to a nameless file, encrypted if there is a key: %#',
  (encryptionKey) => {
    const file = must(openScratchFile({ dir, encryptionKey }));
    const space = new ScratchSpace(() => file, 2);
    checkRoundTrip(space);
    const stored = Buffer.alloc(5 * PAGE_SIZE_BYTES);
    expect(readSync(must(file.shared).descriptor, stored, 0, stored.length, 0)).toBe(
      3 * PAGE_SIZE_BYTES,
    );
    expect(stored.includes('secret')).toBe(encryptionKey === undefined);
    expect(readdirSync(dir)).toEqual([]);
    space.close();
  },
);

test('pages stay in memory if no file can be created', () => {
  checkRoundTrip(new ScratchSpace(() => openScratchFile({ dir: join(dir, 'missing') }), 2));
});

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { randomBelow, SeededRandom, utf8 } from '../../base/index.ts';
import { openTemporaryFile } from './temporary-file.ts';

test('a temporary file has no name, and contains the written data', () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-temporary-'));
  try {
    const file = openTemporaryFile({ dir: directory });
    const other = openTemporaryFile({ dir: directory });
    expect(readdirSync(directory)).toEqual([]);
    file.write(3, utf8('defg'));
    file.write(0, utf8('abc'));
    other.write(0, utf8('other'));
    const target = new Uint8Array(10);
    expect(file.read(2, target)).toBe(5);
    expect(target.subarray(0, 5)).toEqual(utf8('cdefg'));
    file.truncate(4);
    expect(file.size()).toBe(4);
    file.close();
    other.close();
    expect(() => openTemporaryFile({ dir: join(directory, 'nowhere') })).toThrow('cannot create');
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test('an encrypted temporary file has the same content as a plain one after any writes', () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-temporary-'));
  const files = [{ dir }, { dir, encryptionKey: 'ab'.repeat(32) }].map((options) =>
    openTemporaryFile(options),
  );
  const random = new SeededRandom(1);
  try {
    for (let step = 0; step < 500; step++) {
      const at = randomBelow(random, files[0].size() + 1);
      const bytes = new Uint8Array(randomBelow(random, 40) * (step % 2 === 0 ? 1 : 16)).fill(step);
      for (const file of files) {
        if (step % 50 === 49) file.truncate(at);
        else file.write(at, bytes);
      }
      const [plain, encrypted] = files.map((file) => {
        const content = new Uint8Array(file.size() + 20);
        return content.subarray(0, file.read(3, content));
      });
      expect(Buffer.compare(plain, encrypted)).toBe(0);
    }
  } finally {
    for (const file of files) file.close();
    rmSync(dir, { recursive: true });
  }
});

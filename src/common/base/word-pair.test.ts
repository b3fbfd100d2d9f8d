import { expect, test } from 'vitest';
import { loadWordPair, storeWordPair } from './word-pair.ts';

test.each([0, 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 40 + 2 ** 31, Number.MAX_SAFE_INTEGER])(
  '%d is read back exactly, and the neighbouring words stay unchanged',
  (value) => {
    const words = new Int32Array(new SharedArrayBuffer(16)).fill(-1);
    storeWordPair(words, 1, value);
    expect(loadWordPair(words, 1)).toBe(value);
    expect([words[0], words[3]]).toEqual([-1, -1]);
  },
);

import { expect, test } from 'vitest';
import { sizeText } from './size-text.ts';

test.each([
  [0, '0 B'],
  [1023, '1023 B'],
  [4096, '4.0 KiB'],
  [12.5 * 2 ** 20, '12.5 MiB'],
  [100.4 * 2 ** 20, '100 MiB'],
  [2 ** 30, '1.0 GiB'],
  [2 ** 51, '2048 TiB'],
])('%d bytes are %s', (bytes, text) => {
  expect(sizeText(bytes)).toBe(text);
});

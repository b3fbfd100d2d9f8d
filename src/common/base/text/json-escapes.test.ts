import { expect, test } from 'vitest';
import { escapedForJson } from './json-escapes.ts';

test('every code unit is escaped as JSON.stringify does it, also beside a surrogate', () => {
  const units = Array.from({ length: 2 ** 16 }, (_, code) => String.fromCharCode(code));
  const texts = ['', ...units.flatMap((unit) => [`a${unit}b`, `\ud83d${unit}`])];
  expect(texts.filter((text) => `"${escapedForJson(text)}"` !== JSON.stringify(text))).toEqual([]);
});

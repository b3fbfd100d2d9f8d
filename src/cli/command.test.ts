import { expect, test } from 'vitest';
import { addressList, CommandInput } from './command.ts';

test('a list of addresses may contain an extra comma, but no other mistake', () => {
  expect(addressList('n1:1,n2:2,', '--join')).toEqual(['n1:1', 'n2:2']);
  expect(addressList(' n1:1, ,n2:2', '--join')).toEqual(['n1:1', 'n2:2']);
  for (const wrong of ['', ',', 'n1', 'n1:1,n2']) {
    expect(() => addressList(wrong, '--join')).toThrow(/--join must be HOST:PORT/);
  }
});

test.each<[string, number | undefined]>([
  ['512MiB', 512 * 2 ** 20],
  ['1.5 GB', 1.5 * 2 ** 30],
  ['64m', 64 * 2 ** 20],
  ['67108864', 2 ** 26],
  ['31MiB', undefined],
  ['much', undefined],
  ['-64MiB', undefined],
  ['', undefined],
])('a size with a unit is parsed into bytes, or refused: %s', (text, bytes) => {
  const size = () => new CommandInput({ memory: text }).size('memory', 2 ** 25);
  if (bytes === undefined) expect(size).toThrow('--memory must be a size of 32MiB or more');
  else expect(size()).toBe(bytes);
});

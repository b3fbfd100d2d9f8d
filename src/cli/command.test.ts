import { expect, test } from 'vitest';
import { addressList } from '../settings/command-input.ts';

test('a list of addresses may contain an extra comma, but no other mistake', () => {
  expect(addressList('n1:1,n2:2,', '--join')).toEqual(['n1:1', 'n2:2']);
  expect(addressList(' n1:1, ,n2:2', '--join')).toEqual(['n1:1', 'n2:2']);
  for (const wrong of ['', ',', 'n1', 'n1:1,n2']) {
    expect(() => addressList(wrong, '--join')).toThrow(/--join must be HOST:PORT/);
  }
});

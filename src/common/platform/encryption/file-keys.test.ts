import { expect, test } from 'vitest';
import { parseFileKeys } from './file-keys.ts';

const [NEW, OLD] = ['ab'.repeat(32), Buffer.alloc(32, 7).toString('base64')];

test.each(['\n', '\r\n', '\r'])('a key file may have comments and the line ending %j', (end) => {
  // Files that were concatenated have a byte-order mark in the middle.
  const lines = ['\ufeff# since March', NEW, '', '\ufeff#before', `${OLD} # until June`, ''];
  expect(parseFileKeys(lines.join(end))).toEqual(parseFileKeys(`${NEW}\n${OLD}`));
  expect(() => parseFileKeys([...lines, 'secret'].join(end))).toThrow('key in line 7 ');
});

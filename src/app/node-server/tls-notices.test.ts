import { expect, test } from 'vitest';
import { refusalNotice } from './tls-notices.ts';

test('refused connections are reported once a minute', () => {
  const said: string[] = [];
  let now = 0;
  const notice = refusalNotice((level, text) => said.push(`${level} ${text}`), { now: () => now });
  notice('n4:1', 'peer did not return a certificate');
  now = 59_999;
  notice('n4:2', 'again');
  now = 60_000;
  notice('n5:3', 'wrong version number');
  expect(said).toEqual([
    'warn refused a connection from n4:1: peer did not return a certificate',
    'warn refused a connection from n5:3: wrong version number',
  ]);
});

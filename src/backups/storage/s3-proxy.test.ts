import { expect, test } from 'vitest';
import { ignoredProxyNote } from './s3-proxy.ts';

const url = new URL('https://s3.example.test:9000/bucket');
const HTTPS_PROXY = 'http://user:secret@127.0.0.1:3128';

test('a proxy that is not used is named, without its password', () => {
  const note = ignoredProxyNote(url, { HTTPS_PROXY, NO_PROXY: 'ample.test,other' });
  expect(note).toContain('HTTPS_PROXY is set, but requests to s3.example.test:9000 do not use it');
  expect(note).not.toContain('secret');
});

test.each([
  {},
  { HTTP_PROXY: HTTPS_PROXY },
  ...['*', 'a, .example.test', '*.test', 's3.example.test:9000'].map((NO_PROXY) => ({
    HTTPS_PROXY,
    NO_PROXY,
  })),
])('nothing is said if no proxy applies: %o', (env) => {
  expect(ignoredProxyNote(url, env)).toBeUndefined();
});

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { QuorateError } from './error.ts';
import { withoutSecrets } from './secrets.ts';

const ID = 'quorate_0123456789abcdef_';
const TOKEN = ID + '7'.repeat(64);
const KEY = readFileSync(new URL('../../../../testdata/tls/shared.key', import.meta.url), 'utf8');

test('an error leaves out the secret of a token, even a part of it', () => {
  const { message, stack } = new QuorateError('USAGE', `"${TOKEN}" or ${TOKEN.slice(0, -9)}`);
  expect(message).toBe(`"${ID}…" or ${ID}…`);
  expect(stack).not.toContain('77777777');
});

test('a private key is left out, even without its end', () => {
  const [begin] = KEY.split('\n');
  expect(withoutSecrets(`cannot read ${KEY.trim()}: ENOENT`)).toBe(`cannot read ${begin}…: ENOENT`);
  expect(withoutSecrets(KEY.slice(0, 100))).toBe(`${begin}…`);
});

test('names and checksums stay', () => {
  const text = `savepoint quorate_12, table __quorate_schema_task, SHA-256 ${'a'.repeat(64)}`;
  expect(withoutSecrets(text)).toBe(text);
});

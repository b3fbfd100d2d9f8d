import { createCipheriv } from 'node:crypto';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CHACHA20_KEY_BYTES, chacha20 } from './chacha20.ts';

test("gives the same bytes as OpenSSL's cipher", () => {
  const keys = fc.uint8Array({ minLength: CHACHA20_KEY_BYTES, maxLength: CHACHA20_KEY_BYTES });
  fc.assert(
    fc.property(keys, fc.uint8Array({ maxLength: 300, size: 'max' }), (key, bytes) => {
      const expected = createCipheriv('chacha20', key, new Uint8Array(16)).update(bytes);
      expect([...chacha20(key, bytes.slice())]).toEqual([...expected]);
    }),
  );
});

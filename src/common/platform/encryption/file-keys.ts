import { createHmac } from 'node:crypto';
import { QuorateError, type ValueLine, valueLines } from '../../base/index.ts';
import { isNode } from '../runtime.ts';

const KEY_BYTES = 32;

/** A key from a key file. It wraps the keys of encrypted files. */
export interface FileKey {
  /** Identifies the key in files and messages without revealing it. */
  readonly id: string;
  readonly secret: Uint8Array;
}

/**
 * Reads the text of a key file, which has one key per line in hexadecimal digits or base64, and may have comments. The
 * first key encrypts; the others only open existing files. Throws OPTIONS.
 */
export function parseFileKeys(text: string): readonly FileKey[] {
  if (!isNode) {
    const remedy = 'use Node.js, or omit the key';
    throw new QuorateError(
      'OPTIONS',
      `this JavaScript runtime lacks the cipher that encryption at rest needs: ${remedy}`,
    );
  }
  const keys = valueLines(text).map(keyOf);
  if (keys.length === 0) throw badKey('the given key is empty');
  return keys;
}

function keyOf({ line, value }: ValueLine): FileKey {
  const secret = Buffer.from(value, /^[0-9a-f]{64}$/i.test(value) ? 'hex' : 'base64');
  // Buffer.from ignores characters that are not base64.
  if (secret.length !== KEY_BYTES || !/^[\w+/=-]+$/.test(value)) {
    throw badKey(`the given key in line ${line} (a line of ${value.length} characters) is not`);
  }
  return { id: createHmac('sha256', secret).update('id').digest('hex').slice(0, 16), secret };
}

function badKey(why: string): QuorateError {
  const form =
    'an encryption key must be 32 random bytes, written as 64 hexadecimal digits or in base64';
  return new QuorateError(
    'OPTIONS',
    `${form}, but ${why}. To create a key, run: openssl rand -hex 32 > FILE`,
  );
}

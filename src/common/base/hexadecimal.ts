import { fromUtf8 } from './bytes.ts';

const DIGITS = new TextEncoder().encode('0123456789abcdef');

/** Returns two lower-case digits per byte. Uses a buffer, because appending to a string takes far more memory. */
export function hexadecimal(bytes: Uint8Array): string {
  const digits = new Uint8Array(2 * bytes.length);
  for (const [i, byte] of bytes.entries()) {
    digits[2 * i] = DIGITS[byte >> 4];
    digits[2 * i + 1] = DIGITS[byte & 15];
  }
  return fromUtf8(digits);
}

/** The inverse of `hexadecimal`. Accepts upper and lower case. */
export function fromHexadecimal(digits: string): Uint8Array {
  return Uint8Array.from(digits.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16));
}

/* The stream cipher ChaCha20 of RFC 8439. For a few hundred bytes, creating one of Node's ciphers takes longer than this. */

export const CHACHA20_KEY_BYTES = 32;

const BLOCK_BYTES = 64;
const KEY_AT = 4;
const COUNTER_AT = 12;
const DOUBLE_ROUNDS = 10;
const CONSTANTS = [0x61707865, 0x3320646e, 0x79622d32, 0x6b206574];

const state = new Int32Array(16);
const block = new Int32Array(16);

/** Encrypts or decrypts `bytes` in place, and returns them. The nonce is zero, so a key must serve only one message. */
export function chacha20<T extends Uint8Array>(key: Uint8Array, bytes: T): T {
  state.set(CONSTANTS);
  for (let at = 0; at < CHACHA20_KEY_BYTES; at += 4) {
    state[KEY_AT + at / 4] =
      key[at] | (key[at + 1] << 8) | (key[at + 2] << 16) | (key[at + 3] << 24);
  }
  for (let start = 0; start < bytes.length; start += BLOCK_BYTES) {
    state[COUNTER_AT] = start / BLOCK_BYTES;
    nextBlock();
    const length = Math.min(BLOCK_BYTES, bytes.length - start);
    for (let i = 0; i < length; i++) bytes[start + i] ^= block[i >> 2] >>> ((i & 3) * 8);
  }
  return bytes;
}

function nextBlock(): void {
  block.set(state);
  for (let round = 0; round < DOUBLE_ROUNDS; round++) {
    quarterRound(0, 4, 8, 12);
    quarterRound(1, 5, 9, 13);
    quarterRound(2, 6, 10, 14);
    quarterRound(3, 7, 11, 15);
    quarterRound(0, 5, 10, 15);
    quarterRound(1, 6, 11, 12);
    quarterRound(2, 7, 8, 13);
    quarterRound(3, 4, 9, 14);
  }
  for (let i = 0; i < block.length; i++) block[i] += state[i];
}

function quarterRound(i: number, j: number, k: number, l: number): void {
  let a = block[i];
  let b = block[j];
  let c = block[k];
  let d = block[l];
  a = (a + b) | 0;
  d = rotated(d ^ a, 16);
  c = (c + d) | 0;
  b = rotated(b ^ c, 12);
  a = (a + b) | 0;
  d = rotated(d ^ a, 8);
  c = (c + d) | 0;
  b = rotated(b ^ c, 7);
  block[i] = a;
  block[j] = b;
  block[k] = c;
  block[l] = d;
}

function rotated(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

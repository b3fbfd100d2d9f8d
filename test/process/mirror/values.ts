import { createHash } from 'node:crypto';
import { PAGE_SIZE_BYTES, type Random, randomBelow } from '../../../src/common/base/index.ts';
import { picker } from '../../support/picker.ts';

/** Number of different words in the articles. */
const WORDS = 2_000;

/**
 * Returns a length from 0 to 3 MB. Where a value's overflow pages land in SQLite's buffer depends on its length, so
 * lengths are never rounded.
 */
export function drawLength(random: Random): number {
  const between = (low: number, high: number): number => low + randomBelow(random, high - low);
  const share = random.float();
  if (share < 0.05) return 0;
  if (share < 0.25) return between(1, 200);
  if (share < 0.45) return between(1, 4) * PAGE_SIZE_BYTES + between(-80, 20);
  if (share < 0.8) return between(PAGE_SIZE_BYTES, 40_000);
  if (share < 0.98) return between(40_000, 400_000);
  return between(1_000_000, 3_000_000);
}

/** Returns a text or a blob of this length, in which no page repeats another. */
export function drawValue(random: Random, length = drawLength(random)): string | Uint8Array {
  const bytes = createHash('shake256', { outputLength: length })
    .update(String(random.float()))
    .digest();
  const pick = picker(random);
  if (pick(['text', 'blob']) === 'blob') return new Uint8Array(bytes);
  // A first character of one, two or three bytes.
  return `${pick(['a', 'é', '語'])}${bytes.toString('base64')}`.slice(0, length);
}

/** Returns a word. Low numbers are much more frequent, so some lists in the full-text index get long. */
export function drawWord(random: Random): string {
  return `w${Math.floor(WORDS * random.float() ** 3)}`;
}

export function drawProse(random: Random): string {
  const length = Math.floor(4_000 * random.float() ** 3);
  return Array.from({ length }, () => drawWord(random)).join(' ');
}

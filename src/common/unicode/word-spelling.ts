import { plainSpelling } from './plain-spelling.ts';

/* The rules of the search words. Full-text indexes store their results, so nothing here may change (U1). */

type Ranges = readonly (readonly [first: number, last: number])[];

/** Characters that count as words by themselves, because no space shows where a word ends. */
const SEPARATE: Ranges = [
  [0xe00, 0xfff], // Thai, Lao and Tibetan
  [0x1000, 0x109f], // Myanmar
  [0x1780, 0x17ff], // Khmer
  [0x2e80, 0x9fff], // Chinese characters, kana and bopomofo
  [0xac00, 0xd7ff], // Hangul, whose words take on particles
  [0xf900, 0xfaff], // compatibility forms of Chinese characters
  [0xff66, 0xff9f], // half-width katakana
  [0x20000, 0x3ffff], // rare Chinese characters
  // FTS5 takes the symbols that are newer than its tables for letters, and would join them to a word.
  [0x20a0, 0x2bff], // currencies, arrows and other symbols
  [0x1f000, 0x1faff], // emoji
];

/** Variation selectors and emoji tags, which FTS5 would also join to a word. */
const OMITTED: Ranges = [
  [0xfe00, 0xfe0f],
  [0xe0000, 0xe01ef],
];

/** The wide forms of ASCII, which Chinese and Japanese keyboards type. */
const FULL_WIDTH: Ranges = [[0xff01, 0xff5e]];
const FULL_WIDTH_OFFSET = 0xfee0;

/** Returns what the search words have for one character of a case-folded text. */
export function wordSpelling(code: number): string {
  const isIn = (ranges: Ranges): boolean =>
    ranges.some(([first, last]) => code >= first && code <= last);
  if (isIn(OMITTED)) return '';
  if (isIn(FULL_WIDTH)) return String.fromCodePoint(code - FULL_WIDTH_OFFSET);
  return isIn(SEPARATE) ? ` ${plainSpelling(code)} ` : plainSpelling(code);
}

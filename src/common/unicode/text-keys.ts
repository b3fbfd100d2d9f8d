import { BoundedCache } from '../base/index.ts';
import { characterData } from './character-data.ts';
import { attachesToPrevious, composed, decomposed } from './normalization.ts';
import { plainSpelling } from './plain-spelling.ts';
import { wordSpelling } from './word-spelling.ts';

const BEYOND_ASCII = /[\u0080-\uffff]/;
/** Marks beyond this many characters begin a new segment. This is part of the keys' definition (U1). */
const SEGMENT_CHARACTERS_MAX = 32;
/** The key of a long text is handed out in parts, each for about this many of its UTF-16 units. */
const PART_LENGTH = 512;
const CACHED_MAX = 8192;
/** A longer segment is not cached, since V8 would keep the whole text that it was cut from. */
const CACHED_LENGTH_MAX = 8;

/** Computes one kind of key, segment by segment. A segment is a character with those that attach to it. */
export class TextKey {
  readonly #spell: (code: number) => string;
  /** The keys of recent segments. One of a single character is found by its code point. */
  readonly #cache = new BoundedCache<number | string, string>(CACHED_MAX);

  /** `spell` returns the key's text for a character of the case folding. */
  constructor(spell: (code: number) => string) {
    this.#spell = spell;
  }

  /** Returns the key. With `takePart`, which may throw to stop the work, it returns only what follows the last part. */
  of(text: string, takePart?: (part: string) => void): string {
    // biome-ignore lint/plugin: the text is ASCII
    if (!BEYOND_ASCII.test(text)) return text.toLowerCase();
    let key = '';
    let partStart = 0;
    for (let start = 0; start < text.length;) {
      const code = codeAt(text, start);
      const second = start + lengthOf(code);
      const end = segmentEnd(text, second);
      key += this.#ofSegment(end === second ? code : text.slice(start, end));
      start = end;
      if (takePart === undefined || end - partStart < PART_LENGTH) continue;
      takePart(key);
      key = '';
      partStart = end;
    }
    return key;
  }

  #ofSegment(segment: number | string): string {
    const cached = this.#cache.get(segment);
    if (cached !== undefined) return cached;
    const isSingle = typeof segment === 'number';
    const codes = isSingle ? [segment] : Array.from(segment, (each) => codeAt(each, 0));
    let key = '';
    for (const code of caseFolded(codes)) key += this.#spell(code);
    if (isSingle || segment.length <= CACHED_LENGTH_MAX) this.#cache.set(segment, key);
    return key;
  }
}

export const CASEFOLD = new TextKey((code) => String.fromCodePoint(code));
export const SEARCH_KEY = new TextKey(plainSpelling);
export const SEARCH_WORDS = new TextKey(wordSpelling);

/** Returns 0 at the end of the text. */
function codeAt(text: string, at: number): number {
  return text.codePointAt(at) ?? 0;
}

function lengthOf(code: number): number {
  return code > 0xffff ? 2 : 1;
}

/** Returns the end of the segment whose first character ends at `second`. */
function segmentEnd(text: string, second: number): number {
  let end = second;
  for (let count = 1; count < SEGMENT_CHARACTERS_MAX && end < text.length; count++) {
    const code = codeAt(text, end);
    if (!attachesToPrevious(code)) break;
    end += lengthOf(code);
  }
  return end;
}

function caseFolded(codes: readonly number[]): readonly number[] {
  const { foldings, decompositions } = characterData();
  // Chinese has too many characters for the cache to be of much help, and they need nothing.
  if (codes.length === 1 && !foldings.has(codes[0]) && !decompositions.has(codes[0])) return codes;
  const folded: number[] = [];
  for (const code of decomposed(codes)) folded.push(...(foldings.get(code) ?? [code]));
  return composed(folded);
}

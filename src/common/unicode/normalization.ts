import { characterData } from './character-data.ts';

/*
 * Canonical normalization, as in Unicode's annex 15. Hangul syllables have no table: they are composed by arithmetic, from a
 * leading consonant, a vowel and perhaps a trailing consonant.
 */

interface Block {
  readonly first: number;
  readonly count: number;
}

const LEADING: Block = { first: 0x1100, count: 19 };
const VOWELS: Block = { first: 0x1161, count: 21 };
const TRAILING: Block = { first: 0x11a8, count: 27 };
/** Each syllable of two letters is followed by those that add a trailing consonant to it. */
const ENDINGS = TRAILING.count + 1;
const SYLLABLES: Block = { first: 0xac00, count: LEADING.count * VOWELS.count * ENDINGS };
/** No character before this one attaches to another. */
const FIRST_MARK = 0x300;

function isIn({ first, count }: Block, code: number): boolean {
  return code >= first && code < first + count;
}

function classOf(code: number): number {
  return characterData().classes.get(code)?.[0] ?? 0;
}

/** Whether normalization may reorder this character with those before it, or compose it with one of them. */
export function attachesToPrevious(code: number): boolean {
  if (code < FIRST_MARK) return false;
  const { classes, compositions, decompositions } = characterData();
  const parts = decompositions.get(code);
  if (parts !== undefined) return attachesToPrevious(parts[0]);
  return classes.has(code) || compositions.has(code) || isIn(VOWELS, code) || isIn(TRAILING, code);
}

/**
 * Returns the form NFD, except that Hangul syllables stay whole, since they have neither case nor accents. The time is
 * quadratic in the number of consecutive marks.
 */
export function decomposed(codes: readonly number[]): number[] {
  const { decompositions } = characterData();
  const result: number[] = [];
  const classes: number[] = [];
  const add = (code: number): void => {
    const parts = decompositions.get(code);
    if (parts !== undefined) {
      parts.forEach(add);
      return;
    }
    const own = classOf(code);
    let at = result.length;
    for (; own !== 0 && at > 0 && classes[at - 1] > own; at--) {
      result[at] = result[at - 1];
      classes[at] = classes[at - 1];
    }
    result[at] = code;
    classes[at] = own;
  };
  codes.forEach(add);
  return result;
}

/** Returns the form NFC. */
export function composed(codes: readonly number[]): number[] {
  const result: number[] = [];
  /** Position of the last character of class 0, to which marks attach. */
  let starter = -1;
  let previousClass = 0;
  for (const code of decomposed(codes)) {
    const own = classOf(code);
    const isBlocked = starter < 0 || (starter < result.length - 1 && previousClass >= own);
    const whole = isBlocked ? undefined : compositionOf(result[starter], code);
    if (whole === undefined) {
      if (own === 0) starter = result.length;
      previousClass = own;
      result.push(code);
    } else result[starter] = whole;
  }
  return result;
}

function compositionOf(first: number, second: number): number | undefined {
  if (isIn(LEADING, first) && isIn(VOWELS, second)) {
    const pair = (first - LEADING.first) * VOWELS.count + second - VOWELS.first;
    return SYLLABLES.first + pair * ENDINGS;
  }
  const hasNoEnding = isIn(SYLLABLES, first) && (first - SYLLABLES.first) % ENDINGS === 0;
  if (hasNoEnding && isIn(TRAILING, second)) return first + 1 + second - TRAILING.first;
  return characterData().compositions.get(second)?.get(first);
}

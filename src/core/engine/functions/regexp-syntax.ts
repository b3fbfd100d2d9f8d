import { SqlError } from '../nested-query.ts';

/** Inclusive ranges of code points, or with `isNegated` all characters outside them. */
export interface CharacterClass {
  readonly ranges: readonly (readonly [first: number, last: number])[];
  readonly isNegated: boolean;
}

/** Matches one character: one of any of the classes, or with `isNegated` one of none. */
export interface CharacterSet {
  readonly kind: 'set';
  readonly classes: readonly CharacterClass[];
  readonly isNegated: boolean;
}

/** Matches between two characters. */
export interface Anchor {
  readonly kind: '^' | '$' | '\\b' | '\\B';
}

export type Pattern =
  | CharacterSet
  | Anchor
  | { readonly kind: 'sequence' | 'choice'; readonly items: readonly Pattern[] }
  | { readonly kind: 'repeat'; readonly item: Pattern; readonly min: number; readonly max: number };

type Bounds = readonly [min: number, max: number];

export const WORD: CharacterClass['ranges'] = [
  [0x30, 0x39],
  [0x41, 0x5a],
  [0x5f, 0x5f],
  [0x61, 0x7a],
];
const DIGIT: CharacterClass['ranges'] = [[0x30, 0x39]];
/** White space as JavaScript defines it. */
const SPACE: CharacterClass['ranges'] = [
  [0x09, 0x0d],
  [0x2000, 0x200a],
  ...[0x20, 0xa0, 0x1680, 0x2028, 0x2029, 0x202f, 0x205f, 0x3000, 0xfeff].map(
    (code) => [code, code] as const,
  ),
];
/** What a letter means after a backslash. */
const ESCAPES: Readonly<Record<string, number | CharacterClass>> = {
  t: 9,
  n: 10,
  v: 11,
  f: 12,
  r: 13,
  d: { ranges: DIGIT, isNegated: false },
  D: { ranges: DIGIT, isNegated: true },
  s: { ranges: SPACE, isNegated: false },
  S: { ranges: SPACE, isNegated: true },
  w: { ranges: WORD, isNegated: false },
  W: { ranges: WORD, isNegated: true },
};
const ANCHORS: readonly Anchor['kind'][] = ['^', '$', '\\b', '\\B'];
const DEPTH_MAX = 50;
const COUNTS = /\{(\d{1,9})(,(\d{1,9})?)?\}/y;
const HEXADECIMAL = /x([\da-fA-F]{2})|u([\da-fA-F]{4})|u\{([\da-fA-F]{1,6})\}/y;
const POSIX_CLASS = /\[(?::([a-z]+):\]|[:.=])/y;
/** What to write in brackets for each class of POSIX. */
const POSIX_SPELLINGS: ReadonlyMap<string, string> = new Map([
  ['alnum', '0-9A-Za-z'],
  ['alpha', 'A-Za-z'],
  ['ascii', '\\x00-\\x7f'],
  ['blank', '\\x20\\t'],
  ['cntrl', '\\x00-\\x1f\\x7f'],
  ['digit', '0-9'],
  ['graph', '!-~'],
  ['lower', 'a-z'],
  ['print', '\\x20-~'],
  ['punct', '!-/:-@\\[-`{-~'],
  ['space', '\\s'],
  ['upper', 'A-Z'],
  ['word', '\\w'],
  ['xdigit', '0-9A-Fa-f'],
]);
const RANGE_DASH = /-(?!\])/y;
const PUNCTUATION = /^[ -/:-@[-`{-~]$/;

export function patternError(reason: string): SqlError {
  return new SqlError(`REGEXP cannot use this pattern: ${reason}`);
}

/**
 * Reads the part of JavaScript's syntax that needs no backtracking, and a leading `(?i)`. Throws SqlError for all else, also
 * where JavaScript would take another dialect's syntax for plain characters.
 */
export function parsePattern(source: string): { pattern: Pattern; ignoresCase: boolean } {
  return new Parser(source).parse();
}

class Parser {
  readonly #source: string;
  #at = 0;

  constructor(source: string) {
    this.#source = source;
  }

  parse(): { pattern: Pattern; ignoresCase: boolean } {
    const ignoresCase = this.#take('(?i)');
    const pattern = this.#choice(0);
    if (this.#take(')')) this.#refuse('")" has no "(": write the character as "\\)"');
    return { pattern, ignoresCase };
  }

  #refuse(reason: string): never {
    throw patternError(`${reason} (near position ${this.#at})`);
  }

  #take(text: string): boolean {
    const isNext = this.#source.startsWith(text, this.#at);
    if (isNext) this.#at += text.length;
    return isNext;
  }

  #takeMatch(syntax: RegExp): RegExpExecArray | null {
    syntax.lastIndex = this.#at;
    const found = syntax.exec(this.#source);
    if (found !== null) this.#at += found[0].length;
    return found;
  }

  #choice(depth: number): Pattern {
    if (depth > DEPTH_MAX) this.#refuse(`groups are nested more than ${DEPTH_MAX} deep`);
    const items = [this.#sequence(depth)];
    while (this.#take('|')) items.push(this.#sequence(depth));
    return { kind: 'choice', items };
  }

  #sequence(depth: number): Pattern {
    const items: Pattern[] = [];
    const source = this.#source;
    while (this.#at < source.length && !'|)'.includes(source[this.#at]))
      items.push(this.#term(depth));
    return { kind: 'sequence', items };
  }

  #term(depth: number): Pattern {
    const anchor = ANCHORS.find((each) => this.#take(each));
    if (anchor !== undefined) return { kind: anchor };
    const item = this.#atom(depth);
    const bounds = this.#bounds();
    if (bounds === undefined) return item;
    // A lazy repetition matches the same texts as a greedy one.
    this.#take('?');
    const [min, max] = bounds;
    if (max < min) this.#refuse('the counts of a repetition are reversed');
    return { kind: 'repeat', item, min, max };
  }

  #bounds(): Bounds | undefined {
    if (this.#take('*')) return [0, Infinity];
    if (this.#take('+')) return [1, Infinity];
    if (this.#take('?')) return [0, 1];
    const counts = this.#takeMatch(COUNTS);
    if (counts === null) return undefined;
    const [, min, comma, max = Infinity] = counts;
    return [Number(min), Number(comma === undefined ? min : max)];
  }

  #atom(depth: number): Pattern {
    if (this.#take('.')) return { kind: 'set', classes: [], isNegated: true };
    if (this.#take('[')) return this.#brackets();
    if (this.#take('(')) return this.#group(depth);
    const sign = this.#source[this.#at];
    if ('*+?{'.includes(sign))
      this.#refuse(`"${sign}" is no valid repetition here: write the character as "\\${sign}"`);
    return { kind: 'set', classes: [classOf(this.#character())], isNegated: false };
  }

  #group(depth: number): Pattern {
    if (this.#take('?') && !this.#take(':'))
      this.#refuse('lookaround, named groups and flags are not supported, except a leading (?i)');
    const group = this.#choice(depth + 1);
    if (!this.#take(')')) this.#refuse('"(" has no ")": write the character as "\\("');
    return group;
  }

  #brackets(): CharacterSet {
    const isNegated = this.#take('^');
    // This is an empty set in JavaScript, and the character "]" in other dialects.
    if (this.#take(']')) this.#refuse('write "]" in brackets as "\\]"');
    const classes: CharacterClass[] = [];
    while (!this.#take(']')) {
      const posix = this.#takeMatch(POSIX_CLASS);
      if (posix !== null) this.#refuse(posixRefusal(posix[1]));
      const first = this.#character();
      classes.push(this.#takeMatch(RANGE_DASH) ? this.#rangeFrom(first) : classOf(first));
    }
    return { kind: 'set', classes, isNegated };
  }

  #rangeFrom(first: number | CharacterClass): CharacterClass {
    const last = this.#character();
    if (typeof first !== 'number' || typeof last !== 'number' || last < first)
      this.#refuse('a range is invalid: write the character "-" as "\\-"');
    return { ranges: [[first, last]], isNegated: false };
  }

  #character(): number | CharacterClass {
    const isEscaped = this.#take('\\');
    const hexadecimal = isEscaped ? this.#takeMatch(HEXADECIMAL) : null;
    if (hexadecimal !== null) return this.#codePoint(hexadecimal.slice(1).join(''));
    const code = this.#source.codePointAt(this.#at) ?? this.#refuse('it ends too early');
    const sign = String.fromCodePoint(code);
    this.#at += sign.length;
    if (!isEscaped || PUNCTUATION.test(sign)) return code;
    return ESCAPES[sign] ?? this.#refuse(`"\\${sign}" is not supported`);
  }

  #codePoint(digits: string): number {
    const code = Number.parseInt(digits, 16);
    if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
      this.#refuse(`${digits} is not a character: write one beyond FFFF as in "\\u{1F600}"`);
    return code;
  }
}

function posixRefusal(name = ''): string {
  const spelling = POSIX_SPELLINGS.get(name);
  if (spelling === undefined)
    return 'classes such as [:alpha:] are not supported: list the characters instead';
  const limit = name === 'space' ? '' : ', which has only ASCII characters';
  return `the class [:${name}:] is not supported: write [[:${name}:]] as [${spelling}]${limit}`;
}

function classOf(item: number | CharacterClass): CharacterClass {
  return typeof item === 'number' ? { ranges: [[item, item]], isNegated: false } : item;
}

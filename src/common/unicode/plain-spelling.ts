import { characterData } from './character-data.ts';
import { decomposed } from './normalization.ts';

/* The rules of the search key. Indexes store their results, so nothing here may change (U1). */

/** The letters that lose their accents. In other scripts a mark makes another letter, as in й or が. */
const LATIN_OR_GREEK = /^[a-z\u00df-\u00f6\u00f8-\u02af\u0390-\u03ff]/;

/** Separate accents, the marks that people mostly leave out, and invisible characters. */
const OMITTED: readonly (readonly [first: number, last: number])[] = [
  [0xad, 0xad], // soft hyphen
  [0xb7, 0xb7], // the middle dot of Catalan l·l, which is also written ŀl
  [0x300, 0x36f], // accents
  [0x591, 0x5bd], // Hebrew cantillation and vowel points
  [0x5bf, 0x5bf], // rafe
  [0x5c1, 0x5c2], // the dots of shin and sin
  [0x5c7, 0x5c7], // qamats qatan
  [0x640, 0x640], // the stroke that stretches an Arabic word
  [0x64b, 0x655], // Arabic vowels, shadda, sukun, and a separate madda or hamza
  [0x670, 0x670], // superscript alef
  [0x93c, 0x93c], // the nukta of Devanagari
  [0x200b, 0x200f], // characters without width, which Persian and Indic words contain, and marks of direction
  [0x202a, 0x202e], // embeddings of direction, which come along when a name is copied
  [0x2066, 0x2069], // isolates of direction
];

/** Characters that people commonly type in another way, although Unicode gives them no accent. */
const SPELLINGS: Readonly<Record<string, string>> = {
  æ: 'ae',
  œ: 'oe',
  ð: 'd',
  þ: 'th',
  ı: 'i',
  ŋ: 'n',
  ɛ: 'e',
  ɔ: 'o',
  ª: 'a',
  º: 'o',
  ĳ: 'ij',
  ǆ: 'dz',
  ǳ: 'dz',
  ǉ: 'lj',
  ǌ: 'nj',
  '\u0451': '\u0435', // ё as е
  // Phones type O’Brien with a curly apostrophe. Hawaiian, Uzbek, Ukrainian and Hebrew have apostrophes of their own.
  '\u2018': "'",
  '\u2019': "'",
  '\u02bb': "'",
  '\u02bc': "'",
  '\u05f3': "'",
  // Many type an acute accent for an apostrophe. Arabic names in Latin letters have half rings.
  '\u00b4': "'",
  '\u02be': "'",
  '\u02bf': "'",
  // Spaces that do not break, and the wide one between the parts of a Japanese name.
  '\u00a0': ' ',
  '\u202f': ' ',
  '\u3000': ' ',
  // Hyphens, dashes and the Hebrew maqaf.
  '\u2010': '-',
  '\u2011': '-',
  '\u2013': '-',
  '\u2014': '-',
  '\u05be': '-',
  // Alef with madda, hamza or wasla is typed as a bare alef.
  '\u0622': '\u0627',
  '\u0623': '\u0627',
  '\u0625': '\u0627',
  '\u0671': '\u0627',
  // At the end of a word, teh marbuta is typed as heh, and yeh loses its dots.
  '\u0629': '\u0647',
  '\u0649': '\u064a',
  // Persian keyboards have their own yeh and kaf, which look the same as the Arabic ones inside a word.
  '\u06cc': '\u064a',
  '\u06a9': '\u0643',
  // Persian writes heh with hamza as one character or as two.
  '\u06c0': '\u0647',
};

/** Returns what the search key has for one character of a case-folded text, such as "l" for "ł", or "" for an accent. */
export function plainSpelling(code: number): string {
  if (OMITTED.some((range) => code >= range[0] && code <= range[1])) return '';
  const { decompositions, markedLetters } = characterData();
  const base = decompositions.has(code) ? decomposed([code])[0] : code;
  const letter = String.fromCodePoint(markedLetters.get(base)?.[0] ?? base);
  const plain = LATIN_OR_GREEK.test(letter) ? letter : String.fromCodePoint(code);
  return SPELLINGS[plain] ?? plain;
}

import { unquoted } from './canonical-schema.ts';
import { foldCase } from './names.ts';
import { piecesOf, type Token } from './tokenizer.ts';

/** An SQL token other than white space or a comment, with normalized spellings that make it easy to compare. */
export interface Word extends Token {
  /** The token in its original case. Quoted names and string literals have their quotes removed. */
  readonly written: string;
  /** The token for comparisons: keywords and names are in lower case and unquoted. Other tokens are unchanged. */
  readonly text: string;
  readonly doubleQuoted: boolean;
}

/** Returns the tokens of a statement without blanks and semicolons. */
export function wordsOf(statement: string): readonly Word[] {
  const words: Word[] = [];
  for (const { kind, start, end, text: piece } of piecesOf(statement)) {
    if (kind === 'semicolon') continue;
    const written = kind === 'quoted' || kind === 'text' ? unquoted(piece) : piece;
    const text = kind === 'word' || kind === 'quoted' ? foldCase(written) : piece;
    words.push({ kind, start, end, written, text, doubleQuoted: piece.startsWith('"') });
  }
  return words;
}

/** Whether the tokens from position `at` are the keywords in `texts`, in order. Quoted names never match. */
export function isAt(words: readonly Word[], at: number, ...texts: string[]): boolean {
  return texts.every((text, i) => {
    const word = words[at + i];
    return word !== undefined && word.kind !== 'quoted' && word.text === text;
  });
}

/** Returns the first position at or after `from` where the keywords in `texts` appear in sequence, or -1. */
export function find(words: readonly Word[], texts: readonly string[], from = 0): number {
  for (let at = from; at < words.length; at++) if (isAt(words, at, ...texts)) return at;
  return -1;
}

/** Returns the first position outside parentheses of any of the keywords in `texts`, or -1. */
export function findOutside(words: readonly Word[], texts: readonly string[], from = 0): number {
  let depth = 0;
  for (let at = from; at < words.length; at++) {
    if (depth === 0 && texts.some((text) => isAt(words, at, text))) return at;
    if (isAt(words, at, '(')) depth++;
    else if (isAt(words, at, ')')) depth--;
  }
  return -1;
}

export interface NameAt {
  /** The name for comparisons (`foldCase`). */
  readonly name: string;
  readonly written: string;
  /** The schema before the name, folded; 'main' if there is none. */
  readonly schema: string;
  /** Position of the next token. */
  readonly end: number;
}

/** Returns the name at position `at`, after IF [NOT] EXISTS. SQLite also accepts a string literal as a name. */
export function nameAt(words: readonly Word[], at: number): NameAt {
  let start = at;
  if (isAt(words, start, 'if', 'not', 'exists')) start += 3;
  else if (isAt(words, start, 'if', 'exists')) start += 2;
  const isQualified = isAt(words, start + 1, '.');
  const schema = isQualified ? foldCase(words[start].written) : 'main';
  if (isQualified) start += 2;
  const written = words[start]?.written ?? '';
  return { name: foldCase(written), written, schema, end: start + 1 };
}

/** Splits a list of tokens at the commas that are not inside parentheses. */
export function partsOf(words: readonly Word[]): (readonly Word[])[] {
  const parts: (readonly Word[])[] = [];
  for (let start = 0; words.length > 0 && start <= words.length;) {
    const next = findOutside(words, [','], start);
    const end = next < 0 ? words.length : next;
    parts.push(words.slice(start, end));
    start = end + 1;
  }
  return parts;
}

/** Returns the comma-separated items in the parentheses that open at position `at`; empty if none opens there. */
export function partsIn(words: readonly Word[], at: number): (readonly Word[])[] {
  if (!isAt(words, at, '(')) return [];
  const end = findOutside(words, [')'], at + 1);
  return partsOf(words.slice(at + 1, end < 0 ? undefined : end));
}

/** Returns the first word of each item in the parenthesized list at `at`, such as the columns of an index. */
export function namesIn(words: readonly Word[], at: number): string[] {
  return partsIn(words, at).map(([first]) => first?.text ?? '');
}

import { fromUtf8, utf8 } from '../../../common/base/index.ts';
import { backquoted, classify } from '../../../common/sql/index.ts';

/**
 * How a word in double quotes is read: always as a name ('names'), or, as in plain SQLite, as a string if nothing has
 * that name ('names-and-texts'). Stored views and triggers always get SQLite's behaviour.
 */
export type DoubleQuotes = 'names' | 'names-and-texts';

const NEWLINE = 10;
const SPACE = 32;
const DOUBLE = 34;
const SINGLE = 39;
const STAR = 42;
const DASH = 45;
const SLASH = 47;
const SEMICOLON = 59;
const BRACKET = 91;
const CLOSING_BRACKET = 93;
const BACKQUOTE = 96;
const LETTER_A = 97;
const LETTER_C = 99;
const LOWER_CASE = 32;
const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf];

/**
 * Changes double quotes around names to backquotes, in place; false = none found. SQLite would read an unknown name in
 * double quotes as a string, so that `DELETE FROM t WHERE "missing" <> 'x'` would delete every row.
 */
export function exactNames(sql: Uint8Array, start = statementStart(sql)): boolean {
  let found = false;
  for (let i = start; i < sql.length; i++) {
    const byte = sql[i];
    // Fast path for lower-case letters, which are most of the text.
    if (byte > BACKQUOTE) continue;
    switch (byte) {
      case SEMICOLON:
        return found;
      case SINGLE:
      case BACKQUOTE:
        i = endOf(sql, i + 1, byte);
        break;
      case BRACKET:
        i = endOf(sql, i + 1, CLOSING_BRACKET);
        break;
      case DASH:
        if (sql[i + 1] === DASH) i = endOf(sql, i + 2, NEWLINE);
        break;
      case SLASH:
        if (sql[i + 1] === STAR) i = endOfComment(sql, i + 2);
        break;
      case DOUBLE:
        i = requote(sql, i);
        found = true;
    }
  }
  return found;
}

/** Changes double-quoted names to backquoted ones, except in CREATE and ALTER, whose text is stored in the schema. */
export function quotedNames(sql: Uint8Array): 'names' | 'none' | 'definition' {
  const start = statementStart(sql);
  if (isDefinition(sql, start)) return 'definition';
  return exactNames(sql, start) ? 'names' : 'none';
}

function isDefinition(sql: Uint8Array, start: number): boolean {
  const letter = sql[start] | LOWER_CASE;
  if (letter !== LETTER_A && letter !== LETTER_C) return false;
  const { kind } = classify(fromUtf8(sql.subarray(start, start + 'create '.length)));
  return kind === 'create' || kind === 'alter';
}

/** Returns where the first statement begins, after white space, comments and empty statements. */
function statementStart(sql: Uint8Array): number {
  let at = 0;
  for (;;) {
    if (sql[at] <= SPACE || sql[at] === SEMICOLON || BYTE_ORDER_MARK.includes(sql[at])) at++;
    else if (sql[at] === DASH && sql[at + 1] === DASH) at = endOf(sql, at, NEWLINE);
    else if (sql[at] === SLASH && sql[at + 1] === STAR) at = endOfComment(sql, at + 2) + 1;
    else return at;
  }
}

function endOf(sql: Uint8Array, from: number, byte: number): number {
  const at = sql.indexOf(byte, from);
  return at < 0 ? sql.length : at;
}

function endOfComment(sql: Uint8Array, from: number): number {
  let at = endOf(sql, from, STAR);
  while (at < sql.length && sql[at + 1] !== SLASH) at = endOf(sql, at + 1, STAR);
  return at + 1;
}

/** Returns the position of the closing quote. A doubled quote is part of the name. */
function requote(sql: Uint8Array, start: number): number {
  let isPlain = true;
  let end = start + 1;
  for (; end < sql.length; end++) {
    const byte = sql[end];
    if (byte === BACKQUOTE) isPlain = false;
    if (byte !== DOUBLE) continue;
    if (sql[end + 1] !== DOUBLE) break;
    isPlain = false;
    end++;
  }
  if (!isPlain) requoteOddName(sql, start, end);
  else {
    sql[start] = BACKQUOTE;
    if (end < sql.length) sql[end] = BACKQUOTE;
  }
  return end;
}

/** Requotes a name that contains quote characters, as [name] or else in backquotes. Skipped if it would get longer. */
function requoteOddName(sql: Uint8Array, start: number, end: number): void {
  const name = fromUtf8(sql.subarray(start + 1, end)).replaceAll('""', '"');
  const quoted = utf8(name.includes(']') ? backquoted(name) : `[${name}]`);
  if (quoted.length > end + 1 - start) return;
  sql.fill(SPACE, start, end + 1);
  sql.set(quoted, start);
}

/** Restores the double quotes in result column names, which SQLite takes from the SQL rewritten with backquotes. */
export function writtenNames(names: readonly string[], sql: string): readonly string[] {
  if (!names.some((name) => name.includes('`') || name.includes('['))) return names;
  const bytes = utf8(sql);
  exactNames(bytes);
  const exact = fromUtf8(bytes);
  return names.map((name) => {
    const at = /[`[]/.test(name) ? exact.indexOf(name) : -1;
    return at < 0 ? name : sql.slice(at, at + name.length);
  });
}

import { CLOSING, closingEnd } from './closing.ts';

/** Kinds of SQL tokens. Keywords and bare names are both 'word', because only the context tells them apart. */
export type TokenKind =
  | 'space'
  | 'comment'
  | 'word'
  /** An identifier in double quotes, backquotes or brackets. */
  | 'quoted'
  | 'text'
  | 'blob'
  | 'number'
  | 'parameter'
  | 'semicolon'
  | 'operator'
  | 'illegal';

/** A token as a range of the text, in UTF-16 units. */
export interface Token {
  readonly kind: TokenKind;
  readonly start: number;
  readonly end: number;
}

/** Pattern of a character that may be part of a name without quotes. */
export const IN_WORD = '[A-Za-z0-9_$\\u0080-\\uffff]';
/** Pattern of a parameter. SQLite allows `::` inside its name and, as in Tcl, a suffix in parentheses. */
export const PARAMETER = `\\?[0-9]*|[$@#:](?:${IN_WORD}|::)+(?:\\([^)\\s]*\\))?`;
const DIGITS = '[0-9](?:_?[0-9])*';
const HEX_NUMBER = '0[xX][0-9A-Fa-f](?:_?[0-9A-Fa-f])*';
const NUMBER = `(?:${DIGITS}(?:\\.(?:${DIGITS})?)?|\\.${DIGITS})(?:[eE][+-]?${DIGITS})?`;

/** Patterns of the tokens that have no closing delimiter, by kind. */
const PLAIN: readonly (readonly [TokenKind, string])[] = [
  // SQLite accepts a vertical tab in white space, but not as its first character.
  ['space', '[ \\t\\n\\f\\r][ \\t\\n\\v\\f\\r]*|\\ufeff+'],
  ['word', `(?![xX]')[A-Za-z_\\u0080-\\uffff]${IN_WORD}*`],
  ['operator', '(?!--|/\\*)(?:->>|->|==|<=|<>|<<|>=|>>|!=|\\|\\||[-+*/%=<>|,&~()]|\\.(?![0-9]))'],
  ['semicolon', ';'],
  ['parameter', PARAMETER],
  ['number', `(?:${HEX_NUMBER}|${NUMBER})(${IN_WORD}+)?`],
];
const PLAIN_TOKEN = new RegExp(PLAIN.map(([, form]) => `(${form})`).join('|'), 'y');
const OPENING = /[xX]?'|["`[]|--|\/\*/y;
const BLOB = /^x'[0-9a-f]*'$/i;

/** Returns the token that begins at `start`. At the end of the text, the result is an illegal token. */
export function tokenAt(text: string, start: number): Token {
  PLAIN_TOKEN.lastIndex = start;
  const found = PLAIN_TOKEN.exec(text);
  if (found === null) return enclosed(text, start);
  const [kind] = PLAIN[found.indexOf(found[0], 1) - 1];
  // A number that is directly followed by letters is illegal.
  const isIllegal = found[PLAIN.length + 1] !== undefined;
  return { kind: isIllegal ? 'illegal' : kind, start, end: PLAIN_TOKEN.lastIndex };
}

/** Returns the quoted, bracketed or comment token at `start`. Any other character is an illegal token. */
function enclosed(text: string, start: number): Token {
  OPENING.lastIndex = start;
  const opening = OPENING.exec(text)?.[0] ?? '';
  if (opening === '') return { kind: 'illegal', start, end: start + 1 };
  const from = start + opening.length;
  if (/^x/i.test(opening)) {
    const end = text.indexOf("'", from) + 1 || text.length;
    // A blob literal is valid only with an even number of hexadecimal digits.
    const isBlob = (end - from) % 2 === 1 && BLOB.test(text.slice(start, end));
    return { kind: isBlob ? 'blob' : 'illegal', start, end };
  }
  const end = closingEnd(text, from, CLOSING.get(opening) ?? '');
  if (opening.length > 1) return { kind: 'comment', start, end: end < 0 ? text.length : end };
  if (end < 0) return { kind: 'illegal', start, end: text.length };
  return { kind: opening === "'" ? 'text' : 'quoted', start, end };
}

/** Returns all tokens of a text. Together they cover it without gaps. */
export function* tokens(text: string): Generator<Token, void, undefined> {
  for (let at = 0; at < text.length;) {
    const token = tokenAt(text, at);
    yield token;
    at = token.end;
  }
}

/** Whether a token is white space or a comment. */
export function isBlank({ kind }: Token): boolean {
  return kind === 'space' || kind === 'comment';
}

/** A token that is neither white space nor a comment, with its text as it was written. */
export interface Piece extends Token {
  readonly text: string;
}

export function* piecesOf(sql: string): Generator<Piece, void, undefined> {
  for (const token of tokens(sql)) {
    const { kind, start, end } = token;
    if (!isBlank(token)) yield { kind, start, end, text: sql.slice(start, end) };
  }
}

/** Returns the index of the first character at or after `from` that is neither white space nor part of a comment. */
export function skipBlank(text: string, from: number): number {
  let at = from;
  while (at < text.length) {
    const token = tokenAt(text, at);
    if (!isBlank(token)) break;
    at = token.end;
  }
  return at;
}

/** Returns the offset of the first statement, skipping white space, comments and `;`. Without one: `text.length`. */
export function statementStart(text: string, from = 0): number {
  let at = skipBlank(text, from);
  while (text[at] === ';') at = skipBlank(text, at + 1);
  return at;
}

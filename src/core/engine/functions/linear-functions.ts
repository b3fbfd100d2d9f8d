import { COLUMN_TYPE, LIMITS } from '../../../common/base/index.ts';
import { FUNCTION, type Pointer, TRANSIENT } from '../wasm/sqlite-exports.ts';
import type { SqlFunction, SqliteLibrary } from '../wasm/sqlite-library.ts';
import { ByteSearch, type Range, viewOf } from './byte-search.ts';

/** Maximum length of a UTF-8 character, in bytes. */
const CHARACTER_BYTES_MAX = 4;
const SHORT_PIECE_BYTES = 32;
/** A result of replace() that cannot exceed this size is built in one pass, in a buffer that is kept. */
const SHORT_RESULT_BYTES = 4096;

/** Soundex digits for the letters A to Z; 0 for letters that have no digit, such as vowels. */
const DIGITS = '01230120022455012623010202';
const SOUNDEX_LENGTH = 4;
const LETTER_A = 97;

/** The bytes of an argument in the WASM heap. Unlike a view, a range stays valid when the heap grows. */
interface Argument extends Range {
  readonly isBlob: boolean;
}

interface Replacement {
  readonly text: Range;
  readonly wanted: Range;
  readonly inserted: Range;
}

type Side = 'left' | 'right' | 'both';

/**
 * Replaces SQLite's instr, replace and trim, whose time grows with the product of two lengths. Two texts of a few
 * megabytes would block the thread for days, and a function cannot be interrupted. These versions take linear time and
 * give the same results. Also adds soundex, which this build of SQLite lacks.
 */
export function linearFunctions(library: SqliteLibrary): SqlFunction[] {
  return [
    instrFunction(library),
    replaceFunction(library),
    trimFunction(library, 'trim', 'both'),
    trimFunction(library, 'ltrim', 'left'),
    trimFunction(library, 'rtrim', 'right'),
    soundexFunction(library),
  ];
}

/** Returns the argument that the heap's word `index` points to; undefined = NULL. Converting it may grow the heap. */
function argumentAt(library: SqliteLibrary, index: number): Argument | undefined {
  const { exports } = library;
  const value = library.words[index];
  const type = exports.sqlite3_value_type(value);
  if (type === COLUMN_TYPE.null) return undefined;
  const isBlob = type === COLUMN_TYPE.blob;
  const start = isBlob ? exports.sqlite3_value_blob(value) : exports.sqlite3_value_text(value);
  return { start, length: exports.sqlite3_value_bytes(value), isBlob };
}

function answerText(library: SqliteLibrary, context: Pointer, { start, length }: Range): void {
  // An empty blob has the null pointer, which SQLite would take for NULL.
  library.exports.sqlite3_result_text(context, start || library.scratch, length, TRANSIENT);
}

function instrFunction(library: SqliteLibrary): SqlFunction {
  return library.sqlFunction('instr', 2, FUNCTION.pure, (context, first) => {
    const text = argumentAt(library, first);
    const wanted = argumentAt(library, first + 1);
    if (text === undefined || wanted === undefined) return;
    library.exports.sqlite3_result_int(context, instr(library.buffer, text, wanted));
  });
}

function replaceFunction(library: SqliteLibrary): SqlFunction {
  const shortResult = library.allocate(SHORT_RESULT_BYTES);
  return library.sqlFunction('replace', 3, FUNCTION.pure, (context, first) => {
    const text = argumentAt(library, first);
    const wanted = argumentAt(library, first + 1);
    const inserted = argumentAt(library, first + 2);
    if (text === undefined || wanted === undefined) return;
    // As in SQLite, an empty search string (or one starting with NUL) returns the input even if the replacement is NULL.
    if (wanted.length === 0 || library.buffer[wanted.start] === 0) {
      answerText(library, context, text);
    } else if (inserted !== undefined) {
      const replacement = { text, wanted, inserted };
      const mostBytes = text.length * Math.max(1, Math.ceil(inserted.length / wanted.length));
      if (mostBytes > SHORT_RESULT_BYTES) answerLongReplacement(library, context, replacement);
      else answerText(library, context, replaceInto(library.buffer, shortResult, replacement));
    }
  });
}

function answerLongReplacement(
  library: SqliteLibrary,
  context: Pointer,
  replacement: Replacement,
): void {
  const { exports } = library;
  const length = replacedLength(library.buffer, replacement);
  if (length > LIMITS.valueBytes) {
    exports.sqlite3_result_error_toobig(context);
    return;
  }
  const result = exports.sqlite3_malloc(Math.max(1, length));
  if (result === 0) {
    exports.sqlite3_result_error_nomem(context);
    return;
  }
  answerText(library, context, replaceInto(library.buffer, result, replacement));
  exports.sqlite3_free(result);
}

function trimFunction(library: SqliteLibrary, name: string, side: Side): SqlFunction {
  return library.sqlFunction(name, 2, FUNCTION.pure, (context, first) => {
    const text = argumentAt(library, first);
    const unwanted = argumentAt(library, first + 1);
    if (text === undefined || unwanted === undefined) return;
    answerText(library, context, trim(library.buffer, text, unwanted, side));
  });
}

export function soundexFunction(library: SqliteLibrary): SqlFunction {
  return library.sqlFunction('soundex', 1, FUNCTION.pure, (context, first) => {
    const text = argumentAt(library, first) ?? { start: 0, length: 0 };
    library.answer(context, 'text', Buffer.from(soundex(viewOf(library.buffer, text))));
  });
}

function instr(heap: Buffer, text: Argument, wanted: Argument): number {
  if (wanted.length === 0) return 1;
  const at = new ByteSearch(heap, text, wanted).find(0);
  if (at <= 0 || (text.isBlob && wanted.isBlob)) return 1 + at;
  // In text, instr() matches only at character boundaries. So a search string that starts with a UTF-8 continuation
  // byte can match only at the very start.
  if (isContinuation(heap[wanted.start])) return 0;
  return 1 + charactersBetween(heap, text.start, text.start + at);
}

/** Only counts the matches, since a list of their positions could far exceed the text. */
function replacedLength(heap: Buffer, { text, wanted, inserted }: Replacement): number {
  const search = new ByteSearch(heap, text, wanted);
  let count = 0;
  for (let at = search.find(0); at >= 0; at = search.find(at + wanted.length)) count++;
  return text.length + count * (inserted.length - wanted.length);
}

/** Writes the result to `target`, which must be large enough, and returns its range. Without a match, returns the text. */
function replaceInto(
  heap: Buffer,
  target: Pointer,
  { text, wanted, inserted }: Replacement,
): Range {
  const search = new ByteSearch(heap, text, wanted);
  let from = 0;
  let end = target;
  for (let at = search.find(0); at >= 0; at = search.find(from)) {
    end = append(heap, end, text.start + from, at - from);
    end = append(heap, end, inserted.start, inserted.length);
    from = at + wanted.length;
  }
  if (from === 0) return text;
  end = append(heap, end, text.start + from, text.length - from);
  return { start: target, length: end - target };
}

function trim(heap: Buffer, text: Range, unwanted: Range, side: Side): Range {
  const characters = charactersOf(viewOf(heap, unwanted));
  let { start } = text;
  let end = start + text.length;
  for (let length = 1; side !== 'right' && length > 0; start += length) {
    length = matchingLength(heap, start, end, characters, false);
  }
  for (let length = 1; side !== 'left' && length > 0; end -= length) {
    length = matchingLength(heap, start, end, characters, true);
  }
  return { start, length: end - start };
}

/**
 * Copies bytes to `end`, and returns the new end. Short pieces are copied in a loop, because there may be millions of
 * them and each call of `copyWithin` has an overhead.
 */
function append(heap: Buffer, end: Pointer, source: Pointer, length: number): Pointer {
  if (length > SHORT_PIECE_BYTES) heap.copyWithin(end, source, source + length);
  else for (let i = 0; i < length; i++) heap[end + i] = heap[source + i];
  return end + length;
}

function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

function charactersBetween(bytes: Uint8Array, start: number, end: number): number {
  let count = 0;
  for (let at = start + 1; at <= end; at++) if (!isContinuation(bytes[at])) count++;
  return count;
}

/**
 * Returns the characters that trim() should remove, up to the first NUL, as one set per UTF-8 length. Each character is
 * stored as the integer that its bytes form. Invalid UTF-8 is split into characters as SQLite does it.
 */
function charactersOf(bytes: Uint8Array): readonly ReadonlySet<number>[] {
  const sets = Array.from({ length: CHARACTER_BYTES_MAX + 1 }, () => new Set<number>());
  for (let at = 0; at < bytes.length && bytes[at] !== 0;) {
    const start = at++;
    if (bytes[start] >= 0xc0) while (at < bytes.length && isContinuation(bytes[at])) at++;
    sets[at - start]?.add(codeOf(bytes, start, at));
  }
  return sets;
}

function codeOf(bytes: Uint8Array, from: number, to: number): number {
  let code = 0;
  for (let at = from; at < to; at++) code = code * 256 + bytes[at];
  return code;
}

/** Returns the byte length of a range's first character (last if `atEnd`) if trim() should remove it; otherwise 0. */
function matchingLength(
  bytes: Uint8Array,
  start: number,
  end: number,
  characters: readonly ReadonlySet<number>[],
  atEnd: boolean,
): number {
  for (let length = 1; length <= CHARACTER_BYTES_MAX && length <= end - start; length++) {
    const from = atEnd ? end - length : start;
    if (characters[length]?.has(codeOf(bytes, from, from + length)) === true) return length;
  }
  return 0;
}

/**
 * Returns the same as SQLite's soundex() for a UTF-8 text: its first letter and the following sounds, such as `R163`,
 * or `?000` if it has no ASCII letter.
 */
function soundex(text: Uint8Array): string {
  let code = '';
  let before = '';
  for (let at = 0; at < text.length && text[at] !== 0 && code.length < SOUNDEX_LENGTH; at++) {
    // `| 32` turns an ASCII letter into lower case.
    const digit = DIGITS[(text[at] | 32) - LETTER_A];
    if (code === '') {
      if (digit !== undefined) code = String.fromCharCode(text[at] & ~32);
    } else if (digit !== undefined && digit !== '0' && digit !== before) code += digit;
    before = digit ?? '0';
  }
  return code === '' ? '?000' : code.padEnd(SOUNDEX_LENGTH, '0');
}

import { COLUMN_TYPE, LIMITS } from '../../../common/base/index.ts';
import { FUNCTION } from '../wasm/sqlite-exports.ts';
import type { SqlFunction, SqliteLibrary } from '../wasm/sqlite-library.ts';
import { byteSearch } from './byte-search.ts';

/** Maximum length of a UTF-8 character, in bytes. */
const CHARACTER_BYTES_MAX = 4;
const SHORT_PIECE_BYTES = 32;

/** Soundex digits for the letters A to Z; 0 for letters that have no digit, such as vowels. */
const DIGITS = '01230120022455012623010202';
const SOUNDEX_LENGTH = 4;
const LETTER_A = 97;

/** The bytes of an argument, as a view of the heap; undefined = NULL. */
type Argument = Buffer | undefined;
/** Result of an SQL function: an integer, UTF-8 text outside of the WASM heap, or undefined for NULL. */
type Result = number | Buffer | 'too long' | undefined;

/**
 * Replaces SQLite's instr, replace and trim, whose time grows with the product of two lengths. Two texts of a few
 * megabytes would block the thread for days, and a function cannot be interrupted. These versions take linear time and
 * give the same results. Also adds soundex, which this build of SQLite lacks.
 */
export function linearFunctions(library: SqliteLibrary): SqlFunction[] {
  const { exports } = library;
  const define = (
    name: string,
    arity: number,
    compute: (values: readonly Argument[], areBlobs: boolean) => Result,
  ): SqlFunction =>
    library.sqlFunction(name, arity, FUNCTION.pure, (context, first) => {
      let areBlobs = true;
      // Collect addresses first: converting an argument to text may grow the WASM heap and invalidate views of it.
      const ranges: ([start: number, end: number] | undefined)[] = [];
      for (let i = 0; i < arity; i++) {
        const value = library.words[first + i];
        const type = exports.sqlite3_value_type(value);
        const isBlob = type === COLUMN_TYPE.blob;
        const start = isBlob
          ? exports.sqlite3_value_blob(value)
          : exports.sqlite3_value_text(value);
        const end = start + exports.sqlite3_value_bytes(value);
        ranges.push(type === COLUMN_TYPE.null ? undefined : [start, end]);
        areBlobs &&= isBlob;
      }
      const values = ranges.map((range) => range && library.buffer.subarray(range[0], range[1]));
      const result = compute(values, areBlobs);
      if (result === 'too long') exports.sqlite3_result_error_toobig(context);
      else if (typeof result === 'number') exports.sqlite3_result_int(context, result);
      else if (result !== undefined) library.answer(context, 'text', result);
    });
  return [
    define(
      'instr',
      2,
      ([text, wanted], areBlobs) => text && wanted && instr(text, wanted, areBlobs),
    ),
    define('replace', 3, ([text, wanted, by]) => text && wanted && replace(text, wanted, by)),
    define('trim', 2, ([text, unwanted]) => text && unwanted && trim(text, unwanted, 'both')),
    define('ltrim', 2, ([text, unwanted]) => text && unwanted && trim(text, unwanted, 'left')),
    define('rtrim', 2, ([text, unwanted]) => text && unwanted && trim(text, unwanted, 'right')),
    define('soundex', 1, ([text]) => Buffer.from(soundex(text ?? new Uint8Array(0)))),
  ];
}

function instr(bytes: Buffer, wanted: Buffer, areBlobs: boolean): number {
  if (wanted.length === 0) return 1;
  // In text, instr() matches only at character boundaries. So a search string that starts with a UTF-8 continuation
  // byte can match only at the very start.
  if (!areBlobs && isContinuation(wanted[0])) {
    return bytes.subarray(0, wanted.length).equals(wanted) ? 1 : 0;
  }
  const at = byteSearch(bytes, wanted)(0);
  return 1 + (areBlobs || at < 0 ? at : charactersBefore(bytes, at));
}

function replace(bytes: Buffer, wanted: Buffer, inserted: Argument): Result {
  // As in SQLite, an empty search string (or one starting with NUL) returns the input even if the replacement is NULL.
  if (wanted.length === 0 || wanted[0] === 0) return Buffer.from(bytes);
  if (inserted === undefined) return undefined;
  const next = byteSearch(bytes, wanted);
  // Count the matches to size the result, then search again: a list of their positions could far exceed the text.
  let count = 0;
  for (let at = next(0); at >= 0; at = next(at + wanted.length)) count++;
  const length = bytes.length + count * (inserted.length - wanted.length);
  if (length > LIMITS.valueBytes) return 'too long';
  const result = Buffer.allocUnsafe(length);
  let from = 0;
  let to = 0;
  for (let at = next(0); at >= 0; at = next(from)) {
    to += copyTo(result, to, bytes, from, at);
    to += copyTo(result, to, inserted, 0, inserted.length);
    from = at + wanted.length;
  }
  copyTo(result, to, bytes, from, bytes.length);
  return result;
}

function trim(bytes: Buffer, unwanted: Buffer, side: 'left' | 'right' | 'both'): Buffer {
  const characters = charactersOf(unwanted);
  let start = 0;
  let end = bytes.length;
  for (let length = 1; side !== 'right' && length > 0; start += length) {
    length = matchingLength(bytes, start, end, characters, false);
  }
  for (let length = 1; side !== 'left' && length > 0; end -= length) {
    length = matchingLength(bytes, start, end, characters, true);
  }
  return Buffer.from(bytes.subarray(start, end));
}

/**
 * Copies a range and returns its length. Short ranges are copied in a loop, because there may be millions of them and
 * each call of `Buffer.copy` has an overhead.
 */
function copyTo(target: Buffer, at: number, source: Buffer, from: number, to: number): number {
  if (to - from > SHORT_PIECE_BYTES) return source.copy(target, at, from, to);
  for (let i = from; i < to; i++) target[at + i - from] = source[i];
  return to - from;
}

function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

function charactersBefore(bytes: Uint8Array, end: number): number {
  let count = 0;
  for (let at = 1; at <= end; at++) if (!isContinuation(bytes[at])) count++;
  return count;
}

/**
 * Returns the characters that trim() should remove, up to the first NUL, as one set per UTF-8 length. Each character is
 * stored as the integer that its bytes form. Invalid UTF-8 is split into characters as SQLite does it.
 */
function charactersOf(bytes: Uint8Array): readonly ReadonlySet<number>[] {
  const sets = Array.from({ length: CHARACTER_BYTES_MAX + 1 }, () => new Set<number>());
  for (let at = 0; at < bytes.length && bytes[at] !== 0; ) {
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

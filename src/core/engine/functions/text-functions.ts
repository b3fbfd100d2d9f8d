import { BoundedCache, COLUMN_TYPE, SQLITE } from '../../../common/base/index.ts';
import {
  CASEFOLD_FUNCTION,
  SEARCH_KEY_FUNCTION,
  SEARCH_WORDS_FUNCTION,
} from '../../../common/sql/index.ts';
import { CASEFOLD, SEARCH_KEY, SEARCH_WORDS, type TextKey } from '../../../common/unicode/index.ts';
import { SqlError } from '../nested-query.ts';
import { FUNCTION, type Pointer, TRANSIENT } from '../wasm/sqlite-exports.ts';
import { SCRATCH_BYTES, type SqlFunction, type SqliteLibrary } from '../wasm/sqlite-library.ts';
import { Matcher } from './regexp-matcher.ts';

/** The compiled patterns take at most about this many words of memory together. The largest possible one fits. */
const MATCHERS_WORDS_MAX = 2_500_000;
/** A statement's limits are checked after this much work, in the unit of `ReportWork`: some tens of microseconds. */
const CHECK_WORK = 8192;
/** The work for the key of one character. */
const KEY_WORK = 8;

/** The SQL functions for text keys, and REGEXP. */
export class TextFunctions {
  /**
   * Their names have a prefix, because a file from another program may have an index on its own `unaccent` or `casefold`.
   * A function with that name and slightly different results would corrupt the index.
   */
  readonly keys: readonly SqlFunction[];
  /** For the same reason, no stored schema may use it (`wasm/foreign-regexp.ts`). */
  readonly regexp: SqlFunction;
  readonly #library: SqliteLibrary;
  readonly #interrupts: (db: Pointer) => boolean;
  readonly #matchers = new BoundedCache<string, Matcher>(MATCHERS_WORDS_MAX);
  /** The work since the last check, over all calls. */
  #work = 0;

  /** `interrupts` stands in for SQLite's progress handler, which SQLite does not call while a function runs. */
  constructor(library: SqliteLibrary, interrupts: (db: Pointer) => boolean) {
    this.#library = library;
    this.#interrupts = interrupts;
    const keyFunction = (name: string, key: TextKey): SqlFunction =>
      this.#define(name, 1, FUNCTION.pure, (context, first) => this.#key(context, first, key));
    this.keys = [
      keyFunction(CASEFOLD_FUNCTION, CASEFOLD),
      keyFunction(SEARCH_KEY_FUNCTION, SEARCH_KEY),
      keyFunction(SEARCH_WORDS_FUNCTION, SEARCH_WORDS),
    ];
    this.regexp = this.#define('regexp', 2, FUNCTION.directOnly, this.#match.bind(this));
  }

  #define(...[name, arity, flags, answer]: Parameters<SqliteLibrary['sqlFunction']>): SqlFunction {
    const library = this.#library;
    return library.sqlFunction(name, arity, flags, (context, first) => {
      try {
        answer(context, first);
      } catch (error) {
        // Any exception must set an error. SQLite would otherwise go on with NULL, and might store that in an index.
        const isExpected = error instanceof SqlError;
        const bytes = library.buffer.write(isExpected ? error.message : name, library.scratch);
        library.exports.sqlite3_result_error(context, library.scratch, bytes);
        if (!isExpected) throw error;
        library.exports.sqlite3_result_error_code(context, error.code);
      }
    });
  }

  /** Throws if the statement must stop. The check may run other SQL, which may grow the heap and overwrite `scratch`. */
  #spend(context: Pointer, work: number): void {
    this.#work += work;
    if (this.#work < CHECK_WORK) return;
    this.#work = 0;
    if (this.#interrupts(this.#library.exports.sqlite3_user_data(context)))
      throw new SqlError('interrupted', SQLITE.INTERRUPT);
  }

  /** Returns a value that is not NULL as a string, in which U+FFFD replaces invalid UTF-8. */
  #textOf(value: Pointer): string {
    const library = this.#library;
    const start = library.exports.sqlite3_value_text(value);
    if (start === 0) throw new SqlError('out of memory', SQLITE.NOMEM);
    const end = start + library.exports.sqlite3_value_bytes(value);
    return library.buffer.toString('utf8', start, end);
  }

  /** Numbers, blobs and invalid UTF-8 are their own keys. SQLite's text for a float depends on its version (U1). */
  #key(context: Pointer, first: number, key: TextKey): void {
    const library = this.#library;
    const value = library.words[first];
    const type = library.exports.sqlite3_value_type(value);
    const text = type === COLUMN_TYPE.text ? this.#textOf(value) : undefined;
    if (text === undefined || (text.includes('\ufffd') && !this.#isEncodingOf(value, text))) {
      this.#answerUnchanged(context, value, type);
      return;
    }
    const parts: Buffer[] = [];
    const rest = key.of(text, (part) => {
      parts.push(Buffer.from(part));
      this.#spend(context, CHECK_WORK);
    });
    if (parts.length === 0) this.#spend(context, text.length * KEY_WORK);
    // UTF-8 has up to three bytes for each UTF-16 code unit.
    if (parts.length > 0 || rest.length * 3 > SCRATCH_BYTES) {
      library.answer(context, 'text', Buffer.concat([...parts, Buffer.from(rest)]));
      return;
    }
    const bytes = library.buffer.write(rest, library.scratch);
    library.exports.sqlite3_result_text(context, library.scratch, bytes, TRANSIENT);
  }

  #isEncodingOf(value: Pointer, text: string): boolean {
    const library = this.#library;
    const start = library.exports.sqlite3_value_text(value);
    const end = start + library.exports.sqlite3_value_bytes(value);
    return Buffer.from(text).equals(library.bytes.subarray(start, end));
  }

  /** This build of SQLite does not export sqlite3_result_value. */
  #answerUnchanged(context: Pointer, value: Pointer, type: number): void {
    const { exports, scratch } = this.#library;
    if (type === COLUMN_TYPE.integer) {
      exports.sqlite3_result_int64(context, exports.sqlite3_value_int64(value));
    } else if (type === COLUMN_TYPE.float) {
      exports.sqlite3_result_double(context, exports.sqlite3_value_double(value));
    } else if (type !== COLUMN_TYPE.null) {
      const bytes = exports.sqlite3_value_bytes(value);
      // An empty blob has the null pointer, which SQLite would take for NULL.
      const content = bytes === 0 ? scratch : exports.sqlite3_value_blob(value);
      if (content === 0) throw new SqlError('out of memory', SQLITE.NOMEM);
      const answer = type === COLUMN_TYPE.text ? 'sqlite3_result_text' : 'sqlite3_result_blob';
      exports[answer](context, content, bytes, TRANSIENT);
    }
  }

  #match(context: Pointer, first: number): void {
    const { exports, words } = this.#library;
    const pattern = words[first];
    const value = words[first + 1];
    const report = (work: number): void => this.#spend(context, work);
    if (exports.sqlite3_value_type(pattern) === COLUMN_TYPE.null) return;
    const source = this.#textOf(pattern);
    const known = this.#matchers.get(source);
    const wordsBefore = known?.words();
    const matcher = known ?? new Matcher(source, report);
    try {
      if (exports.sqlite3_value_type(value) === COLUMN_TYPE.null) return;
      exports.sqlite3_result_int(context, matcher.test(this.#textOf(value), report) ? 1 : 0);
    } finally {
      // A matcher grows with the texts that it sees.
      if (matcher.words() !== wordsBefore) this.#matchers.set(source, matcher, matcher.words());
    }
  }
}

import { COLUMN_TYPE, utf8 } from '../../../common/base/index.ts';
import { SqlError } from '../nested-query.ts';
import { FUNCTION, type Pointer } from '../wasm/sqlite-exports.ts';
import type { SqlFunction, SqliteLibrary } from '../wasm/sqlite-library.ts';
import { CHECK_FUNCTION, type VectorChecks } from './vector-checks.ts';

const DIMENSIONS_MAX = 65536;
const FLOAT32_TYPE = 1;
/** Names of SQLite's types by number, as in libSQL's messages. */
const TYPES = ['', 'INTEGER', 'FLOAT', 'TEXT', 'BLOB', 'NULL'];
const NUMBER = /^[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?$/i;
/** Significant digits of a number in vector_extract(), as in C's %g. */
const DIGITS = 6;

type FunctionBody = (context: Pointer, values: readonly Pointer[]) => void;
type Distance = (a: Float32Array, b: Float32Array) => number;

/**
 * libSQL's functions for vectors of 32-bit floats, with its error messages. A vector is a blob of little-endian
 * numbers. Each function also accepts a text such as `[1, 2.5, 3]`.
 */
export class Vectors {
  readonly functions: readonly SqlFunction[];
  readonly #library: SqliteLibrary;
  /** The last parsed text and its vector. Cached because a query compares every row with the same vector. */
  #text: Buffer | undefined;
  #vectorOfText: Float32Array = new Float32Array();

  constructor(
    library: SqliteLibrary,
    connections: ReadonlyMap<Pointer, { readonly vectorChecks: VectorChecks }>,
  ) {
    this.#library = library;
    const { exports } = library;
    const define = (
      name: string,
      arity: number,
      answer: FunctionBody,
      flags: number = FUNCTION.pure,
    ): SqlFunction =>
      library.sqlFunction(name, arity, flags, (context, values) => {
        try {
          answer(context, [library.words[values], library.words[values + 1]]);
        } catch (error) {
          if (!(error instanceof SqlError)) throw error;
          const message = library.allocateText(error.message);
          exports.sqlite3_result_error(context, message, -1);
          exports.sqlite3_result_error_code(context, error.code);
          exports.sqlite3_free(message);
        }
      });
    const vector: FunctionBody = (context, [value]) =>
      library.answer(context, 'blob', this.bytes(value));
    const distance =
      (between: Distance): FunctionBody =>
      (context, [first, second]) => {
        // Converting a value to a blob may grow the WASM heap, which invalidates views. So convert `second` up front.
        exports.sqlite3_value_blob(second);
        const [a, b] = [this.#read(first), this.#read(second)];
        if (a.length !== b.length) {
          const lengths = `${a.length} != ${b.length}`;
          throw new SqlError(`vector_distance: vectors must have the same length: ${lengths}`);
        }
        // An undefined distance (NaN) needs no special case, because SQLite turns NaN into NULL.
        exports.sqlite3_result_double(context, Math.fround(between(a, b)));
      };
    const check: FunctionBody = (_context, [value, dimensions]) =>
      this.#checkIndexed(value, exports.sqlite3_value_double(dimensions));
    this.functions = [
      define('vector', 1, vector),
      define('vector32', 1, vector),
      define('vector_extract', 1, (context, [value]) => {
        const numbers = Array.from(this.#read(value), formatted);
        library.answer(context, 'text', utf8(`[${numbers.join()}]`));
      }),
      define('vector_distance_cos', 2, distance(cosineDistance)),
      define('vector_distance_l2', 2, distance(euclideanDistance)),
      // Returns NULL, as searches never read the index. SQLite also calls it for rows that it deletes or verifies, and
      // does not say for which index. So it checks values only during CREATE INDEX; `VectorChecks` checks later writes.
      define('libsql_vector_idx', -1, (context, [value]) => {
        const connection = connections.get(exports.sqlite3_user_data(context));
        const dimensions = connection?.vectorChecks.newIndexDimensions;
        if (dimensions !== undefined) this.#checkIndexed(value, dimensions);
      }),
      define(CHECK_FUNCTION, 2, check, FUNCTION.directOnly),
    ];
  }

  /** Throws SqlError unless a value is NULL or a vector with this number of dimensions. */
  #checkIndexed(value: Pointer, dimensions: number): void {
    if (this.#library.exports.sqlite3_value_type(value) === COLUMN_TYPE.null) return;
    const { length } = this.#read(value);
    if (length === dimensions) return;
    throw new SqlError(
      `vector index(insert): dimensions are different: ${length} != ${dimensions}`,
    );
  }

  /** Returns a copy of the bytes of a vector. Throws SqlError. */
  bytes(value: Pointer): Uint8Array {
    const { buffer, byteOffset, byteLength } = this.#read(value);
    return new Uint8Array(buffer, byteOffset, byteLength).slice();
  }

  /** Returns the vector, perhaps as a view of the heap, which is invalid after the heap grows. */
  #read(value: Pointer): Float32Array {
    const { exports, memory } = this.#library;
    const type = exports.sqlite3_value_type(value);
    if (type !== COLUMN_TYPE.text && type !== COLUMN_TYPE.blob) {
      throw new SqlError(
        `vector: unexpected value type: got ${TYPES[type]}, expected TEXT or BLOB`,
      );
    }
    const start = exports.sqlite3_value_blob(value);
    const end = start + exports.sqlite3_value_bytes(value);
    const stored = this.#library.buffer.subarray(start, end);
    if (type === COLUMN_TYPE.text) return this.#parse(stored);
    const bytes = withoutTypeByte(stored);
    const size = bytes.length;
    if (size % 4 > 0)
      throw new SqlError(`vector: a blob of ${size} bytes is not a list of 32-bit floats`);
    checkLength(size / 4);
    if (start % 4 === 0) return new Float32Array(memory.buffer, start, size / 4);
    return new Float32Array(Uint8Array.from(bytes).buffer);
  }

  #parse(text: Buffer): Float32Array {
    if (this.#text === undefined || !text.equals(this.#text)) {
      this.#vectorOfText = parseVector(text.toString());
      this.#text = Buffer.from(text);
    }
    return this.#vectorOfText;
  }
}

/** In libSQL, a blob of odd length ends with a byte that gives the type of its numbers. Throws SqlError for others. */
function withoutTypeByte(blob: Buffer): Buffer {
  if (blob.length % 2 === 0) return blob;
  const type = blob[blob.length - 1];
  if (type === FLOAT32_TYPE) return blob.subarray(0, -1);
  const rule = 'only vectors of 32-bit floats are supported';
  throw new SqlError(`vector: unexpected binary type: ${type}; ${rule}`);
}

function checkLength(length: number): void {
  if (length > DIMENSIONS_MAX) throw new SqlError(`vector: max size exceeded ${DIMENSIONS_MAX}`);
}

/** Parses a vector's text. Tries JSON first, then libSQL's looser syntax with `+1`, `.5` and spaces anywhere. */
function parseVector(text: string): Float32Array {
  let numbers: unknown;
  try {
    numbers = JSON.parse(text);
  } catch {
    // The text is not JSON. The more tolerant parser below either accepts it or reports the error.
  }
  const isVector = Array.isArray(numbers) && numbers.every((each) => typeof each === 'number');
  const vector = isVector ? (numbers as number[]) : parseLoosely(text.replaceAll(/\s+/g, ''));
  checkLength(vector.length);
  return Float32Array.from(vector);
}

function parseLoosely(text: string): number[] {
  const end = text.indexOf(']');
  if (!text.startsWith('[')) throw new SqlError("vector: must start with '['");
  if (end < 0) throw new SqlError("vector: must end with ']'");
  const parts = text.slice(1, end).split(',');
  const wrong = parts.findIndex((part) => !NUMBER.test(part));
  if (wrong >= 0) {
    const part = parts[wrong].slice(0, 32);
    throw new SqlError(`vector: invalid float at position ${wrong}: '${part}'`);
  }
  if (end === text.length - 1) return parts.map(Number);
  throw new SqlError("vector: non-space symbols after closing ']' are forbidden");
}

function formatted(value: number): string {
  if (!Number.isFinite(value)) return `${value}`.replace('inity', '');
  const [digits, exponent] = value.toExponential(DIGITS - 1).split('e');
  const power = Number(exponent);
  if (power >= -4 && power < DIGITS) return `${Number(value.toPrecision(DIGITS))}`;
  return `${Number(digits)}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`;
}

function cosineDistance(a: Float32Array, b: Float32Array): number {
  let product = 0;
  let squaresOfA = 0;
  let squaresOfB = 0;
  for (let i = 0; i < a.length; i++) {
    const x = a[i];
    const y = b[i];
    product += x * y;
    squaresOfA += x * x;
    squaresOfB += y * y;
  }
  return 1 - product / Math.sqrt(squaresOfA * squaresOfB);
}

function euclideanDistance(a: Float32Array, b: Float32Array): number {
  let squares = 0;
  for (let i = 0; i < a.length; i++) squares += (a[i] - b[i]) ** 2;
  return Math.sqrt(squares);
}

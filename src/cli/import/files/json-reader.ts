import { LIMITS, messageOf, QuorateError } from '../../../common/base/index.ts';
import { compactJson } from '../values/literals.ts';
import { type Cell, EMPTY_STRING } from './rows.ts';

export interface JsonRow {
  /** The line on which the object begins. */
  readonly line: number;
  readonly keys: readonly string[];
  readonly cells: readonly Cell[];
}

const HALF_CHARACTER = /\p{Surrogate}/u;

/**
 * Finds the objects of JSON Lines, or of a JSON array, and cuts them into keys and values. `JSON.parse` checks and reads
 * those parts. It cannot take the whole, since an array may not fit into memory.
 */
export class JsonReader {
  #line = 1;
  #isInArray = false;
  /** The number of open brackets in the current object; 0 = between objects. */
  #depth = 0;
  #isInString = false;
  #isEscaped = false;
  #objectLine = 1;
  #objectLength = 0;
  /** The keys and values of the current object in turn, and the beginning of the next one. */
  #parts: string[] = [];
  #part = '';

  /** Returns the objects that this piece completes. Throws TEXT_UNREADABLE. */
  add(piece: string): JsonRow[] {
    const rows: JsonRow[] = [];
    let start = 0;
    for (let at = 0; at < piece.length; at++) {
      const char = piece[at];
      if (char === '\n') this.#line++;
      if (this.#isInString) this.#readInString(char);
      else if (this.#depth === 0) {
        this.#readBetweenObjects(char);
        start = at + 1;
      } else if (this.#endsPart(char)) {
        this.#addPart(piece.slice(start, at), char);
        start = at + 1;
        if (this.#depth === 0) rows.push(this.#endObject());
      }
    }
    this.#part += piece.slice(start);
    this.#objectLength += piece.length - start;
    if (this.#objectLength > LIMITS.valueBytes)
      throw this.#invalid('the object exceeds the maximum size, or a bracket is missing');
    return rows;
  }

  /** Throws TEXT_UNREADABLE if the file is incomplete. */
  end(): void {
    if (this.#depth > 0) throw this.#invalid('the object has no closing bracket');
    if (this.#isInArray) throw this.#invalid('the file ends within an array', this.#line);
  }

  #readInString(char: string): void {
    if (char === '\n') throw this.#invalid('a string has no closing quote');
    this.#isInString = this.#isEscaped || char !== '"';
    this.#isEscaped = !this.#isEscaped && char === '\\';
  }

  #readBetweenObjects(char: string): void {
    if (char === '{') {
      this.#depth = 1;
      this.#objectLine = this.#line;
    } else if (char === (this.#isInArray ? ']' : '[')) this.#isInArray = !this.#isInArray;
    else if (!' \t\r\n,'.includes(char))
      throw this.#invalid('each row must be an object, such as {"id": 1}', this.#line);
  }

  /** Reads a character outside of strings. Returns whether it ends a key or value of the row itself. */
  #endsPart(char: string): boolean {
    if (char === '"') this.#isInString = true;
    else if (char === '{' || char === '[') this.#depth++;
    else if (char === '}' || char === ']') return --this.#depth === 0;
    return this.#depth === 1 && (char === ':' || char === ',');
  }

  #addPart(text: string, end: string): void {
    const part = (this.#part + text).trim();
    this.#part = '';
    this.#objectLength += text.length;
    if (end === '}' && part === '' && this.#parts.length === 0) return;
    const isKey = this.#parts.length % 2 === 0;
    const isValid = isKey ? end === ':' && part.startsWith('"') : end === ',' || end === '}';
    if (!isValid) throw this.#invalid(`the object has an unexpected ${end}`);
    this.#parts.push(part);
  }

  #endObject(): JsonRow {
    const keys: string[] = [];
    const cells: Cell[] = [];
    for (let i = 0; i < this.#parts.length; i += 2) {
      keys.push(String(this.#parse(this.#parts[i])));
      cells.push(this.#cellOf(this.#parts[i + 1]));
    }
    this.#parts = [];
    this.#objectLength = 0;
    return { line: this.#objectLine, keys, cells };
  }

  #cellOf(json: string): Cell {
    // Python writes these, and SQLite's JSON functions read them in the same way.
    if (json === 'NaN') return null;
    if (json === 'Infinity' || json === '-Infinity') return { json };
    const value = this.#parse(json);
    if (value === null) return null;
    if (typeof value === 'object') return { json: compactJson(json) };
    if (typeof value !== 'string') return { json };
    if (HALF_CHARACTER.test(value))
      throw this.#invalid('a string has half of a surrogate pair, which UTF-8 cannot hold');
    return value === '' ? EMPTY_STRING : value;
  }

  #parse(json: string): unknown {
    try {
      return JSON.parse(json);
    } catch (error) {
      throw this.#invalid(messageOf(error));
    }
  }

  #invalid(why: string, line = this.#objectLine): QuorateError {
    return new QuorateError('TEXT_UNREADABLE', `line ${line} cannot be read as JSON: ${why}`);
  }
}

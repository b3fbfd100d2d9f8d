import { CLOSING, closingEnd } from './closing.ts';
import { piecesOf, skipBlank } from './tokenizer.ts';

/** A statement, and the line and column at which it begins, both from 1. */
export interface FoundStatement {
  readonly sql: string;
  readonly line: number;
  readonly column: number;
}

/** Matches a semicolon, or the start of a quote or comment, inside which a semicolon does not end the statement. */
const MARK = /['"`[;]|--|\/\*/g;

/**
 * Splits SQL that arrives line by line, or all at once, into statements without rescanning earlier lines. As with
 * sqlite3_complete, a semicolon ends a statement, except for CREATE TRIGGER, which ends with `; END ;`.
 */
export class StatementReader {
  /** Text of the current statement so far, split at line breaks and semicolons. */
  #pieces: string[] = [];
  /** Text of the current statement since its last semicolon, used to detect the END of a CREATE TRIGGER. */
  #sinceSemicolon: string[] = [];
  #isTrigger = false;
  /** Whether the current statement has only blanks and comments so far. */
  #isBlank = true;
  #firstLine = 0;
  #firstColumn = 0;
  /** Closing delimiter of the quoted text or comment that the last line left open. */
  #closing: string | undefined;

  /** Whether no statement is unfinished, so that the next line may be a shell command instead of SQL. */
  get isBetween(): boolean {
    return this.#pieces.length === 0;
  }

  /** Adds the next line, without its line break. Returns the statements that end on it. */
  add(line: string, lineNumber: number): FoundStatement[] {
    const found: FoundStatement[] = [];
    let start = 0;
    let at = 0;
    for (;;) {
      if (this.#closing !== undefined) {
        at = closingEnd(line, at, this.#closing);
        if (at < 0) break;
        this.#closing = undefined;
      }
      MARK.lastIndex = at;
      const mark = MARK.exec(line);
      if (mark === null) break;
      at = mark.index + mark[0].length;
      if (mark[0] !== ';') {
        this.#closing = CLOSING.get(mark[0]);
        continue;
      }
      this.#take(line.slice(start, at), lineNumber, start + 1);
      start = at;
      const statement = this.#ended();
      if (statement !== undefined) found.push(statement);
    }
    this.#take(`${line.slice(start)}\n`, lineNumber, start + 1);
    if (this.#closing === '\n') this.#closing = undefined;
    if (this.#isBlank && this.#closing === undefined) {
      const text = this.#pieces.join('');
      this.#isBlank = skipBlank(text, 0) === text.length;
      if (this.#isBlank) this.clear();
    }
    return found;
  }

  /** Drops the current statement. */
  clear(): void {
    this.#pieces = [];
    this.#sinceSemicolon = [];
    this.#isTrigger = false;
    this.#isBlank = true;
    this.#closing = undefined;
  }

  #take(piece: string, lineNumber: number, column: number): void {
    if (this.#pieces.length === 0) {
      this.#firstLine = lineNumber;
      this.#firstColumn = column;
    }
    this.#pieces.push(piece);
    this.#sinceSemicolon.push(piece);
  }

  /** Called at a semicolon. Returns the finished statement, or undefined inside a CREATE TRIGGER before its END. */
  #ended(): FoundStatement | undefined {
    const part = this.#sinceSemicolon.join('');
    const isFirst = this.#sinceSemicolon.length === this.#pieces.length;
    this.#sinceSemicolon = [];
    if (isFirst) this.#isTrigger = beginsTrigger(part);
    if (this.#isTrigger && (isFirst || !isEnd(part))) return undefined;
    return this.end();
  }

  /** Ends the current statement without a semicolon, as at the end of input. Returns undefined if it is blank. */
  end(): FoundStatement | undefined {
    const text = this.#pieces.join('');
    this.clear();
    const start = skipBlank(text, 0);
    if (start === text.length || text[start] === ';') return undefined;
    const skipped = text.slice(0, start).split('\n');
    const line = this.#firstLine + skipped.length - 1;
    const column = (skipped.length === 1 ? this.#firstColumn : 1) + (skipped.at(-1)?.length ?? 0);
    return { sql: text.slice(start).trimEnd(), line, column };
  }
}

function words(text: string, most: number): string[] {
  const found: string[] = [];
  for (const piece of piecesOf(text)) {
    found.push(piece.text.toUpperCase());
    if (found.length === most) break;
  }
  return found;
}

function beginsTrigger(text: string): boolean {
  if (!/trigger/i.test(text)) return false;
  let [first, ...rest] = words(text, 8);
  if (first === 'EXPLAIN') {
    const create = rest.indexOf('CREATE');
    if (create < 0) return false;
    [first, ...rest] = rest.slice(create);
  }
  const [second] = rest.filter((word) => word !== 'TEMP' && word !== 'TEMPORARY');
  return first === 'CREATE' && second === 'TRIGGER';
}

function isEnd(text: string): boolean {
  const [first, second] = words(text, 2);
  return first === 'END' && second === ';';
}

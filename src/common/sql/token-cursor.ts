import { unquoted } from './canonical-schema.ts';
import { foldCase } from './names.ts';
import { IN_WORD, isBlank, statementStart, type Token, tokenAt } from './tokenizer.ts';

const WORD_CHARACTER = new RegExp(IN_WORD);

/**
 * Builds the argument of `TokenCursor.skipTo` from a pattern of the wanted tokens. The search also stops at a
 * semicolon, and at the start of every token that could contain the pattern or hide a word boundary.
 */
export function stopsAt(pattern: string): RegExp {
  return new RegExp(`['"\`[;?$@#:\\ufeff]|--|/\\*|${pattern}`, 'gi');
}

/** Moves over the tokens of the first statement in a text, without white space and comments. */
export class TokenCursor {
  readonly #sql: string;
  /** The current token; undefined at the end of the text. */
  #token: Token | undefined;
  /** The current keyword or bare name in lower case, or the current operator; '' for any other token. */
  word = '';

  constructor(sql: string) {
    this.#sql = sql;
    this.#moveTo(statementStart(sql));
  }

  /** Whether the cursor is at the statement's semicolon or at the end of the text. It moves no further. */
  isAtEnd(): boolean {
    return this.#token === undefined || this.#token.kind === 'semicolon';
  }

  /** Whether only blanks and semicolons remain in the whole text. */
  isAtEndOfText(): boolean {
    const start = this.#token?.start ?? this.#sql.length;
    return statementStart(this.#sql, start) === this.#sql.length;
  }

  /** Returns the current name, string or number without quotes; undefined for any other token. */
  value(): string | undefined {
    if (this.#token === undefined) return undefined;
    const { kind, start, end } = this.#token;
    if (kind === 'word' || kind === 'number') return this.#sql.slice(start, end);
    return kind === 'quoted' || kind === 'text' ? unquoted(this.#sql.slice(start, end)) : undefined;
  }

  /** Whether the current token is a bare or quoted name. */
  isAtName(): boolean {
    return this.#token?.kind === 'word' || this.#token?.kind === 'quoted';
  }

  next(): void {
    if (this.#token !== undefined && !this.isAtEnd()) this.#moveTo(this.#token.end);
  }

  /** Moves past the current token if it is this keyword or operator, and returns whether it was. */
  take(word: string): boolean {
    if (this.word !== word) return false;
    this.next();
    return true;
  }

  /** Moves past a name and returns it in lower case. SQLite also accepts a string where it expects a name. */
  takeName(): string | undefined {
    if (!this.isAtName() && this.#token?.kind !== 'text') return undefined;
    const name = foldCase(this.value() ?? '');
    this.next();
    return name;
  }

  /** Moves to the next token that `stops` (from `stopsAt`) finds. This is far faster than reading every token. */
  skipTo(stops: RegExp): void {
    if (this.#token === undefined || this.isAtEnd()) return;
    const sql = this.#sql;
    const from = this.#token.end;
    stops.lastIndex = from;
    for (let found = stops.exec(sql); found !== null; found = stops.exec(sql)) {
      const at = found.index;
      if (at > from && WORD_CHARACTER.test(sql[at]) && WORD_CHARACTER.test(sql[at - 1])) continue;
      this.#moveTo(at);
      return;
    }
    this.#moveTo(sql.length);
  }

  #moveTo(from: number): void {
    const sql = this.#sql;
    for (let at = from; at < sql.length;) {
      const token = tokenAt(sql, at);
      at = token.end;
      if (isBlank(token)) continue;
      const isPlain = token.kind === 'word' || token.kind === 'operator';
      this.#token = token;
      this.word = isPlain ? foldCase(sql.slice(token.start, token.end)) : '';
      return;
    }
    this.#token = undefined;
    this.word = '';
  }
}

import { isBytes } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import type { StatementText } from '../links/link.ts';

const STATEMENTS_MAX = 1_000;
/** Maximum total length of the text and blob parameters in one request, in characters and bytes. */
const LENGTH_MAX = 256 * 1024;
const GROWTH = 8;
/** A request that takes this much longer than the batch's fastest one is slow: the next holds only one statement. */
const LONG_MS = 50;

/**
 * Splits a batch within a transaction into requests, which grow in size. Combining statements must not make them exceed
 * a request's size and time limits. So a request combines only statements that change rows, return no rows, and are
 * expected to be fast because the same SQL has already run in this batch.
 */
export class BatchParts {
  readonly #statements: readonly StatementText[];
  /** SQL texts that have already run alone in this batch, and may now be combined with others. */
  readonly #known = new Set<string>();
  #size = 1;
  #fastestMs = Number.POSITIVE_INFINITY;

  constructor(statements: readonly StatementText[]) {
    this.#statements = statements;
  }

  /** Returns the statements of the next request, from position `first` on. */
  next(first: number): readonly StatementText[] {
    let length = 0;
    let end = first;
    for (; end < this.#statements.length && end - first < this.#size; end++) {
      const statement = this.#statements[end];
      length += lengthOf(statement);
      if (length > LENGTH_MAX || !this.#known.has(statement.sql)) break;
    }
    return this.#statements.slice(first, Math.max(end, first + 1));
  }

  /** Records that a request has succeeded after `ms`, which decides the size of the next request. */
  took(part: readonly StatementText[], ms: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, ms);
    const isShort = ms < this.#fastestMs + LONG_MS;
    this.#size = isShort ? Math.min(this.#size * GROWTH, STATEMENTS_MAX) : 1;
    const [{ sql }] = part;
    const statement = classify(sql);
    if (part.length === 1 && statement.isDml && !statement.hasReturning()) this.#known.add(sql);
  }
}

function lengthOf({ parameters }: StatementText): number {
  let length = 0;
  for (const each of parameters.values) {
    const value = Array.isArray(each) ? each[1] : each;
    if (typeof value === 'string' || isBytes(value)) length += value.length;
  }
  return length;
}

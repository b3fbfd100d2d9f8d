import type { Value } from '../../common/base/index.ts';
import { foldCase, piecesOf, unquoted } from '../../common/sql/index.ts';
import { NestedQuery, type RawConnection, SqlError } from './nested-query.ts';

/** Finds every partial index, and perhaps a few others. */
const DEFINITIONS =
  "select sql from main.sqlite_schema where type = 'index' and lower(sql) glob '*where*'";

/**
 * The values that the conditions of a schema's partial indexes may contain. It errs only by including too many, which
 * costs a compilation and changes no result (E14).
 *
 * SQLite compiles a statement again when a parameter on which its plan depends gets another value. Version 3.54.1 can
 * forget to do so if the plan uses a partial index because the parameter equals a constant in that index's condition.
 * `kept-parameters.test.ts` fails once SQLite has fixed this, and then this class can go.
 */
export class IndexConstants {
  readonly #texts = new Set<string>();
  readonly #magnitudes = new Set<number>();
  /** True if a condition has a constant whose value only SQLite can tell. */
  #includesAll = false;

  /** Reads the schema. Throws QuorateError. */
  constructor(connection: RawConnection & { errorOf(code: number): unknown }) {
    try {
      for (const definition of NestedQuery.texts(connection, DEFINITIONS))
        this.#collect(definition);
    } catch (error) {
      throw error instanceof SqlError ? connection.errorOf(error.code) : error;
    }
  }

  #collect(definition: string): void {
    for (const { kind, start, end } of piecesOf(definition)) {
      const token = definition.slice(start, end);
      const word = foldCase(token);
      if (kind === 'blob' || word === 'cast') this.#includesAll = true;
      else if (kind === 'number') this.#addNumber(Number(token.replaceAll('_', '')));
      else if (word === 'true' || word === 'false') this.#addNumber(word === 'true' ? 1 : 0);
      // A name in double quotes is a string if no column has that name.
      else if (kind === 'text' || kind === 'quoted') this.#texts.add(unquoted(token));
    }
  }

  #addNumber(value: number): void {
    const magnitude = magnitudeOf(value);
    this.#magnitudes.add(magnitude);
    this.#includesAll ||= !Number.isSafeInteger(magnitude);
  }

  get isEmpty(): boolean {
    return !this.#includesAll && this.#texts.size + this.#magnitudes.size === 0;
  }

  mayInclude(value: Value): boolean {
    if (this.#includesAll) return true;
    if (typeof value === 'string') return this.#texts.has(value);
    return typeof value !== 'object' && this.#magnitudes.has(magnitudeOf(Number(value)));
  }
}

/** Ignores the sign, which is a token of its own, and the fraction, whose last digit SQLite may round differently. */
function magnitudeOf(value: number): number {
  return Math.round(Math.abs(value));
}

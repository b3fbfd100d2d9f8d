import type { RowsHandler, StatementResult } from '../../client/index.ts';
import {
  LIMITS,
  NO_ROWID,
  type Outcome,
  QuorateError,
  type Value,
} from '../../common/base/index.ts';
import type { MemoryReservation } from '../../common/rights/index.ts';
import { valueJson } from './value.ts';

/** Maximum length of an answer, in characters. More rows need a cursor, or several statements. */
const ANSWER_CHARACTERS = LIMITS.clientMessageBytes;

/** Turns the rows of a statement into the JSON of its result while they arrive. */
export class ResultText {
  readonly #wantsRows: boolean;
  readonly #share: MemoryReservation;
  /** Created on demand, since a batch has thousands of statements and uses no signal. */
  #abort: AbortController | undefined;
  #rows = '';
  #attempts = 0;
  #tooLarge: string | undefined;

  constructor(wantsRows: boolean, share: MemoryReservation) {
    this.#wantsRows = wantsRows;
    this.#share = share;
  }

  /** A signal that aborts the statement when its result gets too large. A write takes effect regardless. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    return this.#abort.signal;
  }

  /** Returns a callback that collects the rows. Called again if the statement is retried, discarding earlier rows. */
  handler(): RowsHandler {
    const attempt = ++this.#attempts;
    this.#rows = '';
    return (_statement, _columns, rows, taken) => {
      // If the statement was retried, ignore rows that still arrive from an earlier attempt.
      if (attempt === this.#attempts && this.#wantsRows) this.#add(rows);
      taken();
    };
  }

  #add(rows: readonly Value[][]): void {
    if (this.#tooLarge !== undefined) return;
    // `join` makes one flat string. Appending would keep several objects for each value until the answer is sent.
    const text = rows.map(rowJson).join();
    if (!this.#share.take(text.length)) {
      this.#tooLarge = 'too many large HTTP responses are in progress';
    } else if (this.#rows.length + text.length > ANSWER_CHARACTERS) {
      this.#tooLarge = `the result is larger than ${ANSWER_CHARACTERS} characters of JSON`;
    } else {
      this.#rows += this.#rows === '' || text === '' ? text : `,${text}`;
      return;
    }
    this.#rows = '';
    this.#abort?.abort();
  }

  /** Throws RESULT_TOO_LARGE if the rows exceeded a size limit. `outcome` tells the client if its write committed. */
  check(outcome: Outcome | undefined): void {
    if (this.#tooLarge === undefined) return;
    const message = `${this.#tooLarge}: fetch fewer rows at a time, or use a cursor`;
    throw new QuorateError('RESULT_TOO_LARGE', message, { outcome });
  }

  json(result: StatementResult): string {
    return `{"cols":${columnsJson(result.columns, result.columnTypes)},"rows":[${this.#rows}],${countersJson(result)}}`;
  }
}

export function rowJson(row: readonly Value[]): string {
  let text = '[';
  for (let i = 0; i < row.length; i++)
    text += i === 0 ? valueJson(row[i]) : `,${valueJson(row[i])}`;
  return `${text}]`;
}

/** Returns the JSON that describes a result's columns. `types` are their declared types, '' for expressions. */
export function columnsJson(names: readonly string[], types: readonly string[]): string {
  if (names.length === 0) return '[]';
  return JSON.stringify(names.map((name, i) => ({ name, decltype: types[i] || null })));
}

export function countersJson({ rowsAffected, lastInsertRowid }: StatementResult): string {
  const rowid = lastInsertRowid === NO_ROWID ? 'null' : `"${lastInsertRowid}"`;
  return `"affected_row_count":${rowsAffected},"last_insert_rowid":${rowid}`;
}

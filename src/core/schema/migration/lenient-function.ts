import { allowsQuotedStrings, changeOf, wordsOf } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { refuseCopyOfMissingColumn } from './checks/missing-columns.ts';

/** Applies the rules of `lenientUntil` to a function. Unlike those of a file, its statements are not known beforehand. */
export class LenientFunction {
  /** The tables that the function has deleted from or dropped, in lower case. They may lose rows. */
  readonly reduced = new Set<string>();
  readonly #sql: InternalSql;
  readonly #hasQuotedStrings: boolean;
  #unchecked: string | undefined;

  constructor(sql: InternalSql, hasQuotedStrings: boolean) {
    this.#sql = sql;
    this.#hasQuotedStrings = hasQuotedStrings;
  }

  /** Call this before each statement. Throws like `checkLastStatement`. */
  prepareFor(statement: string): void {
    this.checkLastStatement();
    const change = changeOf(wordsOf(statement));
    if (change.kind === 'delete' || change.kind === 'drop-table') this.reduced.add(change.table);
    // A driver that asks for strings in double quotes itself gets them unchecked, as in any other migration.
    const isChecked = this.#hasQuotedStrings && !allowsQuotedStrings(statement);
    if (change.kind === 'insert' && isChecked) this.#unchecked = statement;
  }

  /**
   * Throws MIGRATION_FAILED if the last statement has copied the name of a missing column. Every later call then throws
   * too, so a function that catches the error cannot commit the copy.
   */
  checkLastStatement(): void {
    if (this.#unchecked !== undefined) refuseCopyOfMissingColumn(this.#sql, this.#unchecked);
    this.#unchecked = undefined;
  }
}

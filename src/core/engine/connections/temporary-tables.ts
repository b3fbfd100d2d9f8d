import { codeOf, messageOf, PAGE_SIZE_BYTES, SQLITE } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import type { Execution } from '../execution.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';
import { type Quota, temporaryQuotaText } from '../vfs/size-limits.ts';
import { sqliteError } from '../wasm/sqlite-library.ts';

/** Pages of each connection that do not count, so that a full database can still use a small table to choose rows. */
const UNCOUNTED_PAGES = 16;

/**
 * Counts one connection's temporary tables and attached databases against the quota of its database (E12). SQLite
 * measures and limits them, since their pages reach a file only once they overflow its cache.
 */
export class TemporaryTables {
  readonly #execution: Execution;
  readonly #quota: Quota;
  #counted = 0;

  constructor(execution: Execution, quota: Quota) {
    this.#execution = execution;
    this.#quota = quota;
  }

  /** Call this before a statement that writes. Throws QuorateError. */
  limit(): void {
    const { file } = this.#execution;
    try {
      const sizes = this.#sizes();
      const allowed = Math.max(0, this.#quota.pagesOf(file.source) + this.#counted - file.pages);
      const growth = Math.max(0, allowed + UNCOUNTED_PAGES - sum(sizes));
      for (const [schema, pages] of sizes) {
        const pagesMax = Math.floor((pages + growth) / this.#pageScale(schema));
        // SQLite ignores a maximum of 0.
        this.#pragma(schema, `max_page_count = ${Math.max(1, pagesMax)}`);
      }
    } catch (error) {
      throw error instanceof SqlError ? sqliteError(error.code, error.message) : error;
    }
  }

  /** Call this after a statement. If SQLite cannot tell the size now, the last one stays in force. */
  measure(): void {
    try {
      this.#count(Math.max(0, sum(this.#sizes()) - UNCOUNTED_PAGES));
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
    }
  }

  close(): void {
    this.#count(0);
  }

  /** Replaces the bare error with which SQLite reports that `max_page_count` is reached. */
  explain(error: unknown): unknown {
    const isBare =
      codeOf(error) === 'SQLITE_FULL' && messageOf(error) === 'database or disk is full';
    if (!isBare || this.#schemas().length === 0) return error;
    return sqliteError(SQLITE.FULL, temporaryQuotaText(this.#quota.pages));
  }

  #count(pages: number): void {
    this.#quota.addTemporary(this.#execution.file.source, pages - this.#counted);
    this.#counted = pages;
  }

  /** Free pages do not count, because nothing can shrink the temporary database of an open connection. */
  #sizes(): ReadonlyMap<string, number> {
    const used = (schema: string): number =>
      this.#pragma(schema, 'page_count') - this.#pragma(schema, 'freelist_count');
    return new Map(
      this.#schemas().map((schema) => [schema, used(schema) * this.#pageScale(schema)]),
    );
  }

  /** An attached database has larger pages than those in which the quota is counted. */
  #pageScale(schema: string): number {
    return this.#pragma(schema, 'page_size') / PAGE_SIZE_BYTES;
  }

  /** Returns the open databases of the connection other than `main`. */
  #schemas(): readonly string[] {
    const { library, db } = this.#execution;
    const schemas: string[] = [];
    for (let number = 1; ; number++) {
      const name = library.exports.sqlite3_db_name(db, number);
      if (name === 0) return schemas;
      if (library.exports.sqlite3_db_readonly(db, name) >= 0) schemas.push(library.text(name));
    }
  }

  #pragma(schema: string, pragma: string): number {
    const sql = `PRAGMA ${quoteIdentifier(schema)}.${pragma}`;
    return Number(this.#execution.file.unchecked(() => NestedQuery.texts(this.#execution, sql))[0]);
  }
}

function sum(sizes: ReadonlyMap<string, number>): number {
  return [...sizes.values()].reduce((total, pages) => total + pages, 0);
}

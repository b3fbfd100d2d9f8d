import { QuorateError } from '../../../../common/base/index.ts';
import { mayLose } from '../../../../common/migration-rules/index.ts';
import {
  fts5Option,
  isFts5,
  plainIdentifier,
  quoteIdentifier,
} from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { Catalog, SchemaObject } from '../catalog.ts';
import type { RunningMigration } from '../context.ts';
import type { MigrationCheck } from './check.ts';
import { vacatedTable } from './moved-rowids.ts';
import { canRebuild } from './rowid-indexes.ts';

export function emptiedIndexes({
  sql,
  before,
  options,
}: RunningMigration): MigrationCheck | undefined {
  return options.lenient ? undefined : new EmptiedIndexes(sql, before, options.mayLoseRows);
}

/**
 * Notices if a migration drops a filled full-text index, and leaves an empty one under its name. Counting rows misses that,
 * because an index with external content counts the rows of its content table.
 */
class EmptiedIndexes implements MigrationCheck {
  readonly #sql: InternalSql;
  readonly #before: Catalog;
  readonly #mayLoseRows: readonly string[];
  /** The indexes that had entries when they were dropped or renamed. */
  readonly #filled = new Set<string>();

  constructor(sql: InternalSql, before: Catalog, mayLoseRows: readonly string[]) {
    this.#sql = sql;
    this.#before = before;
    this.#mayLoseRows = mayLoseRows;
  }

  prepareFor(statement: string): void {
    const index = this.#before.userTables.get(vacatedTable(statement) ?? '');
    if (index === undefined || !isFts5(index.definition)) return;
    if (mayLose(this.#mayLoseRows, index.name)) return;
    // The query fails if an earlier statement has dropped the index.
    if (orSqlError(() => hasEntries(this.#sql, index)) === true) this.#filled.add(index.name);
  }

  /** Throws ROWCOUNT_TRIPWIRE. */
  check(after: Catalog): void {
    const sql = this.#sql;
    for (const name of this.#filled) {
      const index = after.userTables.get(name);
      if (index === undefined || !isFts5(index.definition) || hasEntries(sql, index)) continue;
      const content = fts5Option(index.definition, 'content');
      const anyRow = `select 1 from main.${quoteIdentifier(content ?? '')} limit 1`;
      if (content && orSqlError(() => sql.has(anyRow)) === false) continue;
      throw new QuorateError('ROWCOUNT_TRIPWIRE', refusalOf(sql, index));
    }
  }
}

/** Asks the shadow tables: https://www.sqlite.org/fts5.html#fts5_data_structures */
function hasEntries(sql: InternalSql, { written, definition }: SchemaObject): boolean {
  const hasRows = (suffix: string): boolean =>
    sql.has(`select 1 from main.${quoteIdentifier(`${written}_${suffix}`)} limit 1`);
  if (fts5Option(definition, 'columnsize') !== '0') return hasRows('docsize');
  // FTS5 keeps new words in memory until a savepoint or the commit.
  sql.connection.execute('savepoint flushed; release flushed');
  return hasRows('idx');
}

function refusalOf(sql: InternalSql, index: SchemaObject): string {
  const name = plainIdentifier(index.written);
  const insert = 'an INSERT … SELECT of the rows that belong in the index';
  const fill = canRebuild(sql, index)
    ? `INSERT INTO ${name}(${name}) VALUES('rebuild'), which makes all rows searchable, or ${insert}`
    : insert;
  return `the migration creates the full-text index ${index.written} again and leaves it empty, so searches would find nothing. At its end, add ${fill}. If a later migration fills the index, list it in mayLoseRows`;
}

import { quoteIdentifier } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { isRejection } from '../query.ts';
import { type NamedChange, refusal } from './refusal.ts';

export function alterColumn(table: string, column: string, action: string): string {
  return `alter table ${quoteIdentifier(table)} alter column ${quoteIdentifier(column)} ${action}`;
}

export function execute(sql: InternalSql, statements: readonly string[]): void {
  for (const statement of statements) sql.rows(statement);
}

/** Runs SQL that contains the user's expressions without privileges, and names the change in SQLite's errors. */
export function asStep<T>(sql: InternalSql, change: NamedChange, run: () => T): T {
  try {
    return sql.asUser(run);
  } catch (error) {
    throw isRejection(error) ? refusal(change, error.message) : error;
  }
}

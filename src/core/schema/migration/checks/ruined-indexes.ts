import { QuorateError } from '../../../../common/base/index.ts';
import {
  allowsQuotedStrings,
  indexDefinition,
  missingKeyColumn,
  sameName,
  statementStart,
} from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { LENIENT_REMEDY } from '../query.ts';
import { compiles } from './missing-columns.ts';

/** The name that TypeORM gives each key of an index that is an expression. */
const TYPEORM_EXPRESSION = 'null';

/**
 * Call this before a statement. Throws MIGRATION_FAILED if it creates an index on a column that its table lacks, as tools
 * do with an index on an expression when they rebuild the table. While foreign keys are off, SQLite would index a string.
 */
export function refuseRuinedIndex(sql: InternalSql, statement: string): void {
  const index = allowsQuotedStrings(statement) ? undefined : indexDefinition(statement);
  if (index === undefined) return;
  const columns = sql.texts`select name from pragma_table_xinfo(${index.table})`.flat();
  const exists = sql.has`select 1 from sqlite_schema where name = ${index.name} collate nocase`;
  if (columns.length === 0 || exists) return;
  const missing = missingKeyColumn(index, columns);
  if (missing !== undefined) {
    const remedy =
      missing === TYPEORM_EXPRESSION
        ? 'TypeORM writes that in place of an expression when it rebuilds a table. In a generated file, write the expression again. ' +
          'Around a call such as addColumn, drop the index first, and create it again afterwards'
        : 'Correct the name';
    const why = `no such column: "${missing}" in ${index.table}, so the index ${index.name} would have the same key in every row. ${remedy}. ${LENIENT_REMEDY}`;
    throw new QuorateError('MIGRATION_FAILED', why);
  }
  // drizzle-kit splits an expression at its commas, and quotes each piece as if it were a column.
  const misquoted = index.keys.flatMap(([first]) =>
    statement[first?.start] === '`' && !columns.some((each) => sameName(each, first.written))
      ? first
      : [],
  );
  if (misquoted.length === 0) return;
  const corrected = misquoted.reduceRight(
    (text, { start, end, written }) => text.slice(0, start) + written + text.slice(end),
    statement,
  );
  if (compiles(sql, statement) || !compiles(sql, corrected, 'names')) return;
  const line = corrected.slice(statementStart(corrected)).trim().replace(/;$/, '');
  const why = `the index ${index.name} has an expression in backquotes, as drizzle-kit writes it, which SQLite takes for the name of a column. Replace the statement with: ${line}`;
  throw new QuorateError('MIGRATION_FAILED', why);
}

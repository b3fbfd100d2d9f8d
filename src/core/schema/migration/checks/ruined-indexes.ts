import { QuorateError } from '../../../../common/base/index.ts';
import {
  allowsQuotedStrings,
  type IndexDefinition,
  indexDefinition,
  missingKeyColumn,
  sameName,
  statementStart,
} from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { RunningSql } from '../context.ts';
import { LENIENT_REMEDY } from '../query.ts';
import type { MigrationCheck } from './check.ts';
import { compiles } from './missing-columns.ts';

/** The name that TypeORM gives each key of an index that is an expression. */
const TYPEORM_EXPRESSION = 'null';

export function ruinedIndexes({ sql, quotes, options }: RunningSql): MigrationCheck {
  const isLenient = options.lenient === true || quotes === 'names-and-texts';
  return { prepareFor: (statement) => refuseRuinedIndex(sql, statement, isLenient) };
}

/**
 * Throws MIGRATION_FAILED if a statement creates an index on a column that its table lacks, as tools
 * do with an index on an expression when they rebuild the table. While foreign keys are off, SQLite would take a name in
 * double quotes for a string, which only a migration that `isLenient` may do.
 */
function refuseRuinedIndex(sql: InternalSql, statement: string, isLenient: boolean): void {
  const index = indexDefinition(statement);
  if (index === undefined) return;
  const columns = sql.texts`select name from pragma_table_xinfo(${index.table})`.flat();
  const exists = sql.has`select 1 from sqlite_schema where name = ${index.name} collate nocase`;
  if (columns.length === 0 || exists) return;
  const allowsStrings = isLenient || allowsQuotedStrings(statement);
  const why =
    (allowsStrings ? undefined : constantKeyText(index, columns)) ??
    misquotedKeyText(sql, statement, index, columns);
  if (why !== undefined) throw new QuorateError('MIGRATION_FAILED', why);
}

function constantKeyText(index: IndexDefinition, columns: readonly string[]): string | undefined {
  const missing = missingKeyColumn(index, columns);
  if (missing === undefined) return undefined;
  const remedy =
    missing === TYPEORM_EXPRESSION
      ? 'TypeORM writes that in place of an expression when it rebuilds a table. In a generated file, write the expression again. ' +
        'Around a call such as addColumn, drop the index first, and create it again afterwards'
      : 'Correct the name';
  return `no such column: "${missing}" in ${index.table}, so the index ${index.name} would have the same key in every row. ${remedy}. ${LENIENT_REMEDY}`;
}

/** drizzle-kit splits an expression at its commas, and puts each piece into backquotes. */
function misquotedKeyText(
  sql: InternalSql,
  statement: string,
  { name, keys }: IndexDefinition,
  columns: readonly string[],
): string | undefined {
  const pieces = keys
    .flatMap((key) => key.slice(0, 1))
    .filter(({ start }) => statement[start] === '`')
    .filter(({ written }) => !columns.some((column) => sameName(column, written)));
  const corrected = pieces.reduceRight(
    (text, { start, end, written }) => text.slice(0, start) + written + text.slice(end),
    statement,
  );
  // The name of a function may stand in backquotes too.
  if (pieces.length === 0 || compiles(sql, statement)) return undefined;
  if (!compiles(sql, corrected, 'names')) return undefined;
  const line = corrected.slice(statementStart(corrected)).trim().replace(/;$/, '');
  return `the index ${name} has an expression in backquotes, as drizzle-kit writes it, which SQLite takes for the name of a column. Replace the statement with: ${line}`;
}

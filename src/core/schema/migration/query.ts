import { DQLITE, QuorateError, type Value } from '../../../common/base/index.ts';
import { classify, firstKeyword, splitStatements } from '../../../common/sql/index.ts';
import {
  type Connection,
  type DoubleQuotes,
  type InternalSql,
  rowOf,
  type Statement,
  UnknownQuotedName,
} from '../../engine/index.ts';

const QUERIES = new Set(['SELECT', 'VALUES', 'WITH', 'PRAGMA']);
const CHANGES = new Set(['UPDATE', 'INSERT', 'REPLACE', 'DELETE', 'WITH']);
/** Maximum number of rows read from a migration's check query. Reading more would use memory and delay writers. */
const ROWS_MAX = 1000;

/**
 * Returns the rows of a query that is part of a migration. The query may only read: a COMMIT among the checks would
 * apply a migration without recording it. Throws MIGRATION_INVALID.
 */
export function queryRows(sql: InternalSql, query: string): Value[][] {
  const problem = "a migration's check must be a single read-only query";
  return runUserStatement(sql, query, QUERIES, problem, (statement) => {
    if (!statement.readonly || !statement.hasColumns) throw invalid(problem, query);
    if (statement.parameterCount > 0)
      throw invalid("a migration's check query cannot have parameters", query);
    const rows: Value[][] = [];
    while (rows.length < ROWS_MAX && statement.step()) rows.push(rowOf(statement));
    return rows;
  });
}

/** Runs a backfill's statement for one key range, and returns the changed row count. Throws MIGRATION_INVALID. */
export function changeRows(sql: InternalSql, step: string, after: Value, upto: Value): number {
  const problem = 'a backfill must be a single statement that changes rows';
  runUserStatement(sql, step, CHANGES, problem, (statement) => {
    if (statement.readonly) throw invalid(problem, step);
    for (const [i, parameter] of statement.parameterNames.entries()) {
      const name = parameter.slice(1);
      if (name !== 'after' && name !== 'upto') {
        throw invalid('a backfill statement can have only the parameters :after and :upto', step);
      }
      statement.bind(i + 1, name === 'after' ? after : upto);
    }
    while (statement.step());
  });
  return Number(sql.connection.changes);
}

/** Runs one statement of a script, so that the next one sees its last_insert_rowid(), changes() and total_changes(). */
export function executeCounted(
  connection: Connection,
  statement: string,
  quotes?: DoubleQuotes,
): void {
  connection.execute(statement, quotes);
  connection.count(classify(statement).isDml);
}

/** Runs one statement of a user's migration, without the privilege to change Quorate's internal tables. */
function runUserStatement<T>(
  sql: InternalSql,
  text: string,
  keywords: ReadonlySet<string>,
  problem: string,
  run: (statement: Statement) => T,
): T {
  const [only, ...more] = splitStatements(text);
  if (only === undefined || more.length > 0 || !keywords.has(firstKeyword(only))) {
    throw invalid(problem, text);
  }
  return sql.asUser((connection) => {
    const statement = connection.prepare(only);
    if (statement === undefined) throw invalid(problem, text);
    try {
      return run(statement);
    } finally {
      statement.release();
    }
  });
}

function invalid(problem: string, text: string): QuorateError {
  const snippet = text.replace(/\s+/g, ' ').trim().slice(0, 80);
  return new QuorateError('MIGRATION_INVALID', `${problem}; found: ${snippet || 'no statement'}`);
}

const REJECTIONS = new Set(['SQLITE_ERROR', 'SQLITE_CONSTRAINT', 'SQLITE_MISMATCH']);

/** Whether SQLite has rejected a statement or its values, as opposed to an interruption or a limit of the node. */
export function isRejection(error: unknown): error is QuorateError {
  return error instanceof QuorateError && REJECTIONS.has(error.code);
}

const SNIPPET_CHARACTERS = 120;
export const LENIENT_REMEDY =
  'If the file is already applied elsewhere and must not change, load its directory with lenientUntil (--lenient-until)';
export const RERECORD_REMEDY =
  'Where the migration is already applied, accept that change with `quorate migrate rerecord`';

/**
 * Turns the error of a migration's statement into MIGRATION_FAILED, naming where it occurred. An interrupted statement
 * keeps its code, which shows what stopped it. Errors unrelated to the SQL are returned unchanged.
 */
export function statementFailure(
  error: unknown,
  place: string,
  statement: string,
  statementIndex?: number,
): unknown {
  if (!(error instanceof QuorateError) || error.code === 'MIGRATION_INVALID') return error;
  if (error.rawCode === DQLITE.NOT_LEADER) return error;
  const code = error.code === 'SQLITE_INTERRUPT' ? error.code : 'MIGRATION_FAILED';
  const snippet = statement.replace(/\s+/g, ' ').trim().slice(0, SNIPPET_CHARACTERS);
  const { message, rawCode, extendedCode, offset } = error;
  const remedy = error instanceof UnknownQuotedName ? ` ${LENIENT_REMEDY}` : '';
  const details = { rawCode, extendedCode, offset, statementIndex, cause: error };
  return new QuorateError(
    code,
    `${place}: ${message}${remedy}; the statement begins with: ${snippet}`,
    details,
  );
}

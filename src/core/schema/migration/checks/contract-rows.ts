import {
  type ContractWork,
  DEFINING,
  isInternalName,
  mayLose,
  writesRows,
} from '../../../../common/migration-rules/index.ts';
import { firstKeyword, foldCase, splitStatements } from '../../../../common/sql/index.ts';
import {
  ACTION,
  type Connection,
  type InternalSql,
  orSqlError,
  tablesLosingRows,
} from '../../../engine/index.ts';
import { accessRequests, whileCompiling } from '../judgement/compile.ts';
import { EmptyDatabase } from '../judgement/empty-database.ts';
import { definitionsOf } from '../judgement/schema-steps.ts';
import { storedSchema } from '../stored-schema.ts';

const CHANGING: readonly number[] = [ACTION.UPDATE, ACTION.DELETE];

/** Returns the tables whose rows a statement may write, also through triggers and foreign keys, in lower case. */
export function tablesWrittenBy(connection: Connection, statement: string): string[] {
  return writesRows(statement)
    ? tablesWith([ACTION.INSERT, ...CHANGING], connection, statement)
    : [];
}

/**
 * Returns those of `tables` in which a contract may delete or change rows, if it runs on the schema that `sql` has now.
 * A function cannot be compiled, so only its `mayLoseRows` is known.
 */
export function tablesAtRisk(
  sql: InternalSql,
  contract: ContractWork,
  tables: readonly string[],
): string[] {
  if (contract.sql === undefined)
    return tables.filter((table) => mayLose(contract.mayLoseRows, table));
  const changed = tablesChangedBy(sql, contract);
  return tables.filter((table) => changed.has(table));
}

/** Compiles a contract's statements on a copy of the schema, where its definitions run in between. */
export function tablesChangedBy(
  sql: InternalSql,
  { sql: script = '', mayLoseRows }: ContractWork,
): Set<string> {
  const statements = splitStatements(script);
  if (mayLoseRows.length === 0 && !statements.some(writesRows)) return new Set();
  const changedIn = ({ connection }: InternalSql): string[] =>
    statements.flatMap((statement) => {
      if (writesRows(statement)) return changedByWrite(connection, statement);
      if (!DEFINING.has(firstKeyword(statement))) return [];
      // A rebuild drops its table too, but is refused if it loses rows that it does not name.
      const dropped = tablesWith(CHANGING, connection, statement);
      // A contract that fails is reported when it runs.
      orSqlError(() => connection.execute(statement, 'names-and-texts'));
      return dropped.filter((table) => mayLose(mayLoseRows, table));
    });
  const host = sql.connection;
  // CREATE TABLE AS may run for long, so the migration's time limit applies here too.
  const progress = (mayNest: boolean): boolean => host.file.hooks.progress?.(mayNest) === true;
  const stored = storedSchema(sql);
  const empty = EmptyDatabase.of(host, stored, definitionsOf(stored));
  return new Set(empty.use(host, changedIn, { progress }));
}

/** The authorizer does not report the rows that a conflict clause replaces. */
function changedByWrite(connection: Connection, statement: string): string[] {
  const losing = orSqlError(() =>
    whileCompiling(connection, () => tablesLosingRows(connection, statement, 'names-and-texts')),
  );
  const replaced = Array.isArray(losing) ? losing.map(foldCase) : [];
  return [...tablesWith(CHANGING, connection, statement), ...replaced];
}

function tablesWith(
  actions: readonly number[],
  connection: Connection,
  statement: string,
): string[] {
  return accessRequests(connection, statement, true)
    .filter(({ action, schema }) => actions.includes(action) && schema === 'main')
    .map(({ first = '' }) => foldCase(first))
    .filter((table) => !table.startsWith('sqlite_') && !isInternalName(table));
}

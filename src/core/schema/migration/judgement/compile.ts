import { QuorateError, SQLITE } from '../../../../common/base/index.ts';
import { isInternalName } from '../../../../common/migration-rules/index.ts';
import { foldCase } from '../../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest, type Connection } from '../../../engine/index.ts';

/** Errors that say nothing about the SQL. */
const UNRELATED: readonly number[] = [SQLITE.INTERRUPT, SQLITE.NOMEM, SQLITE.IOERR];

/**
 * What SQLite compiles a statement to, including its triggers and the actions of foreign keys. Except for `columns`,
 * names are in lower case.
 */
export interface Compiled {
  /** Names of the result columns. */
  readonly columns: readonly string[];
  /** The columns that it reads, as 'table.column'. An `INSERT … SELECT *` may copy rows without reading columns. */
  readonly reads: ReadonlySet<string>;
  readonly inserts: ReadonlySet<string>;
  readonly deletes: ReadonlySet<string>;
  /** The columns that an UPDATE sets, by table. */
  readonly updates: ReadonlyMap<string, ReadonlySet<string>>;
  /** The tables that the statement inserts into through a trigger. */
  readonly indirectInserts: ReadonlySet<string>;
  /** The triggers and views that SQLite names as the cause of an access. */
  readonly sources: ReadonlySet<string>;
}

/** Compiles a statement without running it. Returns SQLite's message if it does not compile. */
export function compile(connection: Connection, statement: string): Compiled | string {
  const reads = new Set<string>();
  const inserts = new Set<string>();
  const indirectInserts = new Set<string>();
  const deletes = new Set<string>();
  const updates = new Map<string, Set<string>>();
  const sources = new Set<string>();
  connection.onAccess = ({ action, first = '', second = '', source }: AuthorizerRequest): void => {
    // Quorate's own triggers, which log changed rows, follow every change of the schema.
    if (source !== undefined && isInternalName(source)) return;
    if (source !== undefined) sources.add(foldCase(source));
    const table = foldCase(first);
    if (action === ACTION.READ) reads.add(`${table}.${foldCase(second)}`);
    else if (action === ACTION.DELETE) deletes.add(table);
    else if (action === ACTION.UPDATE) {
      updates.set(table, (updates.get(table) ?? new Set<string>()).add(foldCase(second)));
    } else if (action === ACTION.INSERT) {
      inserts.add(table);
      if (source !== undefined) indirectInserts.add(table);
    }
  };
  try {
    const compiled = connection.prepare(statement);
    const columns = compiled?.columns.names ?? [];
    compiled?.release();
    return { columns, reads, inserts, indirectInserts, deletes, updates, sources };
  } catch (error) {
    return refusalIn(error);
  } finally {
    connection.onAccess = undefined;
  }
}

/**
 * Returns what the authorizer is asked about a statement of a migration; nothing if it does not compile. Leaves out
 * Quorate's own triggers, which log changed rows, and by default foreign keys, whose checks would look like reads.
 */
export function accessRequests(
  connection: Connection,
  statement: string,
  withForeignKeys = false,
): AuthorizerRequest[] {
  const requests: AuthorizerRequest[] = [];
  connection.onAccess = (request) => requests.push(request);
  try {
    whileCompiling(connection, () => {
      if (!withForeignKeys) connection.setForeignKeys(0);
      connection.prepare(statement, 'names-and-texts')?.release();
    });
  } catch (error) {
    // The statement fails in a moment, when it runs.
    refusalIn(error);
    return [];
  } finally {
    connection.onAccess = undefined;
  }
  return requests.filter(({ source = '' }) => !isInternalName(source));
}

/** Returns the message with which SQLite has refused some SQL. Rethrows other errors, such as a timeout. */
export function refusalIn(error: unknown): string {
  if (!(error instanceof QuorateError)) throw error;
  if (error.retryable || UNRELATED.includes((error.rawCode ?? 0) & 255)) throw error;
  return error.message;
}

/**
 * Runs `look` with foreign keys on, as applications have them, although the migration may have turned them off. The
 * privileged mode bypasses the statement cache, so that each statement is really compiled and the authorizer sees it.
 */
export function whileCompiling<T>(connection: Connection, look: () => T): T {
  const { privileged } = connection;
  const hadForeignKeys = connection.setForeignKeys(-1);
  connection.privileged = true;
  connection.setForeignKeys(1);
  try {
    return look();
  } finally {
    connection.setForeignKeys(hadForeignKeys ? 1 : 0);
    connection.privileged = privileged;
  }
}

import { isSqlError, type PlainConnection } from '../statements/plain-connection.ts';
import type { Statement } from '../statements/statement.ts';

/** Decides which statements a caller may run. */
export interface StatementGuard {
  /** Whether it decides fast enough for a thread that also runs consensus. */
  readonly isQuick: boolean;
  /** Throws if the first statement of `sql` is refused. It may open helpers of the connection. */
  check(connection: PlainConnection, sql: string): void;
  /** Whether a statement uses SQLite's timestamps only because of migrations that the caller does not know (E17). */
  predatesTimestamps(connection: PlainConnection, sql: string): boolean;
}

/** Compiles a statement, and asks the guard. If it does not compile, the guard may know the cause, and gets `text`. */
export function guarded(
  guard: StatementGuard,
  connection: PlainConnection,
  compile: () => Statement | undefined,
  text: () => string,
): Statement | undefined {
  let statement: Statement | undefined;
  try {
    statement = compile();
    if (statement !== undefined) guard.check(connection, statement.sql);
    return statement;
  } catch (error) {
    if (statement !== undefined) statement.release();
    else if (isSqlError(error)) guard.check(connection, text());
    throw error;
  }
}

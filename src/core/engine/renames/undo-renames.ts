import { type Rename, undoRename } from '../../../common/sql/index.ts';
import type { Execution } from '../execution.ts';
import { SqlError } from '../nested-query.ts';
import { shortenedTriggers } from '../row-log/row-triggers.ts';

/** Returns the statements that undo renames, in a schema that is never committed. Throws QuorateError. */
export function undoingStatements(connection: Execution, undone: readonly Rename[]): string[] {
  try {
    return [...shortenedTriggers(connection), ...undone.map(undoRename)];
  } catch (error) {
    throw error instanceof SqlError ? connection.errorOf(error.code) : error;
  }
}

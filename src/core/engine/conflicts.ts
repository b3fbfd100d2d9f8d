import { QuorateError, SQLITE } from '../../common/base/index.ts';

/**
 * Whether an error is a conflict with a constraint. SQLite has then undone as much of the statement as its conflict
 * mode demands. A type that a STRICT table refuses is reported as a constraint too, but has no such mode.
 */
export function isConflict(error: unknown): boolean {
  const code = codeOf(error);
  return (code & 255) === SQLITE.CONSTRAINT && code !== SQLITE.CONSTRAINT_DATATYPE;
}

/** Whether the mode of a conflict may be FAIL, which keeps what was written before it. A foreign key always aborts. */
export function mayBeFail(error: unknown): boolean {
  return isConflict(error) && codeOf(error) !== SQLITE.CONSTRAINT_FOREIGNKEY;
}

function codeOf(error: unknown): number {
  return error instanceof QuorateError ? (error.rawCode ?? 0) : 0;
}

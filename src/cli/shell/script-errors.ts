import { messageOf, printable, QuorateError } from '../../common/base/index.ts';
import type { FoundStatement } from '../../common/sql/index.ts';

/** Error codes which mean that the shell's connection has ended, or that its node is no longer the leader. */
const GONE: ReadonlySet<string> = new Set(['CONNECTION_LOST', 'OUTCOME_UNKNOWN']);

/** An error, and the position in a script that caused it, such as `dump.sql line 12`. */
export class ScriptError extends Error {
  readonly position: string;

  constructor(cause: unknown, position: string) {
    super(messageOf(cause), { cause });
    this.position = position;
  }
}

/** The error of a statement of a script, or of one of several merged INSERTs if it is not known of which. */
export class StatementError extends Error {
  readonly statements: readonly FoundStatement[];

  constructor(cause: unknown, statements: readonly FoundStatement[]) {
    super(messageOf(cause), { cause });
    this.statements = statements;
  }
}

/** Unwraps a ScriptError or StatementError. Returns any other error unchanged. */
export function causeOf(error: unknown): unknown {
  return error instanceof ScriptError || error instanceof StatementError ? error.cause : error;
}

/** Returns the error with its position in the message, for callers that print only a QuorateError. */
export function withPosition(error: unknown): unknown {
  const cause = causeOf(error);
  const position = error instanceof ScriptError ? error.position : '';
  if (position === '' || !(cause instanceof QuorateError)) return cause;
  const { code, message, outcome, leader } = cause;
  return new QuorateError(code, `${message} [${position}]`, { outcome, leader, cause });
}

/** Returns `line 3`, or `lines 3 to 9` if the first and the last differ. */
export function lineRange(items: readonly { readonly line: number }[]): string {
  const [first, last] = [items[0]?.line, items.at(-1)?.line];
  return first === last ? `line ${first}` : `lines ${first} to ${last}`;
}

export function isConnectionGone(error: unknown): boolean {
  return error instanceof QuorateError && GONE.has(error.code);
}

/** Formats an error as one line: code, message, whether the write was committed, and the position in the script. */
export function describeError(error: unknown): string {
  const { cause, position } = error instanceof ScriptError ? error : { cause: error, position: '' };
  const suffix = position === '' ? '' : ` [${position}]`;
  if (!(cause instanceof QuorateError)) return printable(`${messageOf(cause)}${suffix}`);
  const outcome = cause.outcome === undefined ? '' : ` [outcome: ${cause.outcome}]`;
  return printable(`${cause.code}: ${cause.message}${outcome}${suffix}`);
}

/** Returns advice on how to go on after a lost connection or an aborted transaction; '' for other errors. */
export function nextStep(error: unknown, inTransaction: boolean): string {
  const cause = causeOf(error);
  if (isConnectionGone(cause)) return 'The next statement will open a new connection.';
  const isAborted = cause instanceof QuorateError && cause.code === 'TX_ABORTED';
  return isAborted && inTransaction ? 'Run ROLLBACK; to end the aborted transaction.' : '';
}

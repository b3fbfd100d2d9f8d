import { messageOf, printable, QuorateError } from '../../common/base/index.ts';
import { fileFailure } from '../output.ts';

/** Error codes which mean that the shell's connection has ended, or that its node is no longer the leader. */
const GONE: ReadonlySet<string> = new Set(['CONNECTION_LOST', 'OUTCOME_UNKNOWN']);

/** An error, and the place in a script that caused it, such as `dump.sql line 12`. */
export class PlacedError extends Error {
  readonly place: string;

  constructor(cause: unknown, place: string) {
    super(messageOf(cause), { cause });
    this.place = place;
  }
}

/** Unwraps a PlacedError. Returns any other error unchanged. */
export function causeOf(error: unknown): unknown {
  return error instanceof PlacedError ? error.cause : error;
}

/** Returns FILE_FAILED if the operating system has refused to read the file; undefined for other errors. */
export function unreadable(path: string, error: unknown): QuorateError | undefined {
  const isRefused = error instanceof Error && 'syscall' in error;
  return isRefused ? fileFailure(`${path} cannot be read`, error) : undefined;
}

export function isConnectionGone(error: unknown): boolean {
  return error instanceof QuorateError && GONE.has(error.code);
}

/** Formats an error as one line: code, message, whether the write was committed, and the place in the script. */
export function describeError(error: unknown): string {
  const { cause, place } = error instanceof PlacedError ? error : { cause: error, place: '' };
  const suffix = place === '' ? '' : ` [${place}]`;
  if (!(cause instanceof QuorateError)) return printable(`${messageOf(cause)}${suffix}`);
  const outcome = cause.outcome === undefined ? '' : ` [outcome: ${cause.outcome}]`;
  return printable(`${cause.code}: ${cause.message}${outcome}${suffix}`);
}

/** Returns advice on how to go on after a lost connection or an aborted transaction; '' for other errors. */
export function nextStep(error: unknown, inTransaction: boolean): string {
  const cause = causeOf(error);
  if (isConnectionGone(cause)) return 'The next statement begins a new connection.';
  const isAborted = cause instanceof QuorateError && cause.code === 'TX_ABORTED';
  return isAborted && inTransaction ? 'ROLLBACK; ends it.' : '';
}

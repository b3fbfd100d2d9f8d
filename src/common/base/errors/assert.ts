import { QuorateError } from './error.ts';

/** A broken invariant: a bug in Quorate, not bad input. The node must stop. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/** Thrown when a page read from the disk differs from what was written. The SQL thread then stops the node. */
export class DamagedPage extends AssertionError {}

/** Throws AssertionError unless `condition` holds. A message given as a function is built only on failure. */
export function assert(
  condition: unknown,
  message: string | (() => string) = 'assertion failed',
): asserts condition {
  if (!condition) throw new AssertionError(typeof message === 'string' ? message : message());
}

/** Returns the value, which must be neither undefined nor null. */
export function must<T>(value: T | undefined | null, message = 'value is missing'): T {
  if (value === undefined || value === null) throw new AssertionError(message);
  return value;
}

/** For the default branch of a switch over a union: it does not compile if a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}

/** Ignores a failure that does no harm, but throws any error that is not a QuorateError: that is a defect. */
export function ignoreFailure(error: unknown): void {
  if (!(error instanceof QuorateError)) throw error;
}

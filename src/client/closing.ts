import {
  type Clock,
  checkOption,
  isPlainObject,
  pause,
  refuseUnknownOptions,
} from '../common/base/index.ts';
import { MILLISECONDS } from './options.ts';
import type { CloseOptions } from './types/index.ts';

/** Default grace period of `close`. With a handover it stays below the 10 s after which Docker kills a container. */
const GRACE_MS = 5_000;
const POLL_MS = 5;

/** Returns the grace period that the options of `close` ask for. `others` are its further options. Throws INVALID_ARGUMENT. */
export function graceOf(
  options: CloseOptions | undefined,
  defaultMs = GRACE_MS,
  others: readonly string[] = [],
): number {
  if (isOptions(options)) refuseUnknownOptions('close()', options, ['graceMs', ...others]);
  const graceMs = options?.graceMs ?? defaultMs;
  checkOption('graceMs', graceMs, MILLISECONDS);
  return graceMs;
}

/**
 * As a handler, `close` gets the name of a signal, an exit code, an event, or an object with methods, such as Fastify's
 * instance. None of these are options, and a refusal would leave the database open.
 */
function isOptions(argument: unknown): boolean {
  return (
    isPlainObject(argument) && Object.values(argument).every((value) => typeof value !== 'function')
  );
}

/** Resolves when `isBusy` returns false, or after `limitMs`. */
export async function waitWhile(
  clock: Clock,
  isBusy: () => boolean,
  limitMs: number,
): Promise<void> {
  const deadline = clock.now() + limitMs;
  while (isBusy() && clock.now() < deadline) await pause(clock, POLL_MS);
}

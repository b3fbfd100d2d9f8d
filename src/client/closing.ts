import { type Clock, checkOption, pause } from '../common/base/index.ts';
import { MILLISECONDS } from './options.ts';
import type { CloseOptions } from './types/index.ts';

/** Default grace period of `close`. With a handover it stays below the 10 s after which Docker kills a container. */
const GRACE_MS = 5_000;
const POLL_MS = 5;

/** Returns the grace period that the options of `close` ask for. Throws INVALID_ARGUMENT. */
export function graceOf(options: CloseOptions | undefined, defaultMs = GRACE_MS): number {
  const graceMs = options?.graceMs ?? defaultMs;
  checkOption('graceMs', graceMs, MILLISECONDS);
  return graceMs;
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

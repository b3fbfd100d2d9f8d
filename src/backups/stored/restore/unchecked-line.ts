import type { LogFile } from '../../storage/log-files.ts';
import type { Manifest } from '../../storage/manifest.ts';

/* Serves stored data: backups of releases up to 0.4.0, which may have continued a line after a revert. */

/** Allowance for clocks that differ. */
const CLOCK_SKEW_MS = 10_000;

/** Since release 0.5.0, the maker of a backup has checked its line. For older backups, only dates can reveal a revert. */
export function isTrustedWithoutProof(
  files: readonly LogFile[],
  { anchor, commitMs, time }: Manifest,
): boolean {
  if (anchor !== undefined || commitMs !== undefined) return true;
  return files.every((file) => file.time >= time - CLOCK_SKEW_MS);
}

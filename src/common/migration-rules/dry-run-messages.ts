import { shellCommand } from '../base/index.ts';
import type { MigrationDryRun } from './dry-run-report.ts';
import { IN_BATCHES } from './migration-request.ts';
import type { Trial } from './situation.ts';

/** Returns the end of a sentence about an exceeded limit: what keeps the migration from running online, if that is known. */
export function notOnlineText({ whyNotOnline }: Pick<MigrationDryRun, 'whyNotOnline'>): string {
  return whyNotOnline === undefined ? '' : `, and it cannot run online, because ${whyNotOnline}`;
}

/** Returns the message for a migration that a dry run has found too slow. */
export function tooSlowText(
  name: string,
  howLong: string,
  found: Pick<MigrationDryRun, 'whyNotOnline'>,
): string {
  return `${name} would block writers for ${howLong}${notOnlineText(found)}: ${IN_BATCHES}, or raise the migration's stallMs`;
}

/** Returns the message for a dry run that could not finish. */
export function unfinishedDryRun(name: string, cause: string): string {
  return `the dry run could not finish, so the migration may fail (${cause}). To go ahead anyway, run ${shellCommand`quorate migrate skip-dry-run ${name}`}`;
}

/** Returns the message for a dry run that has left out a function, or something else that a migration may need. */
export function partialDryRun(cause: string): string {
  return `the dry run is incomplete, so the downtime is unknown, and the release may fail after the older instances have stopped: ${cause}`;
}

/** Whether a dry run has passed as far as any can. Waiting for more would stop every rollout that has a function. */
export function allowsRollout(dryRun: Trial | undefined): boolean {
  return dryRun?.outcome === 'passed' || dryRun?.outcome === 'partial';
}

/** Describes the downtime expected while a migration runs. Rounded coarsely, since the estimate varies each time. */
export function outageText({ outcome, text = '', outageMs }: Partial<Trial> = {}): string {
  if (outcome === 'partial') return ` (${partialDryRun(text)})`;
  if (outcome !== 'passed' || outageMs === undefined) return '';
  const seconds = Math.ceil(outageMs / 1000);
  const time = seconds > 90 ? `${Math.ceil(seconds / 60)} min` : `${seconds} s`;
  return ` (expect about ${time} of downtime after the last older instance stops, replication included; no migration exceeds its stallMs)`;
}

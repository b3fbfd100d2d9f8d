import type { MigrationDryRun } from './dry-run-report.ts';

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
  return `${name} would block writers for ${howLong}${notOnlineText(found)}: do the work in batches, or raise the migration's stallMs`;
}

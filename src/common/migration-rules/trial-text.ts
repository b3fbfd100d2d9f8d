import { shellCommand } from '../base/index.ts';
import type { Trial } from './situation.ts';

/** Returns the message for a dry run that has neither passed nor failed. */
export function unfinishedTrial(name: string, cause: string): string {
  return `the dry run could not finish, so the migration may fail (${cause}). To go ahead anyway, run ${shellCommand`quorate migrate skip-dry-run ${name}`}`;
}

/** Describes the downtime expected while a migration runs. Rounded coarsely, since the estimate varies each time. */
export function outageText({ outcome, text, outageMs }: Partial<Trial> = {}): string {
  if (outcome !== 'passed' || outageMs === undefined) return '';
  if (text) return ` (the downtime is unknown: ${text})`;
  const seconds = Math.ceil(outageMs / 1000);
  const time = seconds > 90 ? `${Math.ceil(seconds / 60)} min` : `${seconds} s`;
  return ` (expect about ${time} of downtime after the last older instance stops, replication included; no migration exceeds its stallMs)`;
}

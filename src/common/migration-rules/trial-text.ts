import { shellCommand } from '../base/index.ts';
import type { Trial } from './situation.ts';

/** Returns the message for a dry run that could not finish. */
export function unfinishedTrial(name: string, cause: string): string {
  return `the dry run could not finish, so the migration may fail (${cause}). To go ahead anyway, run ${shellCommand`quorate migrate skip-dry-run ${name}`}`;
}

/** Returns the message for a dry run that has left out a function, or something else that a migration may need. */
export function partialTrial(cause: string): string {
  return `the dry run is incomplete, so the downtime is unknown, and the release may fail after the older instances have stopped: ${cause}`;
}

/** Whether a dry run has passed as far as any can. Waiting for more would stop every rollout that has a function. */
export function allowsRollout(trial: Trial | undefined): boolean {
  return trial?.outcome === 'passed' || trial?.outcome === 'partial';
}

/** Describes the downtime expected while a migration runs. Rounded coarsely, since the estimate varies each time. */
export function outageText({ outcome, text = '', outageMs }: Partial<Trial> = {}): string {
  if (outcome === 'partial') return ` (${partialTrial(text)})`;
  if (outcome !== 'passed' || outageMs === undefined) return '';
  const seconds = Math.ceil(outageMs / 1000);
  const time = seconds > 90 ? `${Math.ceil(seconds / 60)} min` : `${seconds} s`;
  return ` (expect about ${time} of downtime after the last older instance stops, replication included; no migration exceeds its stallMs)`;
}

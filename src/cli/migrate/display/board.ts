import { printable } from '../../../common/base/index.ts';
import {
  ATTEMPTS_MAX,
  type CommandTarget,
  migrateLine,
  type NamespaceStatus,
  pendingProgress,
  type SchemaOverview,
} from '../../../migrations/index.ts';
import { waitLines } from './wait.ts';

/** Display lines that show a database's migration state and what the migrations are waiting for. */
export interface Board {
  /** Status lines that rarely change: the schema versions, and the migrations that wait or have failed. */
  readonly lines: readonly string[];
  /** Progress of backfills and online migrations, which changes all the time. */
  readonly progress: readonly string[];
}

/**
 * Builds the status display for a user who is waiting for migrations. `refusals` holds the error with which the leader
 * refused to start each migration. That error is shown unless the migration tables already explain the wait.
 */
export function boardOf(
  { statuses, waits }: SchemaOverview,
  target: CommandTarget,
  refusals: ReadonlyMap<string, string> = new Map(),
): Board {
  const explained = new Set(waits.map(({ migration }) => migration));
  const pending = statuses.flatMap((status) => status.pending);
  const failures = statuses.flatMap((status) =>
    status.pending
      .filter(({ name, error }) => error !== '' && !explained.has(name))
      .flatMap((failed) => failureLines(failed, status.namespace, target).map(printable)),
  );
  const refused = [...refusals]
    .filter(([name]) => !explained.has(name))
    // Prefix the migration's name, unless the leader's error message already begins with it.
    .map(([name, why]) => printable(why.startsWith(name) ? why : `${name} is waiting: ${why}`));
  const progress = pending.flatMap((status) => {
    const text = pendingProgress(status);
    return text === undefined ? [] : printable(`${status.name}: ${text}`);
  });
  const waiting = waits.flatMap((wait) => waitLines(wait, target));
  return { lines: [...statuses.map(headline), ...waiting, ...failures, ...refused], progress };
}

/** A migration can be stuck although no instance is registered that waits for it, as on a tenant. */
function failureLines(
  { name, attempts, error }: NamespaceStatus['pending'][number],
  namespace: string,
  target: CommandTarget,
): string[] {
  if (attempts < ATTEMPTS_MAX) return [`${name} failed and will be retried: ${error}`];
  return [
    `${name} failed and will not be retried automatically: ${error}`,
    `  $ ${migrateLine(['repair', name], namespace, target)}`,
  ];
}

function headline({ namespace, version, participants, pending }: NamespaceStatus): string {
  const known = Math.max(version, ...participants.map(({ knows }) => knows));
  const next = pending.length === 0 ? 'nothing' : pending.map(({ name }) => name).join(', ');
  return printable(`namespace ${namespace}: version ${version} of ${known}, next: ${next}`);
}

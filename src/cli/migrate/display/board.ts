import { printable } from '../../../common/base/index.ts';
import {
  type CommandTarget,
  describeNamespace,
  type NamespaceDescription,
  problemsOf,
  type SchemaOverview,
} from '../../../migrations/index.ts';
import { problemLines } from './wait.ts';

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
  overview: SchemaOverview,
  target: CommandTarget,
  refusals: ReadonlyMap<string, string> = new Map(),
): Board {
  const namespaces = overview.statuses.map((each) => describeNamespace(each, overview, target));
  const problems = problemsOf(overview, target).flatMap(problemLines);
  const explained = new Set(overview.waits.map(({ migration }) => migration));
  const refused = [...refusals]
    .filter(([name]) => !explained.has(name))
    // Prefix the migration's name, unless the leader's error message already begins with it.
    .map(([name, why]) => printable(why.startsWith(name) ? why : `${name} is waiting: ${why}`));
  return {
    lines: [...namespaces.map(headline), ...problems, ...refused],
    progress: namespaces.flatMap(({ progress }) => progress.map(printable)),
  };
}

export function headline({
  namespace,
  version,
  newestVersion,
  next,
}: NamespaceDescription): string {
  const names = next.length === 0 ? 'nothing' : next.map(({ name }) => name).join(', ');
  return printable(
    `namespace ${namespace}: version ${version} of ${newestVersion}, next: ${names}`,
  );
}

import type { ClusterReport } from './public.ts';
import { reachesLeader } from './view.ts';

interface Props {
  readonly cluster: ClusterReport;
  /** The database that was asked for; undefined = any. */
  readonly name?: string | undefined;
}

/** Says that a database is missing. SQL would see an empty one under any name. */
export function NoDatabase({ cluster, name }: Props) {
  const which = name === undefined ? '' : ` named ${name}`;
  // Only the leader is sure to have every database.
  if (!reachesLeader(cluster)) {
    return (
      <p class="panel quiet empty">
        No database{which} was found, but the list may be incomplete, because no leader answers.
      </p>
    );
  }
  return (
    <p class="panel quiet empty">
      There is no database{which || ' yet'}. The first <code>CREATE TABLE</code> creates one.
    </p>
  );
}

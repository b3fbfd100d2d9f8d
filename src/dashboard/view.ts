import type { Live } from './live.ts';
import type { ClusterReport } from './public.ts';
import { tabStorage } from './tab-storage.ts';

export interface ViewProps {
  readonly live: Live;
  readonly cluster: ClusterReport;
  /** The URL's part from '#' on, which holds parameters such as the selected database. */
  readonly hash: string;
}

/** Whether the node that serves the page reaches a leader. */
export function reachesLeader({ members }: ClusterReport): boolean {
  return members.some(({ leader, answers }) => leader && answers);
}

const DATABASE = 'database';

/**
 * Returns the chosen database, on every view. The URL names it, so a view changes it only by changing the URL. A URL
 * that names none keeps the database that was shown last, whatever happens to the list of databases.
 */
export function chosenDatabase(hash: string, databases: readonly string[]): string | undefined {
  const chosen = valueIn(hash, 'database') || tabStorage.get(DATABASE) || databases.at(0);
  if (chosen !== undefined) tabStorage.set(DATABASE, chosen);
  return chosen;
}

export function linkTo(view: string, values: Readonly<Record<string, string>>): string {
  return `#/${view}?${new URLSearchParams(values)}`;
}

let followed: string | undefined;

/** Returns the attributes of a link that, when clicked, opens the SQL editor and runs the statement `values.sql`. */
export function sqlLink(values: Readonly<Record<string, string>>): object {
  return { href: linkTo('sql', values), onClick: () => (followed = values.sql) };
}

/** Whether this SQL came from a link just clicked inside the dashboard. SQL from outside links never runs unasked. */
export function isFollowed(sql: string): boolean {
  const is = followed === sql;
  followed = undefined;
  return is;
}

export function valueIn(hash: string, name: string): string | undefined {
  const [, text = ''] = /\?(.*)$/s.exec(hash) ?? [];
  return new URLSearchParams(text).get(name) ?? undefined;
}

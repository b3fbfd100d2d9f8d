import type { Live } from './live.ts';
import type { ClusterReport } from './public.ts';

export interface ViewProps {
  readonly live: Live;
  readonly cluster: ClusterReport;
  /** The URL's part from '#' on, which holds parameters such as the selected database. */
  readonly hash: string;
}

const DATABASE = 'quorate-database';

/** Returns the database named in the URL, else the one that was shown last, else the first one. */
export function chosenDatabase(hash: string, databases: readonly string[]): string | undefined {
  const named = valueIn(hash, 'database');
  if (named !== undefined) rememberDatabase(named);
  const last = sessionStorage.getItem(DATABASE);
  return named ?? databases.find((name) => name === last) ?? databases[0];
}

export function rememberDatabase(name: string): void {
  sessionStorage.setItem(DATABASE, name);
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

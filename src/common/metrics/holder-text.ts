import { printable, shellCommand } from '../base/index.ts';
import type { ActivityEntry } from './public.ts';

const SQL_LENGTH_MAX = 200;

/** Names the holder of a write lock and the remedy, for errors, the log and the status. */
export function holderText({ id, node, client, ageMs, sql }: ActivityEntry): string {
  const start = sql.length > SQL_LENGTH_MAX ? `${sql.slice(0, SQL_LENGTH_MAX)}…` : sql;
  const last = sql === '' ? '' : ` (last SQL: ${start})`;
  const command = shellCommand`quorate cancel ${id} -s ${node}`;
  return printable(
    `${client} holds the write lock, in a transaction that began ${Math.round(ageMs / 1_000)} s ago${last}. To end it, run "${command}"`,
  );
}

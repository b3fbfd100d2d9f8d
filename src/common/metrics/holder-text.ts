import { printable, shellCommand, shortened } from '../base/index.ts';
import type { ActivityEntry, LongQueue } from './public.ts';

const SQL_LENGTH_MAX = 200;

/** Whether a write has waited mostly for one holder of the write lock, rather than for a queue of them. */
export function isLongHold(heldMs: number, waitedMs: number): boolean {
  return heldMs >= waitedMs / 2;
}

/** Describes a long queue for a write lock and the remedy, for errors, the log and the status. */
export function queueText({ waiting, waitedMs }: Omit<LongQueue, 'database'>): string {
  const writes = waiting === 1 ? '1 write is' : `${waiting} writes are`;
  return (
    `the queue for the write lock is moving, but too slowly: ${writes} waiting at the leader, and waits have reached ${(waitedMs / 1_000).toFixed(1)} s. ` +
    'Cancelling the current holder would not help. ' +
    "Move slow calls out of transactions, send batches, or use concurrent transactions (mode: 'concurrent', or BEGIN CONCURRENT)"
  );
}

/** Names the holder of a write lock and the remedy, for errors, the log and the status. */
export function holderText(
  { id, node, client, ageMs, sql }: ActivityEntry,
  tlsFlags: readonly string[] = [],
): string {
  const last = sql === '' ? '' : ` (last SQL: ${shortened(sql, SQL_LENGTH_MAX)})`;
  const command = shellCommand`quorate cancel ${id} -s ${node} ${tlsFlags}`;
  return printable(
    `${client} holds the write lock, which it took ${Math.round(ageMs / 1_000)} s ago${last}. To end it, run "${command}"`,
  );
}

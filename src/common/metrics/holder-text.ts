import { printable, shellCommand, shortened } from '../base/index.ts';
import type { ActivityEntry, LongQueue } from './public.ts';

const SQL_LENGTH_MAX = 200;
const QUEUE_REMEDY =
  "Move slow calls out of transactions, send batches, or use concurrent transactions (mode: 'concurrent', or BEGIN CONCURRENT)";
const CLOCK_REMEDY =
  'Concurrent transactions are taking the lock because they read the current time, such as a creation date. To let them overlap, run them with retryTransaction() or the option retries, instead of a retry loop of your own';

/** Whether a write has waited mostly for one holder of the write lock, rather than for a queue of them. */
export function isLongHold(heldMs: number, waitedMs: number): boolean {
  return heldMs >= waitedMs / 2;
}

/** Describes a long queue for a write lock and the remedy, for errors, the log and the status. */
export function queueText({ waiting, waitedMs, lockReason }: Omit<LongQueue, 'database'>): string {
  const writes = waiting === 1 ? '1 write is' : `${waiting} writes are`;
  return (
    `the queue for the write lock is moving, but too slowly: ${writes} waiting at the leader, and waits have reached ${(waitedMs / 1_000).toFixed(1)} s. ` +
    'Cancelling the current holder would not help. ' +
    (lockReason === 'clock' ? CLOCK_REMEDY : QUEUE_REMEDY)
  );
}

/** Names the holder of a write lock and the remedy, for errors, the log and the status. */
export function holderText(
  { id, node, client, ageMs, sql, migration }: ActivityEntry,
  tlsFlags: readonly string[] = [],
): string {
  const last = sql === '' ? '' : ` (last SQL: ${shortened(sql, SQL_LENGTH_MAX)})`;
  const command = shellCommand`quorate cancel ${id} -s ${node} ${tlsFlags}`;
  const hold = migration ? ", which also puts the database's migrations on hold" : '';
  return printable(
    `${client} holds the write lock, which it took ${Math.round(ageMs / 1_000)} s ago${last}. To end it, run "${command}"${hold}`,
  );
}

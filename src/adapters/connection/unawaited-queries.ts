// Keeps an ORM from committing half of a task that the application has not awaited. The client's own check at COMMIT comes
// too late: an ORM that has decided to commit refuses the task's next query itself, so the client never learns of it.
import { finishCalls, type Transaction, watchMethod } from '../../client/index.ts';
import { pause } from '../../common/base/index.ts';
import { nextTick, systemClock } from '../../common/platform/index.ts';

interface OrmTraits {
  /** Whether the ORM sends its queries from `process.nextTick`, as Prisma does. */
  readonly defersQueries?: boolean;
  /** Whether a callback that returns no promise commits by itself, as in Knex. */
  readonly hasManualCommits?: boolean;
}

/** Wraps an ORM's method for transactions as `watchMethod` does, and calls `finishQueries` before the ORM commits. */
export function watchCallbacks(owner: object, name: string, traits: OrmTraits = {}): void {
  watchMethod(owner, name, {
    hasManualCommits: traits.hasManualCommits === true,
    beforeCommit: (transaction) => finishQueries(transaction, traits),
  });
}

/**
 * Waits for the queries that were not awaited, also those that are still on their way through the ORM. Rolls back and
 * throws TX_UNFINISHED if one of them fails, or is followed by another.
 */
export async function finishQueries(
  transaction: Transaction<object>,
  { defersQueries }: OrmTraits = {},
): Promise<void> {
  // A turn of the event loop would serve every ORM, but would keep the write lock while other requests run.
  await (defersQueries === true ? pause(systemClock, 0) : afterMicrotasks());
  await finishCalls(transaction);
}

/** Resolves once no promise has a reaction left to run, however long their chains are. */
async function afterMicrotasks(): Promise<void> {
  // Only a tick that is scheduled from a microtask runs after all of them.
  await undefined;
  await new Promise<void>((resolve) => nextTick(resolve));
}

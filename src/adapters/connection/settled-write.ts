import { databaseHandleOf, type ResultSet, type Transactional } from '../../client/index.ts';
import { areLarge, LargeResults } from './large-results.ts';
import { perDatabase } from './per-database.ts';
import { hasOnlyCounters, lacksRounds, sendRecorded, type Write } from './recorded-batch.ts';
import { type Place, writeOrderOf } from './write-order.ts';

const largeResultsOf = perDatabase('large-results', () => new LargeResults());

export interface SettledWrite<D extends object> extends Write {
  /** Whether a write check must see it before the commit. */
  readonly isChecked: boolean;
  /** Runs it in a transaction, and calls `locked` as soon as that has the write lock. */
  readonly inTransaction: (locked: () => void) => Promise<ResultSet<D>[]>;
}

/**
 * Runs a write on `on` so that its results survive the loss of the answer. Small results are stored with the write, in one
 * request. Large ones would bloat the log, so they arrive in a transaction, before its commit.
 */
export function settledWrite<D extends object>(
  database: Transactional<D>,
  on: Transactional<D>,
  place: Place,
  write: SettledWrite<D>,
): Promise<ResultSet<D>[]> {
  const { statements, options, isChecked } = write;
  const large = largeResultsOf(database);
  const handle = databaseHandleOf(database);
  const { tracker } = handle.context;
  const hasResults = !hasOnlyCounters(write);
  // C dqlite stores no results at all.
  const cannotStore = (): boolean =>
    tracker.leading?.protocol === 'plain' || large.areExpected(statements);
  return handle.writeInSteps((step) =>
    writeOrderOf(database).attempt(place, database, {
      options,
      step,
      needsTransaction: () => isChecked || (hasResults && cannotStore()),
      needsRoundId: () => hasResults && !lacksRounds(tracker.leading),
      sendBatch: (round, options) =>
        step(() => sendRecorded(database, on, { statements, options }, round)),
      noteRefused: () => large.note(statements, true),
      runTransaction: async (locked) => {
        const results = await step(() => write.inTransaction(locked));
        large.note(statements, areLarge(results));
        return results;
      },
    }),
  );
}

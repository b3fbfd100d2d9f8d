import { BoundedCache } from '../../../common/base/index.ts';
import {
  encryptResults,
  RESULTS_KEY_BYTES,
  type ResultsWriter,
  STORED_RESULTS_BYTES_MAX,
} from '../../../common/wire/index.ts';
import type { Connection } from '../../engine/index.ts';
import type { MachineDatabase } from './machine-database.ts';
import type { WriterJob } from './writer-session.ts';

/** A client has one round at a time, and a refused one matters only until its batches have arrived. */
const REFUSED_ROUNDS_MAX = 1_000;

/** What the SQL functions for stored results know of the running batch (docs/spec/protocol-extension.md). */
export function resultsOfBatch(
  database: MachineDatabase,
  job: WriterJob,
  results: ResultsWriter,
): Connection['batchResults'] {
  return {
    encrypted: (key) =>
      key.length === RESULTS_KEY_BYTES
        ? encryptResults(key, results.finish(), job.rows)
        : undefined,
    mayBeStored: (round) => {
      if (database.refusedRounds?.get(round) !== undefined) return false;
      const bytes = job.rows.reduce((sum, { length }) => sum + length, results.finish().length);
      if (bytes <= STORED_RESULTS_BYTES_MAX) return true;
      database.refusedRounds ??= new BoundedCache(REFUSED_ROUNDS_MAX);
      database.refusedRounds.set(round, true);
      return false;
    },
  };
}

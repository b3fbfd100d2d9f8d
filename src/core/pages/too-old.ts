import { failure, type RequestFailure, SQLITE } from '../../common/base/index.ts';

/** The failure of a transaction whose old database version was discarded to free memory (S5). */
export const TOO_OLD: RequestFailure = failure(
  'SNAPSHOT_TOO_OLD',
  'the snapshot being read was discarded to free memory: retry, and keep reads short',
  { rawCode: SQLITE.ABORT, retryable: true },
);

/** The failure of a transaction whose version is gone when it moves to a reader (M36). */
export const SNAPSHOT_GONE: RequestFailure = {
  ...TOO_OLD,
  message:
    "the transaction's snapshot is gone, because its database was deleted or replaced, or memory was short: run the transaction again",
};

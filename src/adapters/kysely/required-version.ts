import * as kysely from 'kysely';
import { QuorateError } from '../../common/base/index.ts';

/** Throws if the installed Kysely is older than the range of peers, which not every package manager enforces. */
export function requireKyselyVersion(): void {
  // Kysely does not export its version. This function is the newest that the dialect calls.
  if ('markAsAbortedTransactionErrorOrThrow' in kysely) return;
  throw new QuorateError(
    'INVALID_ARGUMENT',
    'quorate/kysely needs Kysely 0.29.10 or newer, but an older version is installed. Run: npm install kysely@latest',
  );
}

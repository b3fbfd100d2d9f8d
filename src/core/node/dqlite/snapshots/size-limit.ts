import { LIMITS, QuorateError } from '../../../../common/base/index.ts';
import type { SendingNode } from '../../peers/transport.ts';

/* Serves C dqlite: its nodes lack the ability LARGE_DATABASES. */

/** Throws if a database is too large for a C node, which would receive it whole and refuse it, repeatedly. */
export async function refuseLarge({ calls }: SendingNode): Promise<void> {
  const { databases } = await calls.statistics();
  const large = databases.find(({ pages }) => pages > LIMITS.smallDatabasePages);
  if (large === undefined) return;
  throw new QuorateError(
    'DATABASE_TOO_LARGE',
    `the database ${large.name} is larger than 4 GiB, ` +
      'which a member that runs C dqlite cannot store; replace that member with a Quorate node',
  );
}

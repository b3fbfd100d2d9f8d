import type { CallOptions } from '../../client/index.ts';
import type { MigrationsReport } from '../../dashboard/public.ts';
import { describeNamespace, readOverviewWithFailures } from '../../migrations/index.ts';
import { withDatabase } from '../http-context.ts';
import type { Call } from './dashboard-call.ts';

const LOOK_MS = 5_000;

/** Reports what `quorate migrate status` shows. The request's flag `local` does the same as its `--local`. */
export const reportMigrations: Call = async (request, context, signal) => {
  const servers = context.nodeAddress();
  const target = { database: request.database, servers, tls: context.tlsFlags };
  const source: CallOptions = request.flag('local')
    ? { consistency: 'local', readFrom: servers }
    : { readFrom: 'any' };
  const overview = await withDatabase(context, target.database, (database) =>
    readOverviewWithFailures(database, undefined, { ...source, signal, timeoutMs: LOOK_MS }),
  );
  const namespaces: readonly MigrationsReport[] = overview.statuses.map((status) =>
    describeNamespace(status, overview, target),
  );
  return { namespaces };
};

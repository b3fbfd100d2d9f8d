import type { MigrationsReport } from '../../dashboard/public.ts';
import { describeNamespace, readOverviewWithFailures } from '../../migrations/index.ts';
import { withDatabase } from '../http-context.ts';
import type { Call } from './dashboard-call.ts';

const LOOK_MS = 5_000;

/** Returns the call that reports what `quorate migrate status` shows, or with 'local' what its `--local` shows. */
export function migrationsReporter(consistency?: 'local'): Call {
  return async (request, context, signal) => {
    const { database } = request;
    const target = { database, servers: context.nodeAddress(), tls: context.tlsFlags };
    const options = { consistency, readFrom: 'any', signal, timeoutMs: LOOK_MS };
    const overview = await withDatabase(context, database, (opened) =>
      readOverviewWithFailures(opened, undefined, options),
    );
    const namespaces: readonly MigrationsReport[] = overview.statuses.map((status) =>
      describeNamespace(status, overview, target),
    );
    return { namespaces };
  };
}

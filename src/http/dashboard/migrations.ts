import type { MigrationsReport } from '../../dashboard/public.ts';
import {
  migrateLine,
  participantName,
  pendingProgress,
  readOverview,
  withTargetOptions,
} from '../../migrations/index.ts';
import { withDatabase } from '../http-context.ts';
import type { Call } from './dashboard-call.ts';

const LOOK_MS = 5_000;

/** Reports a database's migrations and what blocks them, with the same wording as `quorate migrate status`. */
export const reportMigrations: Call = async (question, context, signal) => {
  const where = {
    database: question.database,
    servers: context.nodeAddress(),
    tls: context.tlsFlags,
  };
  const { statuses, waits } = await withDatabase(context, where.database, (database) =>
    readOverview(database, undefined, { signal, timeoutMs: LOOK_MS, readFrom: 'any' }),
  );
  const lines = statuses.map((status): MigrationsReport => {
    const { namespace, participants } = status;
    const own = waits.filter((wait) => wait.namespace === namespace);
    return {
      ...status,
      participants: participants.map((each) => ({ ...each, name: participantName(each) })),
      pending: status.pending.map((each) => ({ ...each, progress: pendingProgress(each) })),
      waits: own.map((wait) => ({
        migration: wait.migration,
        why: withTargetOptions(wait.why, namespace, where),
        who: wait.participants.map(participantName),
        commands: wait.commands.map((words) => migrateLine(words, namespace, where)),
      })),
    };
  });
  return { lines };
};

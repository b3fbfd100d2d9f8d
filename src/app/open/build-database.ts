import { createClient } from '../../client/index.ts';
import { notReady, QuorateError, type Readiness } from '../../common/base/index.ts';
import { SystemRandom, systemClock } from '../../common/platform/index.ts';
import { openQueues } from '../../queue/index.ts';
import { type Checked, whyUnhealthy } from '../monitoring/checked.ts';
import type { ApplicationDatabase } from './open-options.ts';
import { log } from './process-cluster.ts';

const REFUSAL =
  "the database cannot be used during next build. Render this page on request: call await connection() from 'next/server' before the query";

/**
 * Returns a handle that adapters accept, but that has no network. A build evaluates modules in several workers, perhaps
 * with the variables of production, so it must neither start a node nor apply a migration.
 */
export function databaseDuringBuild(name: string): ApplicationDatabase & Checked {
  const client = createClient({
    network: { dial: () => Promise.reject(new QuorateError('NOT_SUPPORTED', REFUSAL)) },
    servers: ['127.0.0.1:1'],
    clock: systemClock,
    random: new SystemRandom(),
    keepsAlive: false,
    openQueues,
  });
  const readiness = async (): Promise<Readiness> => notReady(REFUSAL);
  const checkedInstance = { readiness, whyUnavailable: whyUnhealthy, logger: log };
  return Object.assign(client.database(name), { readiness, checkedInstance });
}

import process from 'node:process';
import { schemaAccess } from '../../client/index.ts';
import type { Database, DatabaseOptions } from '../../client/public.ts';
import {
  type Logger,
  messageOf,
  Notice,
  notReady,
  pause,
  QuorateError,
  type Readiness,
  SERVING,
} from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import type { CheckedInstance } from '../../health/index.ts';
import { asOperator } from '../../migrations/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import { loggerFor } from '../logging.ts';
import { PROBE_MS, whyUnhealthy } from '../monitoring/checked.ts';
import type { WatchingNode } from '../running-node.ts';
import { variablesOf } from '../variables/cluster-variables.ts';
import { logSinkOf } from '../variables/node-variables.ts';
import { endAfterFailure } from './failed-node.ts';
import type { MigratedImages } from './migrated-images.ts';

const RETRY_MS = 100;

/** Logs what `openDatabase` itself has to say, where the node logs. */
export const log: Logger = (level, message, fields) => {
  const logger = loggerFor(logSinkOf(variablesOf(process.env)));
  logger(level, message, fields);
};

/** The one node or client behind all calls of `openDatabase` in a process. */
export interface ProcessCluster extends Pick<CheckedInstance, 'whyUnavailable'> {
  readonly isDevelopment?: boolean;
  /** Only the temporary node of tests has these. */
  readonly images?: MigratedImages;
  database(name: string, options: DatabaseOptions): Database;
  /** Resolves once the cluster answers, however long that takes. Throws errors that waiting does not solve. */
  reached(database: Database): Promise<void>;
  /** Resolves once `db.local` shows all that was committed before. Missing for a client. */
  copied?(database: Database): Promise<void>;
  /** Never rejects. */
  readiness(database: Database): Promise<Readiness>;
  close(): Promise<void>;
}

export function clusterOfNode(node: WatchingNode): ProcessCluster {
  const { readiness, whyUnavailable } = node.checkedInstance;
  return {
    database: (name, options) => node.database(name, options),
    reached: () => node.readyAsMember(),
    copied: async (database) => node.readyWithData(await untilAnswered(database)),
    readiness,
    whyUnavailable,
    close: () => node.close(),
  };
}

/**
 * Like `clusterOfNode`, but the node and the process end together. Signals are left to the framework, which knows when
 * its requests have finished. It then exits without asking anyone, so the node hands over during the event 'exit'.
 */
export function clusterOfMember(node: WatchingNode): ProcessCluster {
  let hasFailed = false;
  const onExit = (): void => {
    if (hasFailed) process.exitCode = 1;
    else node.closeAtExit();
  };
  process.once('exit', onExit);
  node.on('stopped', ({ reason }) => {
    if (hasFailed) return;
    hasFailed = true;
    log('error', `ending this process, because its node has stopped: ${reason}`);
    endAfterFailure();
  });
  const close = async (): Promise<void> => {
    await node.close({ handover: !hasFailed });
    if (!hasFailed) process.off('exit', onExit);
  };
  return { ...clusterOfNode(node), close };
}

export function clusterOfClient(client: ClusterClient): ProcessCluster {
  return {
    database: (name, options) => client.database(name, options),
    async reached(database) {
      await untilAnswered(database);
    },
    readiness: (database) =>
      probe(database).then(
        () => SERVING,
        (error: unknown) => notReady(messageOf(error)),
      ),
    whyUnavailable: whyUnhealthy,
    close: () => client.close(),
  };
}

/**
 * A linearizable read needs a leader with a majority, and valid credentials. This one is exempt from schema checks.
 * Returns its log index.
 */
async function probe(database: Database): Promise<number> {
  const observer = schemaAccess(database).observer();
  asOperator(observer);
  try {
    const options = { consistency: 'linearizable', timeoutMs: PROBE_MS } as const;
    return (await observer.execute('select 1', [], options)).index;
  } finally {
    await observer.close();
  }
}

async function untilAnswered(database: Database): Promise<number> {
  const notice = new Notice(systemClock, log);
  for (;;) {
    try {
      return await probe(database);
    } catch (error) {
      if (!(error instanceof QuorateError && error.retryable)) throw error;
      notice.log(`waiting for the cluster: ${error.message}`);
      await pause(systemClock, RETRY_MS);
    }
  }
}

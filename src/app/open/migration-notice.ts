import type { Database } from '../../client/public.ts';
import { ignoreFailure } from '../../common/base/index.ts';
import { sleep, systemClock } from '../../common/platform/index.ts';
import { log } from './process-cluster.ts';

const FIRST_MS = 5_000;
const REPEAT_MS = 15_000;

/**
 * Waits for `migrating`, and meanwhile logs which migration that takes. The application does not listen yet, so its
 * instance would look hung. The progress comes from the database, since another instance may do the work.
 */
export async function withMigrationNotice(
  database: Database,
  migrating: Promise<void>,
): Promise<void> {
  const done = new AbortController();
  // The abort ends it.
  logProgress(database, done.signal).catch(() => undefined);
  await migrating.finally(() => done.abort());
}

async function logProgress(database: Database, signal: AbortSignal): Promise<never> {
  for (let pauseMs = FIRST_MS; ; pauseMs = REPEAT_MS) {
    await sleep(systemClock, pauseMs, signal);
    const namespaces = (await database.schema?.status().catch(ignoreFailure)) ?? [];
    const [next] = namespaces.flatMap(({ pending }) => pending);
    if (next === undefined || signal.aborted) continue;
    const progress = next.done > 0 ? `: ${next.done} rows done` : '';
    log('warn', `waiting for the migration ${next.name} of ${database.name}${progress}`);
  }
}

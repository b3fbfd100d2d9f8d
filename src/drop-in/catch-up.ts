import type { Database } from '../client/index.ts';

const WAIT_MS = 5_000;

/**
 * Makes a handle with the consistency 'session' see what earlier instances have written, such as their record of a
 * migration. Without a leader it gives up, since that level keeps reading during an outage.
 */
export async function catchUp(database: Database): Promise<void> {
  const options = { consistency: 'linearizable', timeoutMs: WAIT_MS } as const;
  await database.first('SELECT count(*) FROM sqlite_schema', [], options).catch(() => undefined);
}

import { CLAIMS_DATABASE } from '../../common/base/index.ts';
import { sleep, timeLimit } from '../../common/platform/index.ts';
import { CLUSTER_NAME } from '../schedule/claims.ts';
import type { BackupContext } from '../schedule/make-backup.ts';
import { findArchiveEnd } from './archive-end.ts';

const TICK_MS = 1_000;
/** An election is over sooner, so that it costs no listing of the destination. */
const LEADERLESS_MS = 3_000;
/** Pause between two listings. The archive grows if the other members are only cut off from this one. */
const REPEAT_MS = 15_000;
const SEARCH_MS = 30_000;

/** While the node has no leader, reports in its status how far the backups reach. Ends with `signal`, and never rejects. */
export async function watchArchive(context: BackupContext, signal: AbortSignal): Promise<void> {
  const { node, platform, storage, schedule } = context;
  const { clock } = platform;
  let dueAt = clock.now() + LEADERLESS_MS;
  let isReported = false;
  while (!signal.aborted) {
    const status = await node.status().catch(() => undefined);
    if (status?.leader !== undefined || (status?.memberRole ?? 'spare') === 'spare') {
      if (isReported) node.updateReport({ archive: undefined });
      isReported = false;
      dueAt = clock.now() + LEADERLESS_MS;
    } else if (clock.now() >= dueAt) {
      const limit = timeLimit(SEARCH_MS, signal);
      const cluster = await clusterName(context, limit);
      const archive = await findArchiveEnd({ ...schedule, to: storage.url }, cluster, limit);
      if (signal.aborted) return;
      node.updateReport({ archive });
      isReported = true;
      dueAt = clock.now() + REPEAT_MS;
    }
    await sleep(clock, TICK_MS, signal).catch(() => undefined);
  }
}

/** Returns undefined if this node's data is from before the first backup, or cannot be read. */
async function clusterName(
  { client, node }: BackupContext,
  signal: AbortSignal,
): Promise<string | undefined> {
  const options = { consistency: 'local', readFrom: node.address, signal } as const;
  const claims = client.database(CLAIMS_DATABASE);
  const row = await claims.first(CLUSTER_NAME, [], options).catch(() => undefined);
  await claims.close();
  return row && String(row.name);
}

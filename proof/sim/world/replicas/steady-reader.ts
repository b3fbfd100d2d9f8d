import { createClient } from '../../../../src/client/index.ts';
import { pause, QuorateError } from '../../../../src/common/base/index.ts';
import type { StartedNode } from '../process.ts';

/** Short enough for the lease to be kept. */
const LONGEST_PAUSE_MS = 600;
const CALL_MS = 300;

/**
 * Reads at the level `lease` for as long as the replica runs, since the workloads alone read too rarely to keep a lease.
 * The version of each answer is checked where it leaves the node (`world/watched-services`).
 */
export async function readSteadily(
  started: StartedNode,
  address: string,
  name: string,
): Promise<void> {
  const { node, network, clock, random } = started;
  const database = createClient({ network, clock, random, servers: [address] }).database(name);
  const options = { consistency: 'lease', readFrom: address, timeoutMs: CALL_MS } as const;
  while (clock.alive) {
    await pause(clock, random.float() * LONGEST_PAUSE_MS);
    if (node.freshness().state !== 'attached') continue;
    await database.query('SELECT max(rowid) FROM t', [], options).catch((error: unknown) => {
      // Only the workloads know which refusals are right, as during a migration or a restore.
      if (!(error instanceof QuorateError)) throw error;
    });
  }
}

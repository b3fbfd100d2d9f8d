import type { Client } from '../../../src/client/index.ts';
import { expectQuorateError } from '../workloads/index.ts';
import { DATABASE, type World } from './world.ts';

const HOSTS = ['reader-1', 'reader-2', 'reader-3'];
const LONGEST_PAUSE_MS = 80;
const CALL_MS = 500;
/** How long a remote client lives. In time it meets the other nodes, which would tell it of each new leader at once. */
const LIFE_MS = 3_000;

/**
 * Runs clients that do nothing but linearizable reads, remotely or on a replica, until `isOver`. The workloads alone read
 * too rarely to rely on the followers between two faults. Each answer is checked where the client returns it (M38).
 */
export async function runSteadyClients(world: World, isOver: () => boolean): Promise<void> {
  const { fleet, scheduler } = world;
  const run = async (host: string): Promise<void> => {
    const embedded = world.onReplica(host);
    if (embedded !== undefined) await readSteadily(world, host, embedded, isOver);
    for (let life = 1; !isOver(); life++) {
      const name = `${host}.${life}`;
      const servers = fleet.leader === undefined ? fleet.addresses : [fleet.leader.address];
      const end = scheduler.now() + LIFE_MS;
      const hasEnded = (): boolean => isOver() || scheduler.now() >= end;
      await readSteadily(world, name, world.client(name, { servers }), hasEnded);
    }
  };
  await Promise.all(HOSTS.map(run));
}

async function readSteadily(
  world: World,
  host: string,
  client: Client,
  isOver: () => boolean,
): Promise<void> {
  const { invariants } = world;
  const random = world.stream(`pauses of ${host}`);
  const database = client.database(DATABASE, { timeoutMs: CALL_MS });
  while (!isOver()) {
    await world.sleep(random.float() * LONGEST_PAUSE_MS);
    const changedAt = invariants.lastChange(DATABASE);
    try {
      const { executedBy, index } = await database.execute('SELECT count(*) FROM sqlite_schema');
      invariants.hasRead(executedBy.id, DATABASE, index, changedAt);
    } catch (error) {
      expectQuorateError(error);
    }
  }
  await client.close();
}

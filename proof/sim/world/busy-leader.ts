import type { Database, DatabaseConnection } from '../../../src/client/index.ts';
import { type Random, randomBelow } from '../../../src/common/base/index.ts';
import { betweenMagnitudes } from '../twins/statement-times.ts';
import type { Client } from '../workloads/index.ts';
import { isolate } from './partitions.ts';
import type { SimulatedProcess } from './process.ts';
import { DATABASE, type World } from './world.ts';

const POLL_MS = 20;
const READ_EVERY_MS = 300;
/** How often the slow statement is one of these on a dedicated connection, rather than whatever a client sends first. */
const OWN_STATEMENT_SHARE = 0.6;
const STATEMENTS = [
  'SELECT v FROM t WHERE id = 0',
  'SELECT count(*) FROM t',
  'DELETE FROM t WHERE id = -1',
];
/** Each step is awaited for at most this many election timeouts, and the slow statement takes up to as many. */
const TIMEOUTS_MAX = 8;

export interface Scene {
  readonly world: World;
  readonly clients: readonly Client[];
  readonly random: Random;
  /** Whether the faults have ended. */
  isOver(): boolean;
}

/**
 * Replaces a leader without its knowledge, and keeps one of its threads busy while it finds out:
 * 1. `old` becomes the leader, and is cut off from the other nodes;
 * 2. they elect a new leader, which commits a write;
 * 3. the clients send operations to `old`, of which one is slow;
 * 4. the partition ends, and `old` is elected again, or gets a read lease as a follower.
 */
export async function deposeBusyLeader(scene: Scene, old: SimulatedProcess): Promise<void> {
  const { world, clients, random, isOver } = scene;
  const { network, fleet, profile, scheduler } = world;
  const longestMs = TIMEOUTS_MAX * profile.electionTimeoutMs;
  const leads = (): boolean => old.node?.isLeader() === true;
  const until = async (isDone: () => boolean): Promise<void> => {
    const deadline = scheduler.now() + longestMs;
    while (!isDone() && !isOver() && scheduler.now() < deadline) await world.sleep(POLL_MS);
  };
  const rush = (): void => {
    const draw = random.float();
    for (const client of clients) client.rush(draw);
  };
  const elect = (): Promise<unknown> =>
    world.admin.cluster.transfer(old.id, { timeoutMs: longestMs }).catch(() => undefined);

  if (!leads()) {
    await elect();
    // The clients find their new leader.
    rush();
    await world.sleep(profile.electionTimeoutMs);
  }
  if (!leads() || isOver()) return;
  for (const client of clients) client.hold();
  const database = world.admin.database(DATABASE, { timeoutMs: 3 * longestMs });
  const connection = await connectionWithPragma(database, longestMs);
  await world.sleep(profile.electionTimeoutMs);
  const cuts = isOver() ? [] : isolate(fleet.addresses, old.address);
  for (const [from, to] of cuts) network.cut(from, to);

  const successor = () => fleet.processes.find((each) => each !== old && each.node?.isLeader());
  await until(() => successor() !== undefined);
  await writeThrough(world, successor()?.address, longestMs);

  let isBusy = false;
  const ms = betweenMagnitudes(random, 2 * profile.electionTimeoutMs, longestMs);
  const begins = (): void => {
    isBusy = true;
  };
  const thread = old.statementTimes[random.float() < 0.9 ? 'sql' : 'reader'];
  if (!isOver()) thread.slowDownNext({ ms, begins });
  if (random.float() < OWN_STATEMENT_SHARE) {
    // The simulator compares the version of each answer with the log, so nobody needs to look at this one.
    const consistency = random.float() < 0.7 ? 'lease' : 'linearizable';
    const sql = STATEMENTS[randomBelow(random, STATEMENTS.length)];
    connection?.execute(sql, [], { consistency }).catch(() => undefined);
    await world.sleep(POLL_MS);
  }
  rush();
  await until(() => isBusy || !leads());

  for (const [from, to] of cuts) network.mend(from, to);
  world.note(`mended: ${old.address}, which is ${isBusy ? 'busy' : 'idle'}`);
  await until(() => !leads());
  const end = scheduler.now() + (isBusy ? ms : 0);
  if (!isOver() && random.float() < 0.5) await elect();
  // Reads make the node ask for a lease, although they cannot be answered while it is busy.
  const options = {
    consistency: 'lease',
    readFrom: old.address,
    timeoutMs: READ_EVERY_MS,
  } as const;
  while (!isOver() && scheduler.now() < end) {
    database.query('SELECT 1', [], options).catch(() => undefined);
    await world.sleep(READ_EVERY_MS);
  }
  await database.close();
}

async function connectionWithPragma(
  database: Database,
  timeoutMs: number,
): Promise<DatabaseConnection | undefined> {
  try {
    const connection = await database.connection({ timeoutMs });
    await connection.execute('PRAGMA recursive_triggers = ON', [], { timeoutMs });
    return connection;
  } catch {
    return undefined;
  }
}

/** Changes the database through a new client, because the others still believe in the old leader. */
async function writeThrough(
  world: World,
  address: string | undefined,
  timeoutMs: number,
): Promise<void> {
  if (address === undefined) return;
  const client = world.client('newcomer', { servers: [address] });
  const sql = 'INSERT OR REPLACE INTO t VALUES (0, -1, ?)';
  await client
    .database(DATABASE)
    .execute(sql, [world.scheduler.now()], { timeoutMs })
    .catch(() => undefined);
  await client.close();
}

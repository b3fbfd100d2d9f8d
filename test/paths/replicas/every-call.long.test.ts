import { beforeAll, expect, test } from 'vitest';
import { LAGGING_MS } from '../../../src/client/in-process/lag-watch.ts';
import type { Client } from '../../../src/client/index.ts';
import type { NodeId } from '../../../src/common/base/index.ts';
import { REPLICA_LIMITS } from '../../../src/core/node/replicas/limits.ts';
import { everyCall } from './calls.ts';
import { DATABASE, FOLLOWER, LEADER, REPLICA, type Trial, World } from './world.ts';

/** Two runs differ by this much, since a write may arrive at any moment of a call, and each message has some jitter. */
const NOISE_MS = 3;
const LAG_MS = 60;
const FAR_BEHIND_MS = REPLICA_LIMITS.behindMs + 1_000;

interface Situation {
  readonly node: NodeId;
  /** What the node reports of itself and of its data, before each call. */
  readonly states: readonly [replica: string | undefined, data: string];
  /** True if reads, and the calls that begin with one, may wait for the node. */
  readonly readsWait?: boolean;
  arrange(world: World): Promise<void>;
}

function statesOf({ cluster }: World, id: NodeId): Situation['states'] {
  const node = cluster.node(id);
  return [node.status().replica?.state, node.freshness().state];
}

async function startCurrent(world: World): Promise<void> {
  await world.startReplica();
  await world.cluster.when(() => statesOf(world, REPLICA)[0] === 'current');
}

/** Fills the log with writes to another database, which is gone afterwards. */
async function writeElsewhere(
  world: World,
  count: number,
  everyMs: number,
  bytes: number,
): Promise<void> {
  const files = world.connect().database('files');
  await world.until(files.execute('create table file (content)'));
  for (let i = 0; i < count; i++) {
    const written = files.execute('insert into file values (randomblob(?))', [bytes]);
    await world.until(Promise.all([written, world.sleep(everyMs)]));
  }
  await world.until(files.deleteDatabase());
}

/** Lets the log trickle to the replica, and puts more into it than will arrive during the test. */
async function throttle(world: World): Promise<void> {
  const [leader, replica] = [world.addressOf(LEADER), world.addressOf(REPLICA)];
  world.cluster.network.narrow((from, to) => from === leader && to === replica, 20);
  await writeElsewhere(world, 100, 0, 8_000);
}

const SITUATIONS: Record<string, Situation> = {
  'a current replica': { node: REPLICA, states: ['current', 'attached'], arrange: startCurrent },
  'a replica that is making its first copy': {
    node: REPLICA,
    states: ['copying', 'unusable'],
    async arrange(world) {
      await throttle(world);
      await world.startReplica();
    },
  },
  'a replica that has fallen far behind': {
    node: REPLICA,
    states: ['copying', 'behind'],
    async arrange(world) {
      await startCurrent(world);
      world.cluster.process(REPLICA).sqlDelayMs = FAR_BEHIND_MS;
      // The replica will apply these writes one by one during the calls, as while it replays a long log.
      await writeElsewhere(world, FAR_BEHIND_MS / 30, 30, 1);
    },
  },
  'a replica that is refused the log': {
    node: REPLICA,
    states: ['forwarding', 'unusable'],
    async arrange(world) {
      const leader = world.cluster.node(LEADER);
      const follow = leader.follow.bind(leader);
      leader.follow = (question) => ({ ...follow({ ...question, leaves: true }), refusal: 'no' });
      await world.startReplica();
    },
  },
  'a replica that is cut off': {
    node: REPLICA,
    states: ['cut-off', 'attached'],
    readsWait: true,
    async arrange(world) {
      await startCurrent(world);
      world.cluster.isolate(REPLICA);
    },
  },
  'a lagging replica': {
    node: REPLICA,
    states: ['current', 'attached'],
    readsWait: true,
    async arrange(world) {
      await startCurrent(world);
      world.cluster.process(REPLICA).sqlDelayMs = LAG_MS;
    },
  },
  'a lagging voter': {
    node: FOLLOWER,
    states: [undefined, 'attached'],
    readsWait: true,
    async arrange(world) {
      world.cluster.process(FOLLOWER).sqlDelayMs = LAG_MS;
    },
  },
};

async function tryAll(
  world: World,
  client: Client,
  check: () => void,
): Promise<Map<string, Trial>> {
  const application = { world, client, db: client.database(DATABASE) };
  const trials = new Map<string, Trial>();
  // The first transaction opens the connections, and finds out whether the node is lagging.
  const calls = [
    ['first', () => application.db.transaction(async () => 0)] as const,
    ...everyCall(),
  ];
  for (const [name, call] of calls) {
    check();
    const trial = await world
      .besideWriter(() => call(application))
      .catch((cause: unknown) => {
        throw new Error(`${name} has failed`, { cause });
      });
    trials.set(name, trial);
  }
  world.cluster.expectNoneStopped();
  return trials;
}

let throughConnect: Map<string, Trial>;

beforeAll(async () => {
  const world = await World.start();
  throughConnect = await tryAll(world, world.connect(), () => undefined);
});

test.for(Object.entries(SITUATIONS))(
  'on %s, every call gives the result of connect(), and holds up a writer no longer',
  async ([, { node, states, readsWait, arrange }]) => {
    const world = await World.start();
    await arrange(world);
    await world.cluster.when(() => `${statesOf(world, node)}` === `${states}`, 20_000);
    const checkStates = (): void => expect(statesOf(world, node)).toEqual(states);
    const trials = await tryAll(world, world.clientOn(node), checkStates);
    const faults: string[] = [];
    for (const [name, expected] of throughConnect) {
      const { result, tookMs, writerMs } = trials.get(name) as Trial;
      expect.soft(result, name).toEqual(expected.result);
      const graceMs = name === 'first' && readsWait ? LAGGING_MS : 0;
      if (writerMs > expected.writerMs + NOISE_MS + graceMs)
        faults.push(
          `${name}: a write took ${writerMs.toFixed(1)} ms, and not ${expected.writerMs.toFixed(1)}`,
        );
      const mayWait = readsWait && !/^(write|pipelined|deferred|concurrent)\./.test(name);
      if (!mayWait && tookMs > 1.5 * expected.tookMs + NOISE_MS + LAGGING_MS)
        faults.push(
          `${name}: it took ${tookMs.toFixed(1)} ms, and not ${expected.tookMs.toFixed(1)}`,
        );
    }
    expect(faults).toEqual([]);
  },
);

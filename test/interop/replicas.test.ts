import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  connect,
  type Database,
  type QuorateNode,
  type ReplicaOptions,
  startNode,
} from '../../dist/index.js';
import { lead, votersAmong } from '../support/processes/members.ts';
import { eventually, freeAddress, freePort, NodeProcess } from '../support/processes/processes.ts';
import { SOON, untilForwarding } from '../support/processes/replicas.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';

const root = directoryForFile('interop-replicas');
const TIMERS = ['--election-timeout', '5000', '--heartbeat', '100'];

async function start(node: NodeProcess): Promise<NodeProcess> {
  onTestFinished(async () => {
    await node.stop('SIGKILL');
  });
  await node.start();
  return node;
}

async function startReplica(
  servers: readonly string[],
  place: Pick<ReplicaOptions, 'address' | 'bind'> = {},
): Promise<QuorateNode> {
  const replica = await startNode({
    ...place,
    replica: true,
    join: servers,
    dir: root,
    electionTimeoutMs: 5_000,
    heartbeatMs: 100,
    log: () => undefined,
  });
  onTestFinished(() => replica.close());
  return replica;
}

/** Checks that the replica and a client see each other's writes. */
async function expectAgreement(replica: QuorateNode, client: Database): Promise<void> {
  const db = replica.database('app');
  await client.execute('create table if not exists t (id integer primary key)');
  const [INSERT, NEWEST] = ['insert into t default values', 'select max(id) as id from t'];
  for (const consistency of ['linearizable', 'lease', 'session', 'local'] as const) {
    const own = await db.transaction((tx) => tx.execute(INSERT));
    expect((await client.first(NEWEST))?.id).toBe(Number(own.lastInsertRowid));
    const id = Number((await client.execute(INSERT)).lastInsertRowid);
    const read = async () => (await db.first(NEWEST, [], { consistency }))?.id;
    if (consistency === 'session' || consistency === 'local')
      await expect.poll(read, SOON).toBe(id);
    else expect(await read()).toBe(id);
  }
}

it('replicas and leaders of this and the previous release work in each combination', async () => {
  const { program: earlier } = await buildRelease(PREVIOUS_RELEASE, join(root, 'earlier'));
  const ports = [await freePort(), await freePort(), await freePort()];
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const [oldLeader, newLeader] = peers;
  const flags = [...TIMERS, '--peers', peers.join()];
  const listening = await startReplica(peers);
  // This client knows only the replica, and connects before that has found a leader.
  await using early = connect({ servers: [listening.address], database: 'app' });
  await early.cluster.status(listening.address);
  await Promise.all(
    [earlier, undefined, earlier].map((program, at) =>
      start(NodeProcess.inPlace(ports[at], join(root, `mixed-${at}`), flags, program)),
    ),
  );
  await votersAmong(peers.join(), 3);
  await using client = connect({ servers: peers, database: 'app' });
  await client.execute('create table t (id integer primary key)');
  const replicaFlags = [...TIMERS, '--replica', '--join', peers.join()];
  const oldReplica = await start(
    NodeProcess.inPlace(await freePort(), join(root, 'old-replica'), replicaFlags, earlier),
  );
  // Its address is that of a port mapping which leads nowhere.
  const hidden = await startReplica(peers, {
    address: await freeAddress(),
    bind: await freeAddress(),
  });
  const expectToFollow = async (): Promise<void> => {
    const { index, lastInsertRowid } = await client.execute('insert into t default values');
    const newest = (replica: QuorateNode) =>
      replica.database('app').local?.get('select max(id) as id from t')?.id;
    for (const replica of [listening, hidden])
      await expect.poll(() => newest(replica), SOON).toBe(Number(lastInsertRowid));
    await expect
      .poll(async () => (await client.cluster.status(oldReplica.address)).applied, SOON)
      .toBeGreaterThanOrEqual(index);
  };

  for (const leader of [newLeader, oldLeader, newLeader]) {
    await lead(client, leader);
    await expectToFollow();
    await expectAgreement(listening, early);
  }
  expect(await client.cluster.members()).toHaveLength(3);
});

it('a replica forwards to a cluster with C nodes, whoever leads it', async ({ skip }) => {
  const program = join(root, 'c-node');
  const missing = await buildCNode(program);
  if (missing !== undefined && !interoperabilityRequired) skip(missing);
  const startC = async (id: number): Promise<NodeProcess> => {
    mkdirSync(join(root, `c${id}`));
    return await start(NodeProcess.c(program, id, await freePort(), join(root, `c${id}`), 300));
  };
  const [c1, c2] = [await startC(1), await startC(2)];
  await using client = connect({ servers: [c1.address], database: 'app' });
  const addVoter = async ({ id, address }: NodeProcess): Promise<void> => {
    await eventually('a leader', () => client.cluster.leader());
    await client.cluster.add(BigInt(id), address);
    await client.cluster.assign(BigInt(id), 'voter');
  };
  await addVoter(c2);
  const replica = await startReplica([c2.address]);
  await untilForwarding(replica, 'C dqlite');
  await expectAgreement(replica, client);

  const flags = [...TIMERS, '--roles', 'manual', '--start', 'wait'];
  const q3 = await start(NodeProcess.quorate(3, await freePort(), join(root, 'q3'), flags));
  await addVoter(q3);
  await lead(client, q3.address);
  await untilForwarding(replica, 'all its members run Quorate');
  await expectAgreement(replica, client);

  // The client's connections from the first term of c1 have lost their database by now.
  for (const { address } of [c2, c1]) {
    await lead(client, address);
    await expectAgreement(replica, client);
  }
  expect(await client.cluster.members()).toHaveLength(3);
});

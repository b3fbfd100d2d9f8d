import { afterEach, beforeEach, expect, test } from 'vitest';
import { routesOf } from '../../../../proof/sim/twins/bottlenecks.ts';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { lacking } from '../../../../proof/sim/twins/lacking.ts';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import { encodeRaftConnect, NO_ADDRESS } from '../../../common/wire/index.ts';

const REPLICA = 9n;
const PRIVATE = '192.168.0.2:9001';
let cluster = new Cluster();
/** The number of connections that were opened to `PRIVATE`. */
let dials = 0;

const stateOf = (id = REPLICA) => cluster.node(id).status().replica?.state;
const listed = () => cluster.leader()?.status().replicas ?? [];

async function write(value: number): Promise<void> {
  const leader = cluster.leader()?.status().id ?? 1n;
  expect((await cluster.execute(leader, `SET a ${value}`)).result.kind).toBe('done');
}

async function launch(id: bigint, natHost?: string): Promise<void> {
  const process = cluster.process(id, natHost === undefined ? undefined : PRIVATE);
  process.natHost = natHost;
  process.replicaOf = [cluster.process(1n).address];
  await cluster.start(id, 'wait');
}

async function expectToFollow(value: number, id = REPLICA): Promise<void> {
  await write(value);
  const isFollowing = () => listed().some((each) => each.id === id && each.lag === 0);
  await cluster.when(() => isFollowing() && stateOf(id) === 'current');
  expect((await cluster.execute(id, 'SELECT a')).rows).toBe(`${value}`);
}

/** Nothing passes on the old connections any more, and neither side is told. */
function changeIpAddress(from: string, to: string): void {
  cluster.network.blackhole(routesOf(from));
  cluster.process(REPLICA).natHost = to;
}

beforeEach(async () => {
  cluster = new Cluster();
  cluster.snapshot = { entries: 40, trailing: 5 };
  dials = 0;
  await cluster.network.at(PRIVATE).listen(PRIVATE, () => dials++);
  await cluster.three();
  for (let value = 50; value > 0; value--) await write(value);
});
afterEach(() => cluster.expectNoneStopped());

test('replicas behind different NATs get snapshot and log, although they have the same address', async () => {
  const ids = [9n, 10n, 11n];
  for (const id of ids) await launch(id, `nat-${id}`);
  for (const id of ids) await expectToFollow(Number(id), id);
  expect(listed().map(({ address }) => address)).toEqual([PRIVATE, PRIVATE, PRIVATE]);
  for (const id of ids) expect(cluster.node(id).status().counters.snapshotsInstalled).toBe(1);
  expect(dials).toBe(0);
  await cluster.until(cluster.node(1n).transfer(2n));
  for (const id of ids) await expectToFollow(Number(id) + 10, id);
});

test('a replica whose IP address changes dials again, and needs no new copy', async () => {
  await launch(REPLICA, 'first');
  await expectToFollow(1);
  changeIpAddress('first', 'second');
  await expectToFollow(2);
  expect(cluster.node(REPLICA).status().counters.snapshotsInstalled).toBe(1);
});

test('the leader gives up a snapshot that it was sending to the old IP address', async () => {
  await launch(REPLICA, 'first');
  cluster.network.narrow((_, to) => to === 'first', 5);
  await cluster.when(() => cluster.node(REPLICA).status().work.length > 0);
  changeIpAddress('first', 'second');
  await expectToFollow(2);
  expect(cluster.node(1n).status().work).toEqual([]);
});

test('a snapshot that a former leader has left on a dead connection keeps out no other', async () => {
  await launch(REPLICA, 'first');
  cluster.network.narrow((_, to) => to === 'first', 5);
  await cluster.when(() => cluster.node(REPLICA).status().work.length > 0);
  changeIpAddress('first', 'second');
  await cluster.until(cluster.node(1n).transfer(2n));
  await cluster.when(() => cluster.leader() !== undefined);
  await expectToFollow(2);
});

test("a replica does not follow another cluster that answers at its leader's address", async () => {
  await cluster.crash(1n);
  cluster.process(8n, cluster.process(1n).address);
  const stranger = await cluster.start(8n, 'bootstrap');
  // The replica's host has a tunnel to a follower, which still names the first member.
  const follower = cluster.process(2n);
  const named = { id: 1n, address: cluster.process(1n).address };
  await cluster.crash(2n);
  follower.services = (node) => lacking(0n, node, { leaderHint: () => named });
  await cluster.start(2n, 'resume');
  cluster.process(REPLICA).replicaOf = [follower.address];
  await cluster.start(REPLICA, 'wait');
  await cluster.run(2_000);
  expect([stranger.isLeader(), stranger.status().replicas]).toEqual([true, undefined]);
});

test('a replica that answers no heartbeat shows that it is alive, and a lost one does not', async () => {
  const disk = new SimulatedDisk({ random: cluster.random, clock: cluster.scheduler });
  cluster.process(REPLICA, PRIVATE).disk = disk;
  await launch(REPLICA, 'nat');
  await expectToFollow(1);
  disk.hang('all');
  await write(2);
  await cluster.run(50);
  expect(await cluster.until(cluster.node(1n).staysSilent(REPLICA))).toBe(false);
  cluster.network.blackhole(routesOf('nat'));
  expect(await cluster.until(cluster.node(1n).staysSilent(REPLICA))).toBe(true);
  expect(dials).toBe(0);
});

test('a leader closes the connection of a replica that it has not admitted', async () => {
  const dialled = cluster.network.at('nat').dial(cluster.process(1n).address, 100);
  const connection = await cluster.until(dialled);
  let [received, isClosed] = [0, false];
  connection.start({ data: ({ length }) => (received += length), close: () => (isClosed = true) });
  connection.write(encodeRaftConnect(REPLICA, NO_ADDRESS));
  await cluster.when(() => isClosed);
  expect(received).toBe(0);
});

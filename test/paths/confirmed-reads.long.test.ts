// Reads that a follower confirms for a client or a replica (M38), and those of an only voter (M39), in simulated time.
import { describe, expect, test } from 'vitest';
import { APP, REPLICA, type Reader, ReadingCluster } from '../support/node/reading-cluster.ts';

const ROUND_TRIP_MS = 100;
const FOLLOWERS = [2n, 3n];

/**
 * Each has the most round trips that a read takes if the leader confirms it. That is two, and a wait for a round
 * that is under way. A replica also waits for its previous question, which it asks to learn the age of its data.
 */
const READERS: [string, (cluster: ReadingCluster) => Promise<Reader>, number][] = [
  ['a client', async (cluster) => cluster.connected(), 2.5],
  ['a replica', (cluster) => cluster.onReplica(), 4],
];

/** Returns how many round trips the slowest of some reads takes, to one decimal place. */
async function roundTripsOf(cluster: ReadingCluster, reader: Reader): Promise<number> {
  cluster.setRoundTrip(ROUND_TRIP_MS);
  await cluster.warmUp(reader);
  return Math.round((10 * (await cluster.slowestOf(12, reader))) / ROUND_TRIP_MS) / 10;
}

/** Makes sure that the reads of a test take the path that it is about. */
async function expectNoRounds(cluster: ReadingCluster, reader: Reader): Promise<void> {
  await cluster.warmUp(reader);
  const { rounds } = cluster.counts;
  await cluster.slowestOf(10, reader);
  expect(cluster.counts.rounds).toBe(rounds);
}

test('the reads that a client begins in one turn of the event loop share a question', async () => {
  const cluster = await ReadingCluster.of(3);
  const reader = cluster.connected();
  await expectNoRounds(cluster, reader);
  const before = { ...cluster.counts };
  await cluster.until(Promise.all(Array.from({ length: 50 }, () => reader.read())));
  expect(cluster.counts.rounds).toBe(before.rounds);
  // The first read asks at once, and one of the two questions may go to both followers.
  expect(cluster.counts.confirms - before.confirms).toBeLessThanOrEqual(3);
});

describe.each(READERS)('%s', (_name, start, byTheLeader) => {
  test('reads in one round trip, also while other reads are under way', async () => {
    const cluster = await ReadingCluster.of(3);
    const reader = await start(cluster);
    expect(await roundTripsOf(cluster, reader)).toBe(1);
    for (let i = 0; i < 2; i++) {
      void reader.read();
      await cluster.run(30);
    }
    expect(await cluster.msOf(reader.read())).toBeLessThan(1.1 * ROUND_TRIP_MS);
    await cluster.write(1n);
    expect(await cluster.until(reader.read())).toBe(1);
  });

  test('goes on with the other follower, and with the next leader', async () => {
    const cluster = await ReadingCluster.of(3);
    const reader = await start(cluster);
    expect(await roundTripsOf(cluster, reader)).toBe(1);
    for (const id of FOLLOWERS) {
      const mend = cluster.block(APP, id);
      await cluster.warmUp(reader);
      expect(await roundTripsOf(cluster, reader)).toBe(1);
      mend();
      await cluster.warmUp(reader);
    }
    await cluster.until(cluster.node(1n).transfer(2n));
    await cluster.run(2_000);
    expect(await roundTripsOf(cluster, reader)).toBe(1);
  });

  test.each<[string, (cluster: ReadingCluster) => unknown]>([
    ['drop all packets', (cluster) => FOLLOWERS.map((id) => cluster.block(APP, id))],
    [
      'refuse connections',
      (cluster) => FOLLOWERS.map((id) => cluster.elsewhere.set(cluster.address(id), 'closed:1')),
    ],
    [
      'lead to the leader',
      (cluster) =>
        FOLLOWERS.map((id) => cluster.elsewhere.set(cluster.address(id), cluster.address(1n))),
    ],
    [
      'lead to C dqlite',
      async (cluster) => {
        cluster.answersAsC.add(7n);
        await cluster.launch(7n);
        for (const id of FOLLOWERS) cluster.elsewhere.set(cluster.address(id), cluster.address(7n));
      },
    ],
  ])('leaves it to the leader if the addresses of the followers %s', async (_how, prepare) => {
    const cluster = await ReadingCluster.of(3);
    await prepare(cluster);
    const reader = await start(cluster);
    expect(await roundTripsOf(cluster, reader)).toBeLessThanOrEqual(byTheLeader);
    const before = { ...cluster.counts };
    await cluster.slowestOf(15, reader);
    expect(cluster.counts.dials - before.dials).toBeLessThanOrEqual(2);
    expect(cluster.counts.confirms - before.confirms).toBeLessThanOrEqual(4);
  });

  test('leaves it to the leader among five voters', async () => {
    const cluster = await ReadingCluster.of(5);
    expect(await roundTripsOf(cluster, await start(cluster))).toBeLessThanOrEqual(byTheLeader);
    expect(cluster.counts.confirms).toBe(0);
  });

  test('M38: a deposed leader gives no stale answer', async () => {
    const cluster = await ReadingCluster.of(3, [1n]);
    const reader = await start(cluster);
    await expectNoRounds(cluster, reader);
    cluster.silence(1n);
    await cluster.writeOnSuccessor(FOLLOWERS);
    expect(await cluster.resultOf(reader.read())).not.toBe(0);
  });

  test('M38: reads that begin together do not share the question of earlier ones', async () => {
    const cluster = await ReadingCluster.of(3, [1n]);
    const reader = await start(cluster);
    const together = () => [1, 2, 3].map(() => reader.read());
    await expectNoRounds(cluster, reader);
    await cluster.until(Promise.all(together()));
    cluster.silence(1n);
    await cluster.writeOnSuccessor(FOLLOWERS);
    for (const read of together()) expect(await cluster.resultOf(read)).not.toBe(0);
  });

  test('M38: a follower that is silent confirms nothing', async () => {
    const cluster = await ReadingCluster.of(3, [1n]);
    const reader = await start(cluster);
    await expectNoRounds(cluster, reader);
    cluster.silence(1n);
    await cluster.writeOnSuccessor(FOLLOWERS);
    for (const id of FOLLOWERS) cluster.block(APP, id);
    expect(await cluster.resultOf(reader.read())).not.toBe(0);
  });

  test('M38: a follower confirms no answer of an earlier term, though the same node leads again', async () => {
    const cluster = await ReadingCluster.of(3, [1n]);
    const reader = await start(cluster);
    await expectNoRounds(cluster, reader);
    const mend = cluster.silence(1n);
    const successor = await cluster.writeOnSuccessor(FOLLOWERS);
    const releases = FOLLOWERS.map((id) => cluster.block(APP, id));
    reader.clock.pause(cluster.scheduler.now() + 1_000);
    const read = reader.read();
    await cluster.run(10);
    mend();
    await cluster.run(200);
    await cluster.until(cluster.node(successor).transfer(1n));
    await cluster.run(100);
    for (const release of releases) release();
    expect(await cluster.resultOf(read)).not.toBe(0);
  });

  test('M38: a follower that has been replaced, and does not know it, confirms nothing', async () => {
    const cluster = await ReadingCluster.of(3, [1n, 2n]);
    const reader = await start(cluster);
    await cluster.launch(4n);
    cluster.block(APP, 3n);
    await expectNoRounds(cluster, reader);
    cluster.silence(2n);
    // A replica asks the former voter only until it gets the leader's log.
    const mendReplica = cluster.silence(REPLICA);
    await cluster.addVoter(4n);
    await cluster.until(cluster.node(1n).remove(2n));
    await cluster.run(500);
    for (const id of [3n, 4n]) cluster.block(cluster.address(1n), id);
    await cluster.writeOnSuccessor([3n, 4n]);
    const read = reader.read();
    mendReplica();
    expect(await cluster.resultOf(read)).not.toBe(0);
  });

  test('M38: a node of another cluster confirms nothing, though it has the same ids and term', async () => {
    const cluster = await ReadingCluster.of(3, [1n]);
    const other = await ReadingCluster.of(3, [], cluster);
    expect(other.node(2n).status().term).toBe(cluster.node(2n).status().term);
    for (const id of FOLLOWERS) cluster.elsewhere.set(cluster.address(id), other.address(id));
    const reader = await start(cluster);
    await cluster.warmUp(reader);
    expect(other.counts.confirms).toBeGreaterThan(0);
    cluster.silence(1n);
    await cluster.writeOnSuccessor(FOLLOWERS);
    expect(await cluster.resultOf(reader.read())).not.toBe(0);
  });
});

describe('a client', () => {
  test('M38: a read waits for a commit that the leader has not published yet', async () => {
    const cluster = await ReadingCluster.of(3);
    const reader = cluster.connected();
    await expectNoRounds(cluster, reader);
    cluster.process(1n).statementMs.push(0, 200);
    const written = cluster.write(1n);
    await cluster.when(() => cluster.node(1n).status().lastIndex > cluster.node(1n).appliedIndex());
    void cluster.submit(1n, 'DELETE FROM t WHERE v = 2');
    await written;
    expect(cluster.node(1n).appliedIndex()).toBeLessThan(cluster.node(1n).status().commit);
    expect(await cluster.until(reader.read())).toBe(1);
  });

  test('M38: an error of a deposed leader is not reported', async () => {
    const cluster = await ReadingCluster.of(3, [1n]);
    const reader = cluster.connected();
    await expectNoRounds(cluster, reader);
    cluster.silence(1n);
    await cluster.execute(await cluster.writeOnSuccessor(FOLLOWERS), 'CREATE TABLE u (v)');
    const query = reader.db.query('SELECT v FROM u', [], { timeoutMs: 3_000 });
    await expect(cluster.until(query)).rejects.toMatchObject({ code: 'TIMEOUT' });
  });

  test('M38: a round of a later term confirms no answer', async () => {
    const cluster = await ReadingCluster.of(3, [1n]);
    const reader = cluster.connected();
    await expectNoRounds(cluster, reader);
    const mend = cluster.silence(1n);
    const successor = await cluster.writeOnSuccessor(FOLLOWERS);
    for (const id of FOLLOWERS) cluster.block(APP, id);
    reader.clock.pause(cluster.scheduler.now() + 1_000);
    const read = reader.read();
    await cluster.run(10);
    mend();
    await cluster.run(200);
    await cluster.until(cluster.node(successor).transfer(1n));
    expect(await cluster.resultOf(read)).toBe(1);
  });

  test('runs a query only once if the followers fall silent', async () => {
    const cluster = await ReadingCluster.of(3);
    const reader = cluster.connected();
    await expectNoRounds(cluster, reader);
    for (const id of FOLLOWERS) cluster.block(APP, id);
    const { queries } = cluster.counts;
    expect(await cluster.msOf(reader.read())).toBeLessThan(25);
    expect(cluster.counts.queries).toBe(queries + 1);
    await cluster.warmUp(reader);
    expect(await cluster.slowestOf(10, reader)).toBeLessThan(5);
  });

  test('connects to no follower for a few reads, and lets go of them when it is idle', async () => {
    const cluster = await ReadingCluster.of(3);
    const connections = (): number => cluster.process(2n).server?.connections.size ?? 0;
    const before = connections();
    const reader = cluster.connected();
    await cluster.slowestOf(4, reader);
    expect(cluster.counts.dials).toBe(1);
    await expectNoRounds(cluster, reader);
    expect(connections()).toBe(before + 1);
    await cluster.run(61_000);
    expect(connections()).toBeLessThanOrEqual(before);
  });

  test.each<[string, (cluster: ReadingCluster) => Reader]>([
    [
      'with a token',
      (cluster) => {
        cluster.tokens.add('token');
        return cluster.connected({ token: 'token' });
      },
    ],
    [
      'through a relay',
      (cluster) => {
        cluster.block(APP, 1n);
        return cluster.connected({ servers: [cluster.address(2n)] });
      },
    ],
  ])('%s asks no follower', async (_how, start) => {
    const cluster = await ReadingCluster.of(3);
    const reader = start(cluster);
    await cluster.warmUp(reader);
    const { rounds } = cluster.counts;
    await cluster.slowestOf(10, reader);
    expect(await cluster.until(reader.read())).toBe(0);
    expect(cluster.counts.rounds).toBe(rounds + 11);
    expect(cluster.counts.confirms).toBe(0);
  });
});

describe('an only voter', () => {
  test('confirms its reads without the consensus thread', async () => {
    const cluster = await ReadingCluster.of(1);
    const reader = cluster.embeddedIn(1n);
    await cluster.write(1n);
    await cluster.run(10);
    expect(await cluster.msOf(reader.read())).toBe(0);
    expect(await reader.read()).toBe(1);
    expect(cluster.counts.rounds).toBe(0);
  });

  test('M39: it confirms nothing while its consensus thread hangs', async () => {
    const cluster = await ReadingCluster.of(1);
    const reader = cluster.embeddedIn(1n);
    cluster.freeze(1n, 20_000);
    await cluster.run(1_000);
    expect(await cluster.resultOf(reader.read())).toBeUndefined();
  });

  test('M39: it confirms nothing alone once there is another voter', async () => {
    const cluster = await ReadingCluster.of(1, [1n]);
    const reader = cluster.embeddedIn(1n);
    await cluster.launch(2n);
    await cluster.addVoter(2n);
    cluster.silence(1n);
    expect(await cluster.resultOf(reader.read())).toBeUndefined();
  });
});

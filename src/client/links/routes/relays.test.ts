import { describe, expect, test } from 'vitest';
import { endsAtByte } from '../../../../proof/sim/twins/ends-at-byte.ts';
import { longTest } from '../../../../test/support/long-test.ts';
import { GATEWAY, RelayingCluster } from '../../../../test/support/node/relaying-cluster.ts';
import type { Database } from '../../index.ts';

const INSERT = 'INSERT INTO t VALUES (?)';

function outcomeOf(write: Promise<unknown>) {
  return write.then(
    () => 'committed',
    (error) => error.outcome,
  );
}

async function countOf(cluster: RelayingCluster, db: Database, value: unknown) {
  const sql = 'SELECT count(*) AS n FROM t WHERE v = ?';
  return (await cluster.until(db.first(sql, [value as number])))?.n;
}

/** Returns a client that is connected through a relay, because it cannot reach the leader. */
async function cutOffClient(cluster: RelayingCluster) {
  const mend = cluster.block('app', 1n);
  const { db } = cluster.client('app');
  await cluster.until(db.execute(INSERT, [0]));
  return { db, mend };
}

describe('a client that cannot reach the leader', () => {
  test('works through a forwarded port to a follower, from its first query on', async () => {
    const cluster = await RelayingCluster.started();
    const { db, cluster: admin } = cluster.behindGateway('app', [2n]);
    expect(await cluster.msOf(db.execute(INSERT, [1]))).toBeLessThan(250);
    await cluster.until(db.transaction((tx) => tx.execute(INSERT, [1])));
    expect(await countOf(cluster, db, 1)).toBe(2);
    expect(await cluster.until(admin.members())).toHaveLength(3);
    expect(await cluster.until(admin.status(cluster.address(3n)))).toMatchObject({
      id: 3n,
      reachedThrough: GATEWAY,
      relays: { served: 1 },
    });
    expect(cluster.node(2n).status().relays).toEqual({ passedOn: 2, served: 0 });
  });

  test('moves to a relay when a partition begins, and back when it ends', async () => {
    const cluster = await RelayingCluster.started();
    const { db } = cluster.client('app');
    await cluster.until(db.execute(INSERT, [1]));
    expect(cluster.dialled).toEqual([]);
    const mend = cluster.block('app', 1n);
    expect(await cluster.msOf(db.first('SELECT 1'))).toBeLessThan(1_500);
    const held = await cluster.until(db.connection());
    await cluster.until(held.execute('BEGIN IMMEDIATE'));
    mend();
    await cluster.run(4_000);
    // The transaction keeps the connection on which it has begun.
    await cluster.until(held.execute(INSERT, [1]));
    await cluster.until(held.execute('COMMIT'));
    await cluster.until(held.close());
    await cluster.run(6_000);
    expect(cluster.node(1n).status().relays?.served).toBe(0);
    cluster.block('app', 2n);
    cluster.block('app', 3n);
    expect(await cluster.msOf(db.execute(INSERT, [1]))).toBeLessThan(50);
    expect(await countOf(cluster, db, 1)).toBe(3);
  });

  test('says what it cannot reach if the nodes know no relays', async () => {
    const cluster = await RelayingCluster.started({ older: [2n, 3n] });
    cluster.block('app', 1n);
    const { db } = cluster.client('app', { servers: [cluster.address(2n)] });
    await expect(
      cluster.until(db.execute(INSERT, [1], { timeoutMs: 8_000 })),
    ).rejects.toMatchObject({
      outcome: 'rolled-back',
      message: expect.stringMatching(
        /cannot reach the leader: 10.0.0.2:9000: reports 10.0.0.1:9000 as the leader; 10.0.0.1:9000: .*cannot relay connections/,
      ),
    });
  });

  test('asks a load balancer again if it has first led to a node that knows no relays', async () => {
    const cluster = await RelayingCluster.started({ older: [3n] });
    const { db } = cluster.behindGateway('app', [3n, 3n, 2n]);
    expect(await cluster.msOf(db.execute(INSERT, [1]))).toBeLessThan(500);
  });

  test('asks a load balancer again if it has first led to a node that has not joined', async () => {
    const cluster = await RelayingCluster.started();
    cluster.prepare(4n);
    await cluster.start(4n, 'wait');
    const { db } = cluster.behindGateway('app', [4n, 4n, 2n]);
    expect(await cluster.msOf(db.execute(INSERT, [1]))).toBeLessThan(2_000);
  });

  test('says what it cannot reach if only the leader knows no relays', async () => {
    const cluster = await RelayingCluster.started({ older: [1n] });
    const { db } = cluster.behindGateway('app', [2n]);
    await expect(cluster.until(db.first('SELECT 1', [], { timeoutMs: 8_000 }))).rejects.toThrow(
      /10.0.0.2:9000 cannot relay to 10.0.0.1:9000: it runs C dqlite, or takes no relayed connections/,
    );
  });

  test('finds it through a spare, which has the members from the leader', async () => {
    const cluster = await RelayingCluster.started();
    cluster.prepare(4n);
    const spare = await cluster.start(4n, 'wait');
    await cluster.until(cluster.node(1n).add(4n, cluster.address(4n)));
    spare.updateReport({ membersAtLeader: cluster.node(1n).status().members });
    const { db } = cluster.behindGateway('app', [4n]);
    expect(await cluster.msOf(db.execute(INSERT, [1]))).toBeLessThan(1_000);
  });
});

describe("another node at the leader's address on the client's host", () => {
  test('is a follower, as at the end of a tunnel, and relays', async () => {
    const cluster = await RelayingCluster.started();
    const { db } = cluster.behindGateway('app', [2n], { entry: cluster.address(1n) });
    expect(await cluster.msOf(db.execute(INSERT, [1]))).toBeLessThan(250);
    await cluster.run(10_000);
    expect(await countOf(cluster, db, 1)).toBe(1);
  });

  test('leads another cluster, and gets no write, not even while no relay works', async () => {
    const cluster = await RelayingCluster.started();
    const stranger = await cluster.start(9n, 'bootstrap');
    await cluster.when(() => stranger.isLeader());
    await cluster.execute(9n, 'CREATE TABLE t (v)');
    const { lastIndex } = stranger.status();
    const elsewhere = { [cluster.address(1n)]: cluster.address(9n) };
    const { db } = cluster.behindGateway('app', [2n], { elsewhere });
    await cluster.until(db.execute(INSERT, [1]));
    await cluster.crash(1n);
    await cluster.until(db.execute(INSERT, [1]), 20_000);
    expect(await countOf(cluster, db, 1)).toBe(2);
    expect(stranger.status().lastIndex).toBe(lastIndex);
  });

  test('has replaced that member, and is used once it leads', async () => {
    const cluster = await RelayingCluster.started();
    const { db } = cluster.client('app', { servers: [cluster.address(2n)] });
    await cluster.until(db.execute(INSERT, [1]));
    await cluster.crash(3n);
    await cluster.until(cluster.node(1n).remove(3n));
    cluster.process(4n, cluster.address(3n));
    cluster.prepare(4n);
    await cluster.start(4n, 'wait');
    await cluster.until(cluster.node(1n).add(4n, cluster.address(4n)));
    await cluster.until(cluster.node(1n).assign(4n, 'voter'));
    cluster.block('app', 1n);
    cluster.block('app', 2n);
    await cluster.until(cluster.node(1n).transfer(4n));
    await cluster.run(100);
    expect(await countOf(cluster, db, 1)).toBe(1);
  });
});

describe('outcomes (S22)', () => {
  longTest('a relay that dies at any byte of a write leaves no wrong outcome', async () => {
    const cluster = await RelayingCluster.started();
    const seen = new Set<string>();
    const { db: witness } = cluster.client('witness');
    // The handshakes take the first bytes, and the write and its answer the next.
    for (let bytes = 1; !seen.has('committed, untouched'); bytes += 11) {
      let hasDied = false;
      cluster.onward = (connection) => {
        cluster.onward = (next) => next;
        return endsAtByte(connection, bytes, () => {
          hasDied = true;
          cluster.scheduler.after(0, () => connection.destroy());
        });
      };
      const { db, close } = cluster.behindGateway('app', [2n]);
      const outcome = await cluster.until(outcomeOf(db.execute(INSERT, [bytes])));
      seen.add(hasDied ? `${outcome}, died` : `${outcome}, untouched`);
      await cluster.until(close());
      await cluster.run(20);
      const rows = await countOf(cluster, witness, bytes);
      expect(outcome === 'unknown' ? [0, 1] : [1]).toContain(rows);
      seen.add(`${outcome} with ${rows} rows`);
    }
    expect([...seen]).toEqual(
      expect.arrayContaining(['committed, died', 'unknown with 0 rows', 'unknown with 1 rows']),
    );
  });

  test('a stopping relay lets the leader finish the transactions, and no write fails', async () => {
    const cluster = await RelayingCluster.started();
    const { db } = await cutOffClient(cluster);
    const held = await cluster.until(db.connection());
    await cluster.until(held.execute('BEGIN IMMEDIATE'));
    const queued = db.execute(INSERT, [1]);
    const relay = cluster.relay();
    const stopped = cluster.process(relay).server?.drain(5_000);
    await cluster.run(500);
    const late = db.execute(INSERT, [1]);
    await cluster.until(held.execute(INSERT, [1]));
    await cluster.until(held.execute('COMMIT'));
    expect(await cluster.msOf(Promise.all([stopped, queued, late]))).toBeLessThan(1_500);
    expect(await countOf(cluster, db, 1)).toBe(3);
    expect(cluster.relay()).not.toBe(relay);
  });

  test('a stopping relay that cannot recall its connections says no goodbye', async () => {
    const cluster = await RelayingCluster.started();
    const { db } = await cutOffClient(cluster);
    const relay = cluster.process(cluster.relay());
    // The write is committed, but neither its answer nor the recall gets through.
    cluster.network.blackhole((from, to) => from === cluster.address(1n) && to === relay.address);
    const outcome = outcomeOf(db.execute(INSERT, [1]));
    await cluster.run(10);
    // An election would only confuse the picture, so this stop has no grace period.
    void relay.server?.drain(0);
    cluster.network.blackhole((from, to) => from === 'app' && to !== relay.address);
    expect(await cluster.until(outcome, 30_000)).toBe('unknown');
    expect(await countOf(cluster, cluster.client('witness').db, 1)).toBe(1);
  });
});

test('a read that takes seconds to send keeps its connection', async () => {
  const cluster = await RelayingCluster.started();
  const { db } = cluster.client('app');
  await cluster.until(db.execute(INSERT, [0]));
  cluster.network.narrow((from) => from === 'app', 50);
  const read = db.first('SELECT length(?) AS n', [new Uint8Array(200_000)]);
  expect((await cluster.until(read))?.n).toBe(200_000);
});

describe('writes that nobody awaits keep their order', () => {
  /** Begins a write every 100 ms, after `first` if that is given, and expects the table to have them in that order. */
  async function expectOrder(cluster: RelayingCluster, db: Database, first?: Promise<unknown>) {
    const values = Array.from({ length: 30 }, (_, i) => i + 1);
    const calls = [first];
    for (const value of values) {
      calls.push(db.execute(INSERT, [value]));
      await cluster.run(100);
    }
    await cluster.until(Promise.all(calls));
    const rows = await cluster.until(db.query('SELECT v FROM t WHERE v > 0 ORDER BY rowid'));
    expect(rows.map(({ v }) => v)).toEqual(values);
  }

  async function connected() {
    const cluster = await RelayingCluster.started();
    const { db } = cluster.client('app');
    await cluster.until(db.execute(INSERT, [0]));
    return { cluster, db };
  }

  test('if a relay replaces their stalled connection, and reads go on', async () => {
    const { cluster, db } = await connected();
    const mend = cluster.block('app', 1n);
    cluster.scheduler.after(1_800, () => void db.first('SELECT 1').then(mend));
    await expectOrder(cluster, db);
    expect(cluster.dialled).not.toEqual([]);
  });

  test('if they were queued on that connection, behind a read', async () => {
    const { cluster, db } = await connected();
    cluster.block('app', 1n);
    const read = db.first('SELECT 1');
    await cluster.run(1_050);
    const burst = Array.from({ length: 10 }, (_, i) => db.execute(INSERT, [-1 - i]));
    await expectOrder(cluster, db, Promise.all([read, ...burst]));
    const rows = await cluster.until(db.query('SELECT v FROM t WHERE v < 0 ORDER BY rowid'));
    expect(rows.map(({ v }) => v)).toEqual(burst.map((_, i) => -1 - i));
  });

  test('if they were queued behind a write whose timeout then closes that connection', async () => {
    const { cluster, db } = await connected();
    cluster.block('app', 1n);
    const lost = outcomeOf(db.execute(INSERT, [0], { timeoutMs: 2_000 }));
    await cluster.run(1_050);
    await expectOrder(cluster, db, lost);
  });

  test('if the caller has given up on one, and checks whether it has taken effect', async () => {
    const { cluster, db } = await connected();
    cluster.scheduler.after(3_000, cluster.block('app', 1n));
    // This write keeps the old connection open. Unlike the cancelled one, it is sure to take effect.
    const awaited = db.execute(INSERT, [1]);
    const abandoned = db.execute(INSERT, [2], { timeoutMs: 2_000 });
    await expect(cluster.until(abandoned)).rejects.toMatchObject({ outcome: 'unknown' });
    expect(cluster.dialled).not.toEqual([]);
    expect(await countOf(cluster, db, 1)).toBe(1);
    await cluster.until(awaited);
  });

  test('if a direct connection replaces a slow relay', async () => {
    const cluster = await RelayingCluster.started();
    const { db, mend } = await cutOffClient(cluster);
    const relay = cluster.address(cluster.relay());
    cluster.network.narrow((from, to) => from === 'app' && to === relay, 0.5);
    mend();
    await expectOrder(cluster, db);
  });
});

describe('a frozen relay', () => {
  /** Returns for how long a writer pauses, whose open transaction has the write lock when the node freezes. */
  async function pauseOf(frozen: 'relay' | 'leader', entry: 'members' | 'balancer' = 'members') {
    const cluster = await RelayingCluster.started();
    if (frozen === 'relay') cluster.block('app', 1n);
    const { db } =
      entry === 'members' ? cluster.client('app') : cluster.behindGateway('app', [2n, 3n]);
    const held = await cluster.until(db.connection());
    await cluster.until(held.execute('BEGIN IMMEDIATE'));
    cluster.freeze(frozen === 'relay' ? cluster.relay() : 1n, 30_000);
    const writing = async () => {
      await expect(held.execute(INSERT, [1])).rejects.toThrow('has stopped responding');
      await db.execute(INSERT, [2]);
    };
    const ms = await cluster.msOf(writing());
    await cluster.run(31_000);
    expect([await countOf(cluster, db, 1), await countOf(cluster, db, 2)]).toEqual([0, 1]);
    return ms;
  }

  longTest('delays writes no longer than an election may take', async () => {
    // Followers stand for election after one to two election timeouts, which are 1 s here.
    expect(await pauseOf('leader')).toBeGreaterThan(1_000);
    expect(await pauseOf('relay')).toBeLessThan(2_000);
    expect(await pauseOf('relay', 'balancer')).toBeLessThan(2_000);
  });

  test('is not assumed when a large write merely takes long to send', async () => {
    const cluster = await RelayingCluster.started();
    const { db } = await cutOffClient(cluster);
    const relay = cluster.address(cluster.relay());
    cluster.network.narrow((from, to) => from === 'app' && to === relay, 50);
    expect(await cluster.msOf(db.execute(INSERT, [new Uint8Array(200_000)]))).toBeGreaterThan(
      3_000,
    );
  });
});

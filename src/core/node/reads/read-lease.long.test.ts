import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Cluster, failureOf } from '../../../../test/support/node/cluster.ts';
import { PROMISE_MS } from './read-lease.ts';

let cluster = new Cluster();
afterEach(() => {
  cluster.expectNoneStopped();
  cluster = new Cluster();
});

describe('the lease that a read round gives the leader', () => {
  test('a lease saves read rounds if a majority has answered recently and no member may be a C node (M7)', async () => {
    cluster.heartbeatMs = 80;
    cluster.promiseMs = 0;
    await cluster.three();
    await cluster.run(500);
    await cluster.execute(1n, 'SET a 1');
    const status = () => cluster.node(1n).status().counters;
    const read = async (times: number): Promise<{ rounds: number; leased: number }> => {
      const { readRounds, leasedReads } = status();
      for (let i = 0; i < times; i++) {
        const { rows } = await cluster.execute(1n, 'SELECT a', { consistency: 'lease' });
        expect(rows).toBe('1');
      }
      const now = status();
      return { rounds: now.readRounds - readRounds, leased: now.leasedReads - leasedReads };
    };
    /** Returns when a read has just begun a lease. */
    const begun = async (): Promise<void> => {
      while ((await read(1)).leased === 1) await cluster.run(5);
    };
    // The lease that a heartbeat begins ends before the next heartbeat.
    const kinds = [];
    for (let i = 0; i < 10; i++) {
      const { rounds, leased } = await read(1);
      expect(rounds + leased).toBe(1);
      kinds.push(rounds === 1 ? 'round' : 'leased');
      await cluster.run(25);
    }
    expect(kinds).toContain('leased');
    await begun();
    expect(await read(1)).toEqual({ rounds: 0, leased: 1 });
    await cluster.run(60);
    expect(await read(2)).toEqual({ rounds: 1, leased: 1 });
    await cluster.run(60);
    await cluster.execute(1n, 'SELECT a');
    expect(await read(1)).toEqual({ rounds: 0, leased: 1 });
    // It may be a C node, which would vote as soon as it has restarted.
    await cluster.until(cluster.node(1n).add(4n, '10.0.0.4:9000'));
    expect(await read(3)).toEqual({ rounds: 3, leased: 0 });
    await cluster.start(4n, 'wait');
    await cluster.run(2_000);
    await begun();
    expect((await read(3)).leased).toBe(3);
    cluster.isolate(1n);
    const asked = cluster.submit(1n, 'SELECT a', { consistency: 'lease' });
    expect((await cluster.until(asked)).rows).toBe('1');
    await cluster.run(45);
    const late = cluster.submit(1n, 'SELECT a', { consistency: 'lease' });
    expect(failureOf(await cluster.until(late))).toMatchObject({ retryable: true });
  });
});

describe('the read lease of a follower (M26)', () => {
  /** Reads at the level `lease`. Returns the value, and whether the read has needed no message. */
  async function read(id: bigint): Promise<{ rows: string; isLeased: boolean }> {
    const before = cluster.node(id).status().counters.leasedReads;
    const { rows } = await cluster.execute(id, 'SELECT a', { consistency: 'lease' });
    return { rows, isLeased: cluster.node(id).status().counters.leasedReads > before };
  }

  /** Reads for a while, and returns whether the node holds a lease in the end. */
  async function getsLease(id: bigint): Promise<boolean> {
    for (let i = 0; i < 10; i++) {
      await read(id);
      await cluster.run(50);
    }
    return (await read(id)).isLeased;
  }

  /** Reads for a while, and returns what the status then says about a missing lease. */
  async function reason(id: bigint): Promise<string | undefined> {
    await getsLease(id);
    await cluster.run(500);
    return cluster.node(id).status().noLeaseReason;
  }

  /** Returns the simulated time that a write takes, in ms. */
  async function write(value: number): Promise<number> {
    const begun = cluster.scheduler.now();
    expect((await cluster.execute(1n, `SET a ${value}`)).result.kind).toBe('done');
    return cluster.scheduler.now() - begun;
  }

  beforeEach(async () => {
    await cluster.three();
    await write(1);
  });

  test('serves reads on every voter without a round, and they see each write', async () => {
    for (const id of [1n, 2n, 3n]) expect(await getsLease(id)).toBe(true);
    for (let value = 2; value < 10; value++) {
      await write(value);
      for (const id of [1n, 2n, 3n]) expect((await read(id)).rows).toBe(String(value));
    }
  });

  test('delays writes once when its holder is cut off, which then serves no old data', async () => {
    expect(await getsLease(2n)).toBe(true);
    cluster.isolate(2n);
    expect(await read(2n)).toEqual({ rows: '1', isLeased: true });
    const delayed = await write(2);
    expect(delayed).toBeGreaterThan(100);
    expect(delayed).toBeLessThanOrEqual(PROMISE_MS + 5);
    expect(await read(2n)).toEqual({ rows: '', isLeased: false });
    expect(await write(3)).toBeLessThan(20);
  });

  test("ends before the promise, even if the holder's clock is a fifth slow and the leader's a fifth fast", async () => {
    expect(await getsLease(2n)).toBe(true);
    // The cut comes at different times after the last renewal.
    for (let delayMs = 0; delayMs < PROMISE_MS / 2; delayMs += 25) {
      await cluster.run(delayMs);
      cluster.isolate(2n);
      await cluster.run((PROMISE_MS * 0.8) / 1.2);
      expect((await read(2n)).isLeased).toBe(false);
      cluster.network.heal();
      await cluster.run(3_000);
      expect(await getsLease(2n)).toBe(true);
    }
  });

  test('is given up when the reads have ended, so that writes no longer wait for that node', async () => {
    expect(await getsLease(2n)).toBe(true);
    await cluster.run(1_500);
    cluster.isolate(2n);
    expect(await write(2)).toBeLessThan(20);
  });

  test('is released before a planned stop, which then delays no write', async () => {
    expect(await getsLease(2n)).toBe(true);
    const released = cluster.node(2n).releaseLease();
    expect(await read(2n)).toEqual({ rows: '1', isLeased: false });
    await cluster.until(released);
    cluster.isolate(2n);
    expect(await write(2)).toBeLessThan(20);
  });

  test('does not delay the planned stop of the leader, or of a node without lease reads', async () => {
    expect(await getsLease(1n)).toBe(true);
    const begun = cluster.scheduler.now();
    for (const id of [1n, 3n]) await cluster.node(id).releaseLease();
    expect(cluster.scheduler.now()).toBe(begun);
  });

  test('is off while a member has not said that it knows leases, and for stand-bys', async () => {
    const leader = cluster.node(1n);
    await cluster.until(leader.add(4n, cluster.process(4n).address));
    expect(await getsLease(2n)).toBe(false);
    expect(leader.status().noLeaseReason).toBeUndefined();
    for (const id of [1n, 2n]) expect(await reason(id)).toMatch(/10.0.0.4:9000.*start or remove/);
    await cluster.start(4n, 'wait');
    await cluster.until(leader.assign(4n, 'stand-by'));
    await cluster.run(2_000);
    expect(await getsLease(2n)).toBe(true);
    expect(await getsLease(4n)).toBe(false);
    expect((await read(4n)).rows).toBe('1');
    for (const id of [1n, 2n]) expect(await reason(id)).toBeUndefined();
    expect(await reason(4n)).toContain('stand-by');
    await cluster.run(12_000);
    expect(cluster.node(4n).status().noLeaseReason).toBeUndefined();
  });

  /** Stops the spare 4, and replaces the voter 3 by a new leader 5 that has never met that spare. */
  async function leadWithoutMeetingSpare(): Promise<void> {
    const first = cluster.node(1n);
    await cluster.start(4n, 'wait');
    await cluster.until(first.add(4n, cluster.process(4n).address));
    await cluster.crash(4n);
    await cluster.start(5n, 'wait');
    await cluster.until(first.add(5n, cluster.process(5n).address));
    await cluster.until(first.assign(5n, 'voter'));
    await cluster.until(first.assign(3n, 'spare'));
    await cluster.run(500);
    await cluster.until(first.transfer(5n));
    await cluster.run(500);
  }

  test.each(['answers', 'is silent'])(
    'outlasts a stopped spare, until that returns as a C node that %s',
    async (manner) => {
      await leadWithoutMeetingSpare();
      for (const id of [1n, 2n, 5n]) expect(await getsLease(id)).toBe(true);
      cluster.answersAsC.add(4n);
      if (manner === 'is silent') cluster.silentAsC.add(4n);
      await cluster.start(4n, 'wait');
      await cluster.run(12_000);
      for (const id of [1n, 5n]) expect(await getsLease(id)).toBe(false);
      expect(await reason(5n)).toMatch(/10.0.0.4:9000 .*C dqlite/);
    },
  );

  test('is off beside a stopped spare that the others know as a C node', async () => {
    cluster.answersAsC.add(4n);
    await leadWithoutMeetingSpare();
    for (const id of [1n, 5n]) expect(await getsLease(id)).toBe(false);
  });

  test('is off with five voters, where reads go on as linearizable ones', async () => {
    const leader = cluster.node(1n);
    for (const id of [4n, 5n]) {
      await cluster.start(id, 'wait');
      await cluster.until(leader.add(id, cluster.process(id).address));
      await cluster.until(leader.assign(id, 'voter'));
    }
    expect(await getsLease(2n)).toBe(false);
    await write(2);
    expect(await read(2n)).toEqual({ rows: '2', isLeased: false });
    expect(await reason(2n)).toContain('5 voters');
    expect(await reason(1n)).toBeUndefined();
  });

  test('is not granted for a question that means another node or another cluster (M20)', () => {
    const leader = cluster.node(1n);
    const question = { asker: 2n, voter: 1n, cluster: '', wantsLease: true };
    expect(leader.confirmVoter(question).term).toBe(leader.status().term);
    for (const wrong of [{ voter: 3n }, { asker: 7n }, { cluster: 'f'.repeat(32) }]) {
      expect(leader.confirmVoter({ ...question, ...wrong })).toMatchObject({
        term: 0,
        promiseMs: 0,
      });
    }
  });
});

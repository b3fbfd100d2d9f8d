import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type DiskCall, type DiskFault, SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { Cluster, failureOf } from '../../../../test/support/node/cluster.ts';
import { logIndex } from '../../../common/base/index.ts';
import { ABILITIES, READ_LEASES } from '../../../common/wire/index.ts';
import { PROMISE_MS } from '../reads/read-lease.ts';
import { REPLICA_LIMITS, WAITS_FOR_TURN } from './limits.ts';

const REPLICA = 9n;
let cluster = new Cluster();

beforeEach(() => {
  cluster = new Cluster();
  cluster.snapshot = { entries: 40, trailing: 5 };
});

const reportOf = (id = REPLICA) => cluster.node(id).status().replica;
const listed = () => cluster.leader()?.status().replicas ?? [];
const addressOf = (id: bigint) => cluster.process(id).address;
const stopsOf = (id: bigint) => cluster.process(id).events.filter(({ kind }) => kind === 'stopped');

async function launch(id = REPLICA): Promise<void> {
  cluster.process(id).replicaOf = [addressOf(1n)];
  await cluster.start(id, 'wait');
}

async function startReplica(id = REPLICA): Promise<void> {
  await launch(id);
  await cluster.when(() => reportOf(id)?.state === 'current');
}

/** Returns the simulated time that a write takes, in ms. */
async function write(value: number, on = 1n): Promise<number> {
  const begun = cluster.scheduler.now();
  expect((await cluster.execute(on, `SET a ${value}`)).result.kind).toBe('done');
  return cluster.scheduler.now() - begun;
}

async function writeFor(ms: number): Promise<void> {
  for (const end = cluster.scheduler.now() + ms; cluster.scheduler.now() < end;) {
    await write(0);
    await cluster.run(50);
  }
}

function pause(id: bigint, ms: number): void {
  const until = cluster.scheduler.now() + ms;
  cluster.process(id).clock.pause(until);
  cluster.network.pause(addressOf(id), until);
}

async function read(): Promise<{ rows: string; isLeased: boolean }> {
  const leased = () => cluster.node(REPLICA).status().counters.leasedReads;
  const before = leased();
  const { rows } = await cluster.execute(REPLICA, 'SELECT a', { consistency: 'lease' });
  return { rows, isLeased: leased() > before };
}

async function getsLease(): Promise<boolean> {
  for (let i = 0; i < 10; i++) {
    await read();
    await cluster.run(20);
  }
  return (await read()).isLeased;
}

function separate(ones: readonly bigint[], others: readonly bigint[]): void {
  for (const one of ones.map(addressOf)) {
    for (const other of others.map(addressOf)) {
      cluster.network.cut(one, other);
      cluster.network.cut(other, one);
    }
  }
}

describe('with three voters', () => {
  beforeEach(async () => {
    await cluster.three();
    for (let value = 50; value > 0; value--) await write(value);
  });
  afterEach(() => cluster.expectNoneStopped());

  test('a replica copies the data, sees each write, and leaves without a trace', async () => {
    await launch();
    const early = await cluster.execute(REPLICA, 'SELECT a', { consistency: 'local' });
    expect(failureOf(early)).toMatchObject({ code: 'TOO_STALE', retryable: true });
    await cluster.when(() => reportOf()?.state === 'current');
    expect(await getsLease()).toBe(true);
    for (let value = 2; value < 60; value++) {
      await write(value);
      expect((await read()).rows).toBe(`${value}`);
    }
    expect(listed()).toMatchObject([{ id: REPLICA, state: 'following', lag: 0 }]);
    await cluster.until(cluster.node(REPLICA).releaseLease());
    await cluster.until(cluster.node(REPLICA).unsubscribe());
    await cluster.crash(REPLICA);
    expect(await write(0)).toBeLessThan(20);
    expect(cluster.node(1n).status()).toMatchObject({
      replicas: undefined,
      members: { length: 3 },
    });
    expect([...cluster.processes.values()].flatMap(({ warnings }) => warnings)).toEqual([]);
  });

  test('it finds the next leader after losing the only member that it was given', async () => {
    await startReplica();
    await cluster.crash(1n);
    await cluster.when(() => listed().length === 1);
    await write(2, cluster.leader()?.status().id);
    expect(await getsLease()).toBe(true);
    expect((await read()).rows).toBe('2');
    expect(cluster.node(REPLICA).status().counters.snapshotsInstalled).toBe(1);
  });

  test('a lost replica delays one write, is forgotten, and its data expires', async () => {
    await startReplica();
    expect(await getsLease()).toBe(true);
    cluster.isolate(REPLICA);
    expect(await write(2)).toBeLessThanOrEqual(PROMISE_MS);
    expect(await read()).toEqual({ rows: '', isLeased: false });
    expect(await write(3)).toBeLessThan(20);
    await cluster.run(REPLICA_LIMITS.silentMs + 2_000);
    expect(listed()).toEqual([]);
    const local = () => cluster.execute(REPLICA, 'SELECT a', { consistency: 'local' });
    expect((await local()).rows).toBe('1');
    await cluster.run(REPLICA_LIMITS.expiredMs - REPLICA_LIMITS.silentMs);
    expect(failureOf(await local()).code).toBe('TOO_STALE');
    expect(cluster.node(REPLICA).freshness().state).toBe('unusable');
    expect(reportOf()?.state).toBe('cut-off');
    cluster.network.heal();
    await cluster.when(() => reportOf()?.state === 'current');
    expect((await local()).rows).toBe('3');
    expect(cluster.process(1n).warnings).toEqual([]);
  });

  test("its lease ends with the leader's own (R13)", async () => {
    await startReplica();
    expect(await getsLease()).toBe(true);
    separate([1n, REPLICA], [2n, 3n]);
    await cluster.when(() => cluster.node(2n).isLeader() || cluster.node(3n).isLeader());
    await write(2, cluster.node(2n).isLeader() ? 2n : 3n);
    expect((await read()).rows).toBe('');
  });

  test('a handover waits for its lease (R14)', async () => {
    await startReplica();
    expect(await getsLease()).toBe(true);
    cluster.isolate(REPLICA);
    await cluster.until(cluster.node(1n).transfer(2n));
    await write(2, 2n);
    expect((await read()).rows).toBe('');
  });

  test('a slow replica loses its lease, and gets it back once it is fast (R15)', async () => {
    const latencyMs = { min: 0, max: 0 };
    const { random, scheduler: clock } = cluster;
    cluster.process(REPLICA).disk = new SimulatedDisk({ random, clock, latencyMs });
    await startReplica();
    expect(await getsLease()).toBe(true);
    const delayedAmong = async (writes: number): Promise<number> => {
      let delayed = 0;
      for (let value = 0; value < writes; value++) {
        if ((await write(value)) > 20) delayed++;
        expect((await read()).rows).toBe(`${value}`);
      }
      return delayed;
    };
    Object.assign(latencyMs, { min: 40, max: 40 });
    expect(await delayedAmong(8)).toBeGreaterThan(0);
    expect(await delayedAmong(15)).toBe(0);
    expect(listed()).toMatchObject([{ state: 'slow' }]);
    Object.assign(latencyMs, { min: 0, max: 0 });
    await writeFor(3_000);
    expect(await getsLease()).toBe(true);
  });

  test('the leader alone confirms none of its reads (M37)', async () => {
    await startReplica();
    expect(await getsLease()).toBe(true);
    const question = { asker: REPLICA, voter: 1n, cluster: '', wantsLease: false };
    expect(cluster.node(1n).confirmVoter(question).term).toBe(0);
    expect(cluster.node(1n).confirmVoter({ ...question, asker: 2n }).term).toBeGreaterThan(0);
  });

  test('replicas copy in turns, and those beyond the limit say so', async () => {
    const ids = Array.from({ length: REPLICA_LIMITS.replicas + 1 }, (_, i) => BigInt(10 + i));
    const { term } = cluster.node(1n).status();
    for (const id of ids) cluster.network.cut(addressOf(id), addressOf(1n));
    for (const id of ids) await launch(id);
    cluster.network.heal();
    const reasons = new Set<string | undefined>();
    const waiting = () => ids.map((id) => reportOf(id)).filter((each) => each?.state !== 'current');
    for (let i = 0; i < 5_000 && waiting().length > 1; i++) {
      await cluster.run(2);
      const copying = listed().filter(({ state }) => state === 'copying');
      expect(copying.length).toBeLessThanOrEqual(REPLICA_LIMITS.copies);
      for (const report of waiting()) reasons.add(report?.reason);
    }
    await cluster.run(1_100);
    expect(reasons).toContain(WAITS_FOR_TURN);
    expect(waiting()).toEqual([
      { state: 'forwarding', reason: expect.stringContaining('the limit') },
    ]);
    expect(cluster.node(1n).status().term).toBe(term);
  });

  test('a replica that the log overtakes again and again says so, and catches up later', async () => {
    await launch();
    const installed = () => cluster.node(REPLICA).status().counters.snapshotsInstalled;
    for (let copies = 1; copies <= REPLICA_LIMITS.futileCopies; copies++) {
      await cluster.when(() => installed() === copies, 20_000);
      cluster.isolate(REPLICA);
      for (let value = 0; value < 100; value++) await write(value);
      await cluster.run(1_500);
      cluster.network.heal();
    }
    await cluster.when(() => reportOf()?.reason.includes('writes faster') === true);
    await cluster.run(REPLICA_LIMITS.futilePauseMs + 2_000);
    expect(reportOf()?.state).toBe('current');
  });

  test('replicas that the leader cannot reach keep no other from copying', async () => {
    const { cluster: name } = cluster.node(1n).who({ id: REPLICA, address: '', start: undefined });
    const question = { abilities: ABILITIES, cluster: name, commit: logIndex(0), leaves: false };
    for (const id of [10n, 11n])
      cluster.node(1n).follow({ ...question, id, address: addressOf(id) });
    await startReplica();
    expect(listed().map(({ state }) => state)).toEqual(['silent', 'silent', 'following']);
  });

  /** Starts a replica whose disk gets a fault as soon as it writes the copy. */
  async function launchWith(
    fault: (call: DiskCall, disk: SimulatedDisk) => DiskFault | undefined,
  ): Promise<void> {
    const { random, scheduler: clock } = cluster;
    const disk: SimulatedDisk = new SimulatedDisk({
      random,
      clock,
      latencyMs: { min: 0, max: 0 },
      fault: (call) => (call.name.includes('snapshot') ? fault(call, disk) : undefined),
    });
    cluster.process(REPLICA).disk = disk;
    await launch();
  }

  test('a replica whose disk hangs gives up its turn to copy, and says so', async () => {
    let release: (() => void) | undefined;
    await launchWith((_, disk) => {
      release ??= disk.hang('all');
      return undefined;
    });
    await cluster.run(20_000);
    expect(listed()).toEqual([]);
    expect(reportOf()?.reason).toContain('does not respond');
    release?.();
    await cluster.when(() => reportOf()?.state === 'current');
  });

  test('a replica without space for the copy does not keep the leader sending, and says so', async () => {
    let failures = 0;
    let isFull = true;
    await launchWith(({ kind }) => {
      if (!isFull || !kind.startsWith('write')) return undefined;
      failures++;
      return { kind: 'error', code: 'ENOSPC' };
    });
    await cluster.run(20_000);
    const earlyFailures = failures;
    await cluster.run(20_000);
    expect(failures).toBe(earlyFailures);
    expect(reportOf()?.reason).toContain('free space');
    isFull = false;
    await cluster.run(REPLICA_LIMITS.futilePauseMs);
    expect(reportOf()?.state).toBe('current');
  });

  test('a replica that lacks a feature of all members gets no log', () => {
    const own = { id: REPLICA, address: addressOf(REPLICA) };
    const { cluster: name } = cluster.node(1n).who({ ...own, start: undefined });
    const refusalOf = (abilities: bigint) =>
      cluster
        .node(1n)
        .follow({ ...own, abilities, cluster: name, commit: logIndex(0), leaves: false }).refusal;
    expect(refusalOf(ABILITIES & ~READ_LEASES)).toContain('older release');
    expect(refusalOf(ABILITIES)).toBe('');
  });
});

describe('with the timers of a real cluster', () => {
  beforeEach(async () => {
    cluster.heartbeatMs = 150;
    for (const id of [1n, 2n, 3n, REPLICA, 10n, 11n]) cluster.process(id).electionTimeoutMs = 800;
    await cluster.three();
    await write(0);
  });
  afterEach(() => cluster.expectNoneStopped());

  test('a replica that keeps stalling loses its lease, and gets it back afterwards (R15)', async () => {
    await startReplica();
    expect(await getsLease()).toBe(true);
    let acknowledged = 0;
    await write(acknowledged);
    /** Stalls the replica for 80 of 300 ms while it reads, and returns whether a write has waited for it. */
    const delaysWrites = async (): Promise<boolean> => {
      const begun = cluster.scheduler.now();
      pause(REPLICA, 80);
      let longestMs = 0;
      while (cluster.scheduler.now() < begun + 300) {
        longestMs = Math.max(longestMs, await write(++acknowledged));
        if (cluster.scheduler.now() > begun + 80)
          expect((await read()).rows).toBe(`${acknowledged}`);
      }
      return longestMs > 40;
    };
    expect(await delaysWrites()).toBe(true);
    expect(listed()).toMatchObject([{ state: 'following' }]);
    for (let stalls = 0; stalls < 2; stalls++) await delaysWrites();
    for (let stalls = 0; stalls < 5; stalls++) {
      expect(await delaysWrites()).toBe(false);
      expect(listed()).toMatchObject([{ state: 'slow' }]);
    }
    await writeFor(3_000);
    expect(listed()).toMatchObject([{ state: 'following' }]);
    expect(await getsLease()).toBe(true);
  });

  describe('while two replicas copy over narrow links', () => {
    const COPYING = [10n, 11n];
    let widenLinks: () => void;

    beforeEach(async () => {
      const noise = Array.from({ length: 20_000 }, () => cluster.random.float()).join('');
      await cluster.execute(1n, `SET b ${noise}`);
      for (let value = 50; value > 0; value--) await write(value);
      const slow = COPYING.map(addressOf);
      widenLinks = cluster.network.narrow((_, to) => slow.includes(to), 20);
      for (const id of COPYING) await launch(id);
      await cluster.when(() => listed().length === COPYING.length);
      await launch();
      await cluster.run(3_000);
      expect(listed().map(({ state }) => state)).toEqual(['copying', 'copying']);
      expect(reportOf()?.reason).toBe(WAITS_FOR_TURN);
    });

    test('the next one copies as soon as they are killed', async () => {
      for (const id of COPYING) await cluster.crash(id);
      await cluster.when(() => reportOf()?.state === 'current', REPLICA_LIMITS.silentMs / 3);
      expect(listed().map(({ state }) => state)).not.toContain('copying');
    });

    test('the next one copies while they are frozen, and they catch up afterwards', async () => {
      for (const id of COPYING) pause(id, 3_000);
      await cluster.when(() => reportOf()?.state === 'current', 3_000);
      widenLinks();
      await cluster.when(() => COPYING.every((id) => reportOf(id)?.state === 'current'), 30_000);
    });
  });
});

describe('a replica stops', () => {
  beforeEach(async () => {
    await cluster.start(1n, 'bootstrap');
    await cluster.when(() => cluster.node(1n).isLeader());
    await write(1);
  });

  test('if somebody tries to make it a voter', async () => {
    await startReplica();
    await cluster.until(cluster.node(1n).add(REPLICA, addressOf(REPLICA)));
    cluster
      .node(1n)
      .assign(REPLICA, 'voter')
      .catch(() => undefined);
    await cluster.run(2_000);
    expect(stopsOf(REPLICA)).toMatchObject([{ reason: expect.stringContaining('as a member') }]);
    await write(2);
  });

  test('if a new cluster has replaced its own', async () => {
    await startReplica();
    await cluster.crash(1n);
    cluster.wipe(1n);
    await cluster.start(1n, 'bootstrap');
    await cluster.run(2_000);
    expect(stopsOf(REPLICA)).toMatchObject([{ reason: expect.stringContaining('a new cluster') }]);
  });

  test.each([0, 10])(
    'if its cluster was reverted, and has taken %d writes since',
    async (count) => {
      await cluster.crash(1n);
      const copy = cluster.process(1n).disk.afterWorstCrash();
      await cluster.start(1n, 'resume');
      await startReplica();
      await write(2);
      await cluster.run(100);
      await cluster.crash(1n);
      cluster.isolate(REPLICA);
      cluster.process(1n).disk = copy;
      await cluster.start(1n, 'resume');
      await cluster.when(() => cluster.node(1n).isLeader());
      for (let i = 0; i < count; i++) await write(3);
      cluster.network.heal();
      await cluster.run(2_000);
      expect(stopsOf(REPLICA)).toMatchObject([{ reason: expect.stringContaining('reverted') }]);
    },
  );
});

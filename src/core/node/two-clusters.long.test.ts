import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { Cluster } from '../../../test/support/node/cluster.ts';
import {
  type Connection,
  type ConnectionEvents,
  logIndex,
  type NodeId,
  QuorateError,
  term,
} from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import { encodeRaftConnect, encodeRaftMessage } from '../../common/wire/index.ts';
import { openLog } from '../log/index.ts';
import type { Node } from './node.ts';

/** The node that bootstraps another cluster at the address of node 3. */
const FOUNDER = 9n;

let cluster = new Cluster();
beforeEach(() => {
  cluster = new Cluster();
});
afterEach(() => cluster.expectNoneStopped());

const write = (id: NodeId, key: string, value: string) =>
  cluster.execute(id, `SET ${key} ${value}`, { timeoutMs: 3_000 });
const read = async (id: NodeId, key: string): Promise<string> =>
  (await cluster.execute(id, `SELECT ${key}`, { timeoutMs: 3_000 })).rows;
const leads = (id: NodeId): boolean => cluster.process(id).node?.isLeader() === true;
const memberIds = (id: NodeId): readonly NodeId[] => {
  const { members } = cluster.node(id).status();
  return members.map((member) => member.id);
};
const termOf = (id: NodeId): number => cluster.node(id).status().term;

/** Changes the members on the leader, as soon as there is one that can. */
async function change(run: (leader: Node) => Promise<void>): Promise<void> {
  for (;;) {
    const leader = cluster.leader();
    try {
      if (leader !== undefined) return await cluster.until(run(leader));
    } catch (error) {
      if (!(error instanceof QuorateError && error.retryable)) throw error;
    }
    await cluster.run(20);
  }
}

async function join(id: NodeId): Promise<void> {
  const { address, alias = address } = cluster.process(id);
  await cluster.start(id, 'wait');
  await change((leader) => leader.add(id, alias));
  await change((leader) => leader.assign(id, 'voter'));
}

/** Node 3 dies, and another cluster is bootstrapped at its address. Both know only their own data. */
async function found(): Promise<void> {
  await cluster.three();
  await write(1n, 'a', 'old');
  await cluster.crash(3n);
  cluster.process(FOUNDER, cluster.process(3n).address);
  await cluster.start(FOUNDER, 'bootstrap');
  await cluster.when(() => leads(FOUNDER));
  await write(FOUNDER, 'a', 'new');
}

async function expectApart(): Promise<void> {
  await cluster.run(2_000);
  await cluster.when(() => leads(1n) || leads(2n));
  expect(leads(FOUNDER)).toBe(true);
  const old = leads(1n) ? 1n : 2n;
  expect([await read(old, 'a'), await read(FOUNDER, 'a')]).toEqual(['old', 'new']);
  await write(old, 'b', 'old');
  await write(FOUNDER, 'b', 'new');
  expect([await read(old, 'b'), await read(FOUNDER, 'b')]).toEqual(['old', 'new']);
  expect(memberIds(old)).toEqual([1n, 2n, 3n]);
  expect(memberIds(FOUNDER)).toEqual([FOUNDER]);
}

describe('two clusters stay apart when an address of one is used by the other', () => {
  test('while the old one runs (M20)', async () => {
    await found();
    await expectApart();
  });

  test('when the old members come back, with the higher term (M20)', async () => {
    await found();
    for (let i = 0; i < 6; i++) {
      await cluster.crash(2n);
      await cluster.when(() => !leads(1n));
      await cluster.start(2n, 'resume');
      await cluster.when(() => leads(1n) || leads(2n));
    }
    const old = leads(1n) ? 1n : 2n;
    expect(termOf(old)).toBeGreaterThan(termOf(FOUNDER));
    await expectApart();
  });

  test('when the new one is started again and again, with the higher term', async () => {
    await found();
    for (let i = 0; i < 8; i++) {
      await cluster.crash(FOUNDER);
      await cluster.run(150);
      await cluster.start(FOUNDER, 'resume');
      await cluster.run(20);
    }
    expect(termOf(FOUNDER)).toBeGreaterThan(Math.max(termOf(1n), termOf(2n)));
    await expectApart();
  });

  test('when the old one has lost its majority: the node of the new one does not count towards it', async () => {
    await found();
    await cluster.crash(2n);
    await cluster.run(2_000);
    expect(leads(1n)).toBe(false);
    expect(await read(FOUNDER, 'a')).toBe('new');
    await cluster.start(2n, 'resume');
    await expectApart();
  });

  test('when the new one has several members, which know no leader at the moment', async () => {
    await found();
    await cluster.crash(1n);
    await cluster.crash(2n);
    for (const id of [10n, 11n]) await join(id);
    for (const id of [10n, 11n]) await cluster.crash(id);
    for (const id of [1n, 2n]) await cluster.start(id, 'resume');
    await cluster.run(2_000);
    expect(cluster.node(FOUNDER).status().leader?.id).not.toBe(1n);
    expect(memberIds(FOUNDER)).toEqual([FOUNDER, 10n, 11n]);
    for (const id of [10n, 11n]) await cluster.start(id, 'resume');
    await cluster.when(() => [FOUNDER, 10n, 11n].some(leads));
    const leading = [FOUNDER, 10n, 11n].find(leads) ?? 0n;
    expect(await read(leading, 'a')).toBe('new');
  });

  test('when a node waits there to join another one: it stays empty (M20)', async () => {
    await cluster.three();
    await write(1n, 'a', 'old');
    await cluster.crash(3n);
    cluster.process(FOUNDER, cluster.process(3n).address);
    const waiting = await cluster.start(FOUNDER, 'wait');
    await cluster.run(3_000);
    expect(waiting.status()).toMatchObject({ lastIndex: 0, leader: undefined, members: [] });
    // It has no cluster yet that others could disturb: the senders are the cluster that it is to join.
    expect(cluster.process(FOUNDER).warnings).toEqual([]);
  });

  test('a node that gets messages from the other cluster logs what to do', async () => {
    await found();
    await cluster.run(1_000);
    const warnings = cluster.process(FOUNDER).warnings.join();
    expect(warnings).toContain('ignoring Raft messages from a node that is not a member');
  });
});

/** A raft stream that node 3 has opened to node 1. */
class OpenStream implements Connection {
  readonly remoteAddress = 'somewhere:1';
  readonly bufferedBytes = 0;
  isOpen = true;
  #events: ConnectionEvents | undefined;

  constructor() {
    const { address } = cluster.process(3n);
    cluster.node(1n).acceptRaft(this, 3n, address, new Uint8Array(0));
  }

  /** Sends a message that changes nothing; returns whether node 1 still listens. */
  isHeard(): boolean {
    const message = {
      type: 'append-entries-result',
      term: term(1),
      rejected: logIndex(0),
    } as const;
    const [head] = encodeRaftMessage({ ...message, lastIndex: logIndex(0) });
    this.#events?.data(head);
    return this.isOpen;
  }

  start(events: ConnectionEvents): void {
    this.#events = events;
  }
  destroy(): void {
    this.isOpen = false;
  }
  write(): void {}
  writeAll(): void {}
  pause(): void {}
  resume(): void {}
  end(): void {}
}

describe('messages on an open stream are no longer accepted from a peer', () => {
  test('when it is removed', async () => {
    await cluster.three();
    const stream = new OpenStream();
    expect(stream.isHeard()).toBe(true);
    await change((leader) => leader.remove(3n));
    expect(stream.isHeard()).toBe(false);
  });

  test('when the node in its place says that it is in another cluster', async () => {
    await cluster.three();
    const stream = new OpenStream();
    expect(stream.isHeard()).toBe(true);
    await cluster.crash(3n);
    cluster.wipe(3n);
    await cluster.start(3n, 'bootstrap');
    await cluster.run(2_000);
    expect(stream.isHeard()).toBe(false);
  });
});

test('messages from a node that is gone are not accepted just because a member has its address now', async () => {
  await cluster.three();
  await write(1n, 'a', 'new');
  const { address } = cluster.process(2n);
  // From another cluster, with a higher term: node 8 was the leader at the address that node 2 has now.
  const late = await cluster.until(
    cluster.network.at('elsewhere').dial(cluster.process(3n).address, 10),
  );
  late.start({ data: () => undefined, close: () => undefined });
  await cluster.crash(1n);
  late.write(encodeRaftConnect(8n, address));
  const heartbeat = encodeRaftMessage({
    type: 'append-entries',
    term: term(99),
    previousIndex: logIndex(0),
    previousTerm: term(0),
    commit: logIndex(0),
    entries: [],
  });
  for (let i = 0; i < 20; i++) {
    late.writeAll(heartbeat);
    await cluster.run(50);
  }
  expect(termOf(3n)).toBeLessThan(99);
  await cluster.when(() => leads(2n) || leads(3n));
});

test('a follower takes no read index from a node that leads another cluster at the address of its leader', async () => {
  await cluster.three();
  await write(1n, 'a', 'first');
  await cluster.run(50);
  // Node 2 misses the commits of nodes 1 and 3, but does not miss its leader yet.
  cluster.network.cut(cluster.process(1n).address, cluster.process(2n).address);
  await write(1n, 'a', 'second');
  await cluster.crash(1n);
  cluster.process(FOUNDER, cluster.process(1n).address);
  await cluster.start(FOUNDER, 'bootstrap');
  cluster.network.heal();
  expect(cluster.node(2n).status().leader?.id).toBe(1n);
  // Without an index the answer waits for a leader.
  let answer = '';
  while (answer === '') {
    answer = await read(2n, 'a');
    await cluster.run(10);
  }
  expect(answer).toBe('second');
});

test('the lost members of a cluster that was continued with one voter do not take that one over (M20)', async () => {
  const disk = new SimulatedDisk({
    random: cluster.random,
    clock: cluster.scheduler,
    latencyMs: { min: 0.05, max: 0.1 },
  });
  const first = cluster.process(1n);
  first.disk = disk;
  await cluster.start(1n, 'bootstrap');
  for (const id of [2n, 3n]) await join(id);
  await write(1n, 'a', 'old');
  for (const id of [1n, 2n, 3n]) await cluster.crash(id);
  // The same as dqlite's tool for continuing without a majority.
  const { log, recovered } = await cluster.until(openLog(disk.mount(), { segmentBytes: 65536 }));
  const members = [{ id: 1n, address: first.address, role: 'voter' }] as const;
  const data = encodeConfiguration({ members });
  const entry = { term: term(1), type: 'configuration', data } as const;
  const next = logIndex(recovered.lastIndex + 1);
  await cluster.until(log.persist([{ kind: 'append', first: next, entries: [entry] }]));
  await cluster.until(log.close());
  for (const id of [2n, 3n]) await cluster.start(id, 'resume');
  await cluster.when(() => leads(2n) || leads(3n));
  await write(leads(2n) ? 2n : 3n, 'a', 'lost');
  // Their term becomes the higher one.
  for (const id of [2n, 3n, 2n, 3n]) if (!leads(id)) await change((leader) => leader.transfer(id));
  // It takes long to store its own vote, and knows no leader meanwhile.
  const heal = disk.slowDown(1_000);
  await cluster.start(1n, 'resume');
  await cluster.run(1_000);
  heal();
  await cluster.when(() => leads(1n));
  expect(await read(1n, 'a')).toBe('old');
  expect((await write(1n, 'b', 'new')).result.kind).toBe('done');
  expect(memberIds(1n)).toEqual([1n]);
});

test('a node whose id and address another cluster used before ignores senders with an older member list than its own (M20)', async () => {
  await cluster.three();
  await write(1n, 'a', 'old');
  for (const id of [1n, 2n, 3n]) await cluster.crash(id);
  // Its disk was emptied, and it bootstraps a cluster where it was to join the others.
  cluster.wipe(3n);
  await cluster.start(3n, 'bootstrap');
  await write(3n, 'a', 'new');
  for (const id of [4n, 5n, 6n, 7n]) await join(id);
  for (const id of [4n, 5n, 6n, 7n]) await cluster.crash(id);
  for (const id of [1n, 2n]) await cluster.start(id, 'resume');
  await cluster.when(() => leads(1n) || leads(2n));
  await cluster.run(3_000);
  expect(cluster.node(3n).status().leader).toBeUndefined();
  expect(memberIds(3n)).toEqual([3n, 4n, 5n, 6n, 7n]);
  for (const id of [4n, 5n]) await cluster.start(id, 'resume');
  await cluster.when(() => [3n, 4n, 5n].some(leads));
  expect(await read([3n, 4n, 5n].find(leads) ?? 0n, 'a')).toBe('new');
});

describe('a legitimate leader that this node does not list yet is accepted', () => {
  test('by a member that was down while all others were replaced (M20)', async () => {
    await cluster.three();
    await write(1n, 'a', '1');
    await cluster.crash(3n);
    for (const [old, by] of [
      [2n, 4n],
      [1n, 5n],
    ] as const) {
      await join(by);
      if (leads(old)) await cluster.until(cluster.node(old).transfer(by));
      await change((leader) => leader.remove(old));
    }
    for (const id of [1n, 2n]) await cluster.crash(id);
    await cluster.start(3n, 'resume');
    await cluster.when(() => memberIds(3n).join() === '3,4,5');
    expect(await read(3n, 'a')).toBe('1');
  });

  test('where its address is written in another way in the list of members', async () => {
    await cluster.start(1n, 'bootstrap');
    cluster.process(2n).alias = 'two:9000';
    await join(2n);
    expect(cluster.node(1n).status().members[1]?.address).toBe('two:9000');
    await write(1n, 'a', '1');
    await change((leader) => leader.transfer(2n));
    await cluster.when(() => leads(2n));
    expect((await write(2n, 'b', '2')).result.kind).toBe('done');
    expect(await read(1n, 'b')).toBe('2');
  });

  test('until the change is committed with which it removes itself', async () => {
    await cluster.start(1n, 'bootstrap');
    await join(2n);
    await write(1n, 'a', '1');
    await cluster.until(cluster.node(1n).remove(1n));
    await cluster.when(() => leads(2n));
    expect(await read(2n, 'a')).toBe('1');
    await cluster.crash(2n);
    await cluster.start(2n, 'resume');
    await cluster.when(() => leads(2n));
    await write(2n, 'b', '2');
  });
});

test('a sole voter that promotes a second one may lose power at any moment', async () => {
  for (const ms of [0, 1, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30]) {
    cluster = new Cluster();
    await cluster.start(1n, 'bootstrap');
    await cluster.when(() => leads(1n));
    await cluster.start(2n, 'wait');
    await cluster.until(cluster.node(1n).add(2n, cluster.process(2n).address));
    await write(1n, 'a', '1');
    cluster
      .node(1n)
      .assign(2n, 'voter')
      .catch(() => undefined);
    await cluster.run(ms);
    await cluster.crash(1n);
    await cluster.run(300);
    await cluster.start(1n, 'resume');
    await cluster.when(() => leads(1n) || leads(2n));
    const leader = leads(1n) ? 1n : 2n;
    expect(await read(leader, 'a')).toBe('1');
    expect((await write(leader, 'b', '2')).result.kind).toBe('done');
    cluster.expectNoneStopped();
  }
});

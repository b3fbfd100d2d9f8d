import { expect, test } from 'vitest';
import { statusOf } from '../../../test/support/raft/status.ts';
import {
  type Packet,
  parseConfiguration,
  VirtualCluster,
  type VirtualNode,
} from '../../../test/support/raft/virtual-cluster.ts';
import { must, SeededRandom } from '../../common/base/index.ts';

const ELECTION_MS = 800;
const TIMERS = { electionTimeoutMs: ELECTION_MS, heartbeatMs: 150, leaseMs: 45 };
const SEEDS = Array.from({ length: 10 }, (_, i) => i + 1);

/** Three nodes with slow messages and writes. */
class SlowCluster {
  readonly cluster: VirtualCluster;
  readonly nodes: VirtualNode[];
  readonly #random: SeededRandom;
  readonly #arrivals = new Map<Packet, number>();
  /** When the oldest write of each node ends. */
  readonly #written = new Map<VirtualNode, number>();
  /** Average duration of a message and of a write; each takes between half and one and a half of it. */
  delayMs = 1;
  /** No message arrives. */
  isCut = false;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.cluster = new VirtualCluster({ random: this.#random, ...TIMERS });
    const configuration = parseConfiguration('1,2,3');
    this.nodes = configuration.members.map(({ id }) => this.cluster.add(id, configuration));
    for (const node of this.nodes) this.cluster.start(node);
  }

  #later(): number {
    return this.cluster.now + this.delayMs * (0.5 + this.#random.float());
  }

  pass(ms: number): void {
    for (const end = this.cluster.now + ms; this.cluster.now < end;) {
      this.cluster.now += 20;
      for (const node of this.nodes) this.#write(node);
      this.#deliver();
      for (const node of this.nodes) {
        if (node.nextTick <= this.cluster.now) this.cluster.step(node, { kind: 'tick' });
      }
    }
  }

  #write(node: VirtualNode): void {
    if (node.pending.length === 0) return;
    const at = this.#written.get(node) ?? this.#later();
    this.#written.set(node, at);
    if (at > this.cluster.now) return;
    this.#written.delete(node);
    this.cluster.persist(node);
  }

  /** Delivers the messages between two nodes in the order in which they were sent. */
  #deliver(): void {
    const { packets, now } = this.cluster;
    if (this.isCut) packets.length = 0;
    const blocked = new Set<string>();
    for (const packet of [...packets]) {
      const link = `${packet.from}>${packet.to}`;
      const at = this.#arrivals.get(packet) ?? this.#later();
      this.#arrivals.set(packet, at);
      if (at > now) blocked.add(link);
      if (blocked.has(link)) continue;
      packets.splice(packets.indexOf(packet), 1);
      this.#arrivals.delete(packet);
      this.cluster.deliver(packet);
    }
  }

  /** The leader, if it has committed an entry in its term. */
  get leader(): VirtualNode | undefined {
    return this.cluster.leaders().find(({ raft }) => raft && statusOf(raft).readable);
  }

  /** Waits until a leader is elected; returns how long it took, at most `limitMs`. */
  wait(limitMs: number): number {
    const begin = this.cluster.now;
    while (this.leader === undefined && this.cluster.now < begin + limitMs) this.pass(50);
    return this.cluster.now - begin;
  }
}

function elected(seed: number, delayMs: number): SlowCluster {
  const run = new SlowCluster(seed);
  run.delayMs = delayMs;
  run.wait(250 * ELECTION_MS);
  expect(run.leader, `seed ${seed}`).toBeDefined();
  return run;
}

test.each([0.5, 1, 3])('nodes that answer %d election timeouts late elect a leader', (late) => {
  for (const seed of SEEDS) elected(seed, late * ELECTION_MS);
});

test('once slow nodes are fast again, they replace a leader as quickly as before', () => {
  for (const seed of SEEDS) {
    const run = elected(seed, 2 * ELECTION_MS);
    run.delayMs = 1;
    run.pass(10_000);
    run.wait(20_000);
    run.pass(1000);
    run.cluster.crash(must(run.leader, 'a leader'));
    expect(run.wait(10_000), `seed ${seed}`).toBeLessThan(4 * ELECTION_MS);
  }
});

test('after a long time without a majority, the first timeout is as short as usual', () => {
  for (const seed of SEEDS) {
    const run = elected(seed, 1);
    run.isCut = true;
    run.pass(120_000);
    run.isCut = false;
    expect(run.wait(10_000), `seed ${seed}`).toBeLessThan(4 * ELECTION_MS);
  }
});

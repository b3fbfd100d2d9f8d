import { expect, test } from 'vitest';
import {
  parseConfiguration,
  VirtualCluster,
  type VirtualNode,
} from '../../../test/support/raft/virtual-cluster.ts';
import { must, SeededRandom } from '../../common/base/index.ts';

const TIMERS = { electionTimeoutMs: 800, heartbeatMs: 150, leaseMs: 45 };
const SEEDS = Array.from({ length: 100 }, (_, i) => i + 1);

/** A cluster of three with fast disks and messages; `start` decides which nodes are up at first. */
class Cluster {
  readonly cluster: VirtualCluster;
  readonly nodes: VirtualNode[];

  constructor(seed: number) {
    this.cluster = new VirtualCluster({ random: new SeededRandom(seed), ...TIMERS });
    const configuration = parseConfiguration('1,2,3');
    this.nodes = configuration.members.map(({ id }) => this.cluster.add(id, configuration));
  }

  pass(ms: number): void {
    for (const end = this.cluster.now + ms; this.cluster.now < end;) {
      this.cluster.now += 5;
      for (const node of this.nodes) {
        if (node.nextTick <= this.cluster.now) this.cluster.step(node, { kind: 'tick' });
      }
      this.settle();
    }
  }

  settle(): void {
    for (;;) {
      const wrote = this.nodes.some((node) => node.raft && this.cluster.persist(node));
      const packet = this.cluster.packets.shift();
      if (packet !== undefined) this.cluster.deliver(packet);
      else if (!wrote) return;
    }
  }

  get leader(): VirtualNode | undefined {
    return this.cluster.leaders()[0];
  }
}

function started(seed: number): Cluster {
  const run = new Cluster(seed);
  for (const node of run.nodes) run.cluster.start(node);
  run.pass(700);
  return run;
}

test('members that start together have a leader before an election timeout has passed', () => {
  for (const seed of SEEDS) expect(started(seed).leader, `seed ${seed}`).toBeDefined();
});

test('a member that restarts in a healthy cluster changes nothing', () => {
  for (const seed of SEEDS) {
    const run = started(seed);
    const leader = must(run.leader, 'a leader');
    const term = leader.raft?.term;
    const other = must(
      run.nodes.find((node) => node !== leader),
      'a follower',
    );
    run.cluster.crash(other);
    run.pass(1000);
    run.cluster.start(other);
    run.pass(2000);
    expect(leader.raft?.role).toBe('leader');
    expect(leader.raft?.term).toBe(term);
  }
});

test('a leader whose process has ended has a successor before an election timeout has passed', () => {
  for (const seed of SEEDS) {
    const run = started(seed);
    const leader = must(run.leader, 'a leader');
    run.pass(1000);
    run.cluster.crash(leader);
    for (const node of run.nodes) run.cluster.step(node, { kind: 'gone', peer: leader.id });
    run.pass(700);
    expect(run.leader, `seed ${seed}`).toBeDefined();
  }
});

test('a candidate that was refused tries again soon, if its rival has the shorter log', () => {
  for (const seed of SEEDS) {
    const run = started(seed);
    const leader = must(run.leader, 'a leader');
    const term = must(leader.raft, 'a running leader').term;
    const behind = must(
      run.nodes.find((node) => node !== leader),
      'a follower',
    );
    run.pass(1000);
    run.cluster.crash(behind);
    const data = new Uint8Array(8);
    run.cluster.step(leader, { kind: 'propose', term, type: 'command', data, tag: 1 });
    run.pass(20);
    run.cluster.crash(leader);
    for (const node of run.nodes) run.cluster.step(node, { kind: 'gone', peer: leader.id });
    // Just after its start a node refuses all votes, so it may refuse the first attempt of the other one.
    run.pass(150);
    run.cluster.start(behind);
    run.pass(950);
    expect(run.leader, `seed ${seed}`).toBeDefined();
  }
});

test('a living leader continues, even if others consider it gone', () => {
  for (const seed of SEEDS) {
    const run = started(seed);
    const leader = must(run.leader, 'a leader');
    const term = leader.raft?.term;
    for (let i = 0; i < 50; i++) {
      run.pass(100);
      for (const node of run.nodes) run.cluster.step(node, { kind: 'gone', peer: leader.id });
    }
    expect(leader.raft?.term).toBe(term);
  }
});

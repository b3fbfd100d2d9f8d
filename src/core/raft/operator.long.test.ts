import { expect, test } from 'vitest';
import {
  parseConfiguration,
  VirtualCluster,
  type VirtualNode,
} from '../../../test/support/raft/virtual-cluster.ts';
import { type NodeId, SeededRandom } from '../../common/base/index.ts';
import type { MembershipChange } from './contract.ts';

const ELECTION_MS = 200;
const STEP_MS = 40;
const IDS = [1n, 2n, 3n, 4n] as const;

/** Three voters, a stand-by, and an operator who stops and starts machines and changes members, one after another. */
class Operated {
  readonly cluster: VirtualCluster;

  constructor() {
    this.cluster = new VirtualCluster({
      random: new SeededRandom(7),
      electionTimeoutMs: ELECTION_MS,
      heartbeatMs: 40,
    });
    const configuration = parseConfiguration('1,2,3,4:stand-by');
    for (const id of IDS) this.cluster.start(this.cluster.add(id, configuration));
    this.pass(4 * ELECTION_MS);
  }

  pass(ms: number): void {
    const { cluster } = this;
    for (const end = cluster.now + ms; cluster.now < end;) {
      cluster.now += STEP_MS;
      for (const node of cluster.nodes.values()) {
        if (node.nextTick <= cluster.now) cluster.step(node, { kind: 'tick' });
      }
      for (let busy = true; busy;) {
        busy = cluster.packets.length > 0;
        for (const packet of cluster.packets.splice(0)) cluster.deliver(packet);
        for (const node of cluster.nodes.values()) while (cluster.persist(node)) busy = true;
      }
    }
  }

  /** The leader with a majority; undefined = no node gets one. */
  leader(): VirtualNode | undefined {
    for (let i = 0; i < 30; i++) {
      const [leader] = this.cluster.leaders().toSorted((a, b) => termOf(b) - termOf(a));
      const term = leader?.raft?.term;
      if (leader !== undefined && term !== undefined) {
        const data = new Uint8Array(8);
        this.cluster.step(leader, { kind: 'propose', term, type: 'command', data, tag: 0 });
        const lastIndex = leader.raft?.log.lastIndex ?? 0;
        this.pass(STEP_MS);
        if (leader.raft?.role === 'leader' && leader.raft.commit >= lastIndex) return leader;
      }
      this.pass(ELECTION_MS);
    }
    return undefined;
  }

  change(leader: VirtualNode, change: MembershipChange): void {
    this.cluster.step(leader, { kind: 'change', change, tag: 0 });
    this.pass(5 * ELECTION_MS);
  }
}

function termOf(node: VirtualNode): number {
  return node.raft?.term ?? 0;
}

interface Step {
  readonly text: string;
  /** Returns false if the step is impossible. */
  readonly run: (operated: Operated) => boolean;
}

const power = (id: NodeId): Step => ({
  text: `power ${id}`,
  run: (operated) => {
    const { cluster } = operated;
    const node = cluster.node(id);
    if (node.raft === undefined) cluster.start(node);
    else cluster.crash(node);
    // An operator takes longer to type than a leader to miss a member.
    operated.pass(2 * ELECTION_MS);
    return true;
  },
});

/** A change of members never costs the cluster its leader: if it could write before, it can write after. */
const change = (wanted: MembershipChange): Step => ({
  text: `${wanted.kind} ${wanted.id}`,
  run: (operated) => {
    const leader = operated.leader();
    if (leader === undefined) return false;
    operated.change(leader, wanted);
    expect(operated.leader(), `nobody leads after ${wanted.kind} ${wanted.id}`).toBeDefined();
    return true;
  },
});

const STEPS: readonly Step[] = [
  ...IDS.map(power),
  ...IDS.slice(0, 3).flatMap((id) => [
    change({ kind: 'remove', id }),
    change({ kind: 'assign', id, role: 'spare' }),
  ]),
  change({ kind: 'assign', id: 4n, role: 'voter' }),
];

test('the cluster commits again once all nodes run, after any three steps of an operator', () => {
  const stories = STEPS.flatMap((first) =>
    STEPS.flatMap((second) => STEPS.map((third) => [first, second, third])),
  );
  for (const story of stories) {
    const operated = new Operated();
    const { cluster } = operated;
    try {
      // The first impossible step ends the story.
      if (!story.every((step) => step.run(operated))) continue;
      const nodes = [...cluster.nodes.values()];
      const commit = Math.max(...nodes.map(({ raft }) => raft?.commit ?? 0));
      for (const node of nodes) if (node.raft === undefined) cluster.start(node);
      expect(operated.leader()?.raft?.commit ?? 0, 'all run').toBeGreaterThan(commit);
    } catch (error) {
      throw new Error(story.map(({ text }) => text).join(', '), { cause: error });
    }
  }
});

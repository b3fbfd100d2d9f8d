import { assert, SeededRandom } from '../../../src/common/base/index.ts';
import type { RaftEvent } from '../../../src/core/raft/contract.ts';
import {
  type Packet,
  parseConfiguration,
  VirtualCluster,
  type VirtualNode,
} from './virtual-cluster.ts';

export const LEASE_MS = 900;
const ELECTION_MS = 1000;

/** A cluster with fast messages and disks, in which only chosen nodes tick. */
export class Leased {
  readonly cluster: VirtualCluster;
  readonly leader: VirtualNode;

  constructor(seed: number, members = '1,2,3', leaseMs?: number, promiseMs?: number) {
    const random = new SeededRandom(seed);
    this.cluster = new VirtualCluster({
      random,
      electionTimeoutMs: ELECTION_MS,
      leaseMs,
      promiseMs,
    });
    const configuration = parseConfiguration(members);
    for (const { id } of configuration.members) this.cluster.add(id, configuration);
    // A node with an empty disk, to be added later.
    this.cluster.add(9n);
    for (const node of this.nodes()) this.cluster.start(node);
    const leader = this.elected();
    assert(leader !== undefined, 'nobody is elected');
    this.leader = leader;
    this.pass(200);
    this.settle();
  }

  nodes(): VirtualNode[] {
    return [...this.cluster.nodes.values()];
  }

  elected(): VirtualNode | undefined {
    for (let i = 0; i < 100 && this.cluster.leaders().length === 0; i++) {
      this.pass(50);
      this.settle();
    }
    return this.cluster.leaders()[0];
  }

  /** Advances the time; `asleep` does not notice. */
  pass(ms: number, asleep?: VirtualNode): void {
    this.cluster.now += ms;
    for (const node of this.nodes()) {
      if (node !== asleep && node.nextTick <= this.cluster.now) this.step(node, { kind: 'tick' });
    }
  }

  step(node: VirtualNode, input: RaftEvent): void {
    this.cluster.step(node, input);
  }

  /** Delivers all packets except those that `holds` keeps back. */
  settle(holds: (packet: Packet) => boolean = () => false): void {
    const { packets } = this.cluster;
    const kept: Packet[] = [];
    for (;;) {
      const wrote = this.nodes().some(
        (node) => node.raft !== undefined && this.cluster.persist(node),
      );
      const packet = packets.shift();
      if (packet === undefined && !wrote) break;
      if (packet === undefined) continue;
      if (holds(packet)) kept.push(packet);
      else this.cluster.deliver(packet);
    }
    packets.push(...kept);
  }

  /** One follower does not hear from the leader for a while; then the others confirm a read. */
  readWithout(deaf: VirtualNode, waitMs: number): void {
    const { leader } = this;
    const cut = ({ from, to }: Packet): boolean =>
      (from === leader.id && to === deaf.id) || (from === deaf.id && to === leader.id);
    for (let left = waitMs; left > 0; left -= 50) {
      this.pass(50);
      this.settle(cut);
      this.cluster.packets.length = 0;
    }
    this.read();
    this.settle(cut);
    assert(this.index !== undefined, 'the leader has no lease');
  }

  /** Advances the time for all but the leader, which sleeps and hears nothing. */
  passWithoutLeader(ms: number): void {
    const { leader } = this;
    this.pass(ms, leader);
    this.settle(({ from, to }) => from === leader.id || to === leader.id);
  }

  read(): void {
    this.step(this.leader, { kind: 'read', tag: 1 });
  }

  get index(): number | undefined {
    return this.indexOf(this.leader);
  }

  /** The index for a read under the node's lease; undefined = it has none. */
  indexOf({ raft }: VirtualNode): number | undefined {
    return raft !== undefined && this.cluster.now < raft.leasedUntil ? raft.leasedIndex : undefined;
  }

  get others(): VirtualNode[] {
    return this.nodes().filter((node) => node !== this.leader);
  }
}

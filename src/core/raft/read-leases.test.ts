import { describe, expect, test } from 'vitest';
import { Leased } from '../../../test/support/raft/leased-cluster.ts';
import type { Packet, VirtualNode } from '../../../test/support/raft/virtual-cluster.ts';
import { must } from '../../common/base/index.ts';
import type { Raft } from './raft.ts';

const PROMISE_MS = 300;
/** With the heartbeat of 100 ms, a follower that finds the leader's port closed refuses votes for this long. */
const HURRIED_MS = 200;

const raftOf = ({ raft }: VirtualNode): Raft => must(raft);
const cut =
  (node: VirtualNode) =>
  ({ from, to }: Packet): boolean =>
    from === node.id || to === node.id;

/** A leader and two followers, the first of which asks for leases. */
class Three extends Leased {
  holder: VirtualNode;
  readonly third: VirtualNode;

  constructor(members = '1,2,3') {
    super(1, members, 45, PROMISE_MS);
    [this.holder, this.third] = this.others;
    this.pass(PROMISE_MS);
    this.settle();
  }

  /** Lets a node ask another one for a lease, and use the whole promise. Returns the length of that; 0 = none. */
  request(asker = this.holder, voter = this.leader): number {
    this.step(voter, { kind: 'lease-requested', peer: asker.id });
    const until = raftOf(voter).promisedUntil(asker.id);
    if (until <= this.cluster.now) return 0;
    this.step(asker, { kind: 'lease-granted', until, commit: raftOf(voter).commit });
    return until - this.cluster.now;
  }

  write(leader = this.leader): number {
    const { term } = raftOf(leader);
    this.step(leader, { kind: 'propose', term, type: 'command', data: new Uint8Array(8), tag: 1 });
    return raftOf(leader).log.lastIndex;
  }

  /** Lets time pass while the holder hears nothing, until `isOver`. Checks its lease all along, and returns the time. */
  withoutHolder(isOver: () => boolean, each: () => void = () => undefined): number {
    const begun = this.cluster.now;
    for (;;) {
      this.settle(cut(this.holder));
      const committed = Math.max(...this.nodes().map(({ raft }) => raft?.commit ?? 0));
      expect(this.indexOf(this.holder) ?? committed).toBeGreaterThanOrEqual(committed);
      if (isOver()) return this.cluster.now - begun;
      expect(this.cluster.now - begun).toBeLessThan(10_000);
      this.pass(5, this.holder);
      each();
    }
  }
}

describe('partners (M25)', () => {
  const idsOf = (node: VirtualNode): bigint[] => raftOf(node).partners.map(({ id }) => id);

  test('are the two followers for the leader, and the leader for a follower', () => {
    const { leader, holder, third } = new Three();
    expect(idsOf(leader)).toEqual([holder.id, third.id]);
    expect(idsOf(holder)).toEqual([leader.id]);
  });

  test.each(['1,2', '1,2,3,4', '1,2,3,4,5'])('do not exist among the voters %s', (members) => {
    const run = new Three(members);
    expect(run.nodes().flatMap(idsOf)).toEqual([]);
    expect(run.request()).toBe(0);
  });

  test('do not include a voter that has not yet heard of its demotion', () => {
    const run = new Three('1,2,3');
    const { leader, holder } = run;
    const change = (change: Parameters<Three['step']>[1]): void => {
      run.step(leader, change);
      run.settle(cut(holder));
    };
    change({ kind: 'change', change: { kind: 'add', id: 9n, address: 'n9' }, tag: 1 });
    change({ kind: 'change', change: { kind: 'assign', id: 9n, role: 'voter' }, tag: 2 });
    change({ kind: 'change', change: { kind: 'assign', id: holder.id, role: 'stand-by' }, tag: 3 });
    expect(idsOf(holder)).toEqual([leader.id]);
    expect(idsOf(leader)).toEqual([run.third.id, 9n]);
    expect(run.request()).toBe(0);
  });

  test('do not exist for a leader that has committed nothing in its term', () => {
    const run = new Three();
    run.step(run.leader, { kind: 'transfer', target: run.third.id, tag: 1 });
    run.settle(({ from, message }) => from === run.third.id && message.type === 'append-entries');
    expect(raftOf(run.third).role).toBe('leader');
    expect(idsOf(run.third)).toEqual([]);
    run.settle();
    expect(idsOf(run.third)).toHaveLength(2);
  });

  test('do not exist for a quarantined node, which has no lease either', () => {
    const run = new Three();
    run.request();
    run.step(run.holder, { kind: 'quarantine' });
    expect(idsOf(run.holder)).toEqual([]);
    expect(run.indexOf(run.holder)).toBeUndefined();
  });
});

describe('the read lease of a follower (M26)', () => {
  test('covers each entry before that is committed, and costs a commit nothing while the holder answers (R11)', () => {
    const run = new Three();
    expect(run.request()).toBe(PROMISE_MS);
    const index = run.write();
    run.settle(
      ({ to, message }) => to === run.leader.id && message.type === 'append-entries-result',
    );
    expect(raftOf(run.holder).commit).toBe(index - 1);
    expect(run.indexOf(run.holder)).toBe(index);
    run.settle();
    expect(raftOf(run.leader).commit).toBe(index);
  });

  test('covers entries that were committed before it began, and that the holder still lacks', () => {
    const run = new Three();
    const index = run.write();
    run.settle(cut(run.holder));
    run.request();
    expect(raftOf(run.holder).log.lastIndex).toBe(index - 1);
    expect(run.indexOf(run.holder)).toBe(index);
  });

  test('delays a write for the promise at most, even if the holder keeps asking with a stalled disk (R11)', () => {
    const run = new Three();
    run.request();
    const index = run.write();
    const isCommitted = (): boolean => raftOf(run.leader).commit >= index;
    expect(run.withoutHolder(isCommitted, () => run.request())).toBe(PROMISE_MS);
    const next = run.write();
    expect(run.request()).toBe(0);
    expect(run.withoutHolder(() => raftOf(run.leader).commit >= next)).toBe(0);
  });

  test('is honoured when the leader believes that the holder has restarted', () => {
    const run = new Three();
    run.request();
    run.step(run.leader, { kind: 'restarted', peer: run.holder.id });
    const index = run.write();
    expect(run.withoutHolder(() => raftOf(run.leader).commit >= index)).toBe(PROMISE_MS);
  });

  test('is honoured when the holder is removed', () => {
    const run = new Three();
    run.request();
    run.step(run.leader, { kind: 'change', change: { kind: 'remove', id: run.holder.id }, tag: 1 });
    const index = run.write();
    expect(run.withoutHolder(() => raftOf(run.leader).commit >= index)).toBe(PROMISE_MS);
  });

  test('ends when the holder hears of another configuration', () => {
    const run = new Three();
    run.request();
    run.step(run.leader, {
      kind: 'change',
      change: { kind: 'add', id: 9n, address: 'n9' },
      tag: 1,
    });
    run.settle();
    expect(run.indexOf(run.holder)).toBeUndefined();
  });

  test('is recalled by the vote request of a handover, which therefore takes no longer', () => {
    const run = new Three();
    run.request();
    run.step(run.leader, { kind: 'transfer', target: run.third.id, tag: 1 });
    run.settle();
    expect(raftOf(run.third).role).toBe('leader');
    expect(run.indexOf(run.holder)).toBeUndefined();
  });

  test('does not delay a handover to its holder while the third voter is down', () => {
    const run = new Three();
    run.request();
    run.cluster.crash(run.third);
    run.step(run.leader, { kind: 'transfer', target: run.holder.id, tag: 1 });
    run.settle();
    expect(raftOf(run.holder).role).toBe('leader');
  });

  test('delays a handover until it has ended if the holder is cut off (R12)', () => {
    const run = new Three();
    run.request();
    run.step(run.leader, { kind: 'transfer', target: run.third.id, tag: 1 });
    expect(run.withoutHolder(() => raftOf(run.third).role === 'leader')).toBe(PROMISE_MS);
  });

  test('delays the election that a leader with a full disk has ordered (R12)', () => {
    const run = new Three();
    run.request();
    run.step(run.leader, { kind: 'unreachable', peer: run.holder.id });
    run.write();
    run.cluster.failPersist(run.leader);
    run.withoutHolder(() => raftOf(run.third).role === 'leader');
  });

  test('is honoured by a leader that restarts in the middle of a handover (R12)', () => {
    const run = new Three();
    run.request();
    run.step(run.leader, { kind: 'transfer', target: run.third.id, tag: 1 });
    run.cluster.crash(run.leader);
    run.cluster.start(run.leader);
    expect(run.withoutHolder(() => raftOf(run.third).role === 'leader')).toBe(PROMISE_MS);
  });
});

describe('the read lease that a follower grants to the leader (M26)', () => {
  test('is as long as that follower refuses votes', () => {
    const run = new Three();
    run.cluster.now += 90;
    expect(run.index).toBeUndefined();
    expect(run.request(run.leader, run.holder)).toBe(HURRIED_MS);
    const index = run.index;
    run.read();
    run.settle();
    run.cluster.now += HURRIED_MS - 1;
    expect(run.index).toBe(index);
    run.cluster.now += 1;
    expect(run.index).toBeUndefined();
  });

  test('has ended before another node leads, even if the followers find the port of the leader closed', () => {
    const run = new Three();
    run.cluster.now += 90;
    run.request(run.leader, run.holder);
    for (const node of [run.holder, run.third])
      run.step(node, { kind: 'gone', peer: run.leader.id });
    while (run.cluster.leaders().length === 1) run.passWithoutLeader(5);
    expect(run.index).toBeUndefined();
  });
});

describe('the read lease of a replica', () => {
  /** Returns a cluster whose holder is a replica with a lease. */
  function withReplica(): Three {
    const run = new Three();
    run.holder = must(run.cluster.nodes.get(9n));
    run.step(run.leader, { kind: 'subscribed', peer: { id: 9n, address: 'n9' } });
    run.settle();
    expect(renew(run)).toBeGreaterThan(0);
    return run;
  }

  function renew(run: Three): number {
    run.request(run.leader, run.third);
    return run.request();
  }

  const hasNewLeader = (run: Three): boolean =>
    run.cluster.leaders().some((node) => node !== run.leader);

  test('has ended before the other two voters elect a leader (R13)', () => {
    const run = withReplica();
    while (!hasNewLeader(run)) {
      run.request();
      run.passWithoutLeader(5);
    }
    expect(run.indexOf(run.holder)).toBeUndefined();
  });

  test('delays a handover, and is not renewed meanwhile (R14)', () => {
    const run = withReplica();
    run.step(run.leader, { kind: 'transfer', target: run.third.id, tag: 1 });
    expect(
      run.withoutHolder(
        () => hasNewLeader(run),
        () => renew(run),
      ),
    ).toBe(HURRIED_MS);
  });

  test('keeps a leader with a full disk from ordering an election (R14)', () => {
    const run = withReplica();
    run.write();
    run.cluster.failPersist(run.leader);
    expect(run.withoutHolder(() => run.cluster.leaders().length > 0)).toBeGreaterThan(HURRIED_MS);
  });

  test('is honoured when the leader forgets the replica (R11)', () => {
    const run = withReplica();
    run.step(run.leader, { kind: 'unsubscribed', peer: run.holder.id });
    const index = run.write();
    expect(run.withoutHolder(() => raftOf(run.leader).commit >= index)).toBe(HURRIED_MS);
  });
});

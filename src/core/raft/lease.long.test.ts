import { describe, expect, test } from 'vitest';
import { LEASE_MS, Leased } from '../../../test/support/raft/leased-cluster.ts';
import { statusOf } from '../../../test/support/raft/status.ts';
import type { Packet, VirtualNode } from '../../../test/support/raft/virtual-cluster.ts';
import { assert, SeededRandom } from '../../common/base/index.ts';

describe('a lease', () => {
  test('begins with the start of the confirmed round, not with its answers', () => {
    const run = new Leased(1);
    run.cluster.now += LEASE_MS;
    expect(run.index).toBeUndefined();
    const begun = run.cluster.now;
    run.read();
    run.pass(60);
    run.settle();
    expect(run.index).toBe(run.leader.raft?.commit);
    run.cluster.now = begun + LEASE_MS - 1;
    expect(run.index).toBe(run.leader.raft?.commit);
    run.cluster.now = begun + LEASE_MS;
    expect(run.index).toBeUndefined();
  });

  test('needs no read, because each heartbeat proves the leadership', () => {
    const run = new Leased(1);
    for (let i = 0; i < 40; i++) {
      run.pass(50);
      run.settle();
      expect(run.index).toBe(run.leader.raft?.commit);
    }
    const [one, other] = run.others;
    const cut = ({ from, to }: Packet): boolean => from === run.leader.id || to === run.leader.id;
    for (let waited = 0; waited < LEASE_MS; waited += 50) {
      run.pass(50);
      run.settle(cut);
    }
    expect(run.index).toBeUndefined();
    expect([one, other].map(({ raft }) => raft?.role)).not.toContain('leader');
  });

  test('needs the answers of a quorum', () => {
    const run = new Leased(2, '1,2,3,4,5');
    run.cluster.now += LEASE_MS;
    run.read();
    const [one] = run.others;
    run.settle(({ from }) => from !== run.leader.id && from !== one.id);
    expect(run.index).toBeUndefined();
    run.settle();
    expect(run.index).toBe(run.leader.raft?.commit);
  });

  test('of the leader does not belong to a follower, and ends with the leadership', () => {
    const run = new Leased(3);
    run.read();
    run.settle();
    const [other] = run.others;
    expect(run.indexOf(other)).toBeUndefined();
    const ticket = run.leader.pending[0]?.ticket;
    expect(ticket).toBeUndefined();
    const { term = 0 } = run.leader.raft ?? {};
    const message = { type: 'append-entries-result', term: term + 1, rejected: 1, lastIndex: 1 };
    run.cluster.deliver({ from: other.id, to: run.leader.id, message } as Packet);
    expect(run.index).toBeUndefined();
  });

  test('is not valid while leadership is handed over, or while an order to start an election may be in transit', () => {
    const run = new Leased(4);
    run.read();
    run.settle();
    const { leader } = run;
    const [target] = run.others;
    run.step(leader, { kind: 'transfer', target: target.id, tag: 2 });
    expect(leader.raft && statusOf(leader.raft).timeoutNowOutstanding).toBe(true);
    expect(run.index).toBeUndefined();
    const held = ({ message }: Packet): boolean => message.type === 'timeout-now';
    // The transfer is given up. Its order is still in a socket, and its target has no newer entries.
    for (let i = 0; i < 12; i++) {
      run.pass(100);
      run.settle(held);
    }
    expect(leader.raft && statusOf(leader.raft).transferring).toBe(false);
    run.read();
    run.settle(held);
    expect(leader.raft?.role).toBe('leader');
    expect(run.index).toBeUndefined();
    // Once the log of its target has grown, the order has no effect.
    const { term } = leader.raft ?? {};
    assert(term !== undefined);
    const data = new Uint8Array(8);
    run.step(leader, { kind: 'propose', term, type: 'command', data, tag: 3 });
    run.settle(held);
    expect(run.index).toBe(leader.raft?.commit);
    run.settle();
    expect(target.raft?.role).toBe('follower');
  });

  test('does not outlast a change of the configuration', () => {
    const run = new Leased(5);
    run.read();
    run.settle();
    expect(run.index).toBeDefined();
    run.step(run.leader, {
      kind: 'change',
      change: { kind: 'add', id: 9n, address: 'n9' },
      tag: 2,
    });
    expect(run.index).toBeUndefined();
    run.settle();
    expect(run.index).toBeUndefined();
    run.read();
    run.settle();
    expect(run.index).toBeDefined();
  });

  test('from a round that began before a change of the configuration is never valid', () => {
    const run = new Leased(6);
    run.read();
    run.step(run.leader, {
      kind: 'change',
      change: { kind: 'add', id: 9n, address: 'n9' },
      tag: 2,
    });
    run.settle();
    expect(run.index).toBeUndefined();
  });

  test.each([LEASE_MS, 300, 100])(
    'of %i ms has ended before another node can be elected, even if the leader sleeps and others restart or consider it gone',
    (leaseMs) => {
      let elections = 0;
      for (let seed = 1; seed <= 300; seed++) {
        const random = new SeededRandom(seed);
        const run = new Leased(seed, random.float() < 0.5 ? '1,2,3' : '1,2,3,4,5', leaseMs);
        const { cluster } = run;
        // A follower that does not hear from the leader would be elected at once if another node voted for it.
        run.readWithout(run.others[0], 3000 * random.float());
        while (cluster.leaders().length === 1 && cluster.now < 60_000) {
          run.passWithoutLeader(10 * random.float());
          for (const node of run.others) {
            if (node.raft === undefined) cluster.start(node);
            else if (random.float() < 0.01) cluster.crash(node);
            else if (random.float() < 0.02) run.step(node, { kind: 'gone', peer: run.leader.id });
          }
        }
        if (cluster.leaders().length < 2) continue;
        elections++;
        expect(run.index, `seed ${seed}`).toBeUndefined();
      }
      expect(elections).toBeGreaterThan(200);
    },
  );

  test('has ended before another node can be elected, even if a follower learns late of a higher term without a leader', () => {
    for (let seed = 1; seed <= 40; seed++) {
      const run = new Leased(seed);
      const { leader, cluster } = run;
      const [deaf, other] = run.others;
      run.readWithout(deaf, 1500);
      // The late answer to a vote request that `other` sent before it followed this leader; its term is higher.
      const term = (leader.raft?.term ?? 0) + 1;
      const late = { type: 'request-vote-result', term, granted: false, preVote: false };
      cluster.deliver({ from: deaf.id, to: other.id, message: late } as Packet);
      while (run.index !== undefined) {
        run.passWithoutLeader(10);
        if (run.index !== undefined) expect(cluster.leaders(), `seed ${seed}`).toEqual([leader]);
      }
    }
  });

  test('is not valid while an order to start an election may be in transit that is not the newest', () => {
    const run = new Leased(7, '1,2,3,4,5');
    const { leader } = run;
    const [first, second, third] = run.others;
    let reached: readonly VirtualNode[] = [first, second];
    const held = ({ from, to, message }: Packet): boolean => {
      if (message.type === 'timeout-now') return true;
      // New entries do not reach all followers.
      const entries = message.type === 'append-entries' && message.entries.length > 0;
      return from === leader.id && entries && !reached.some(({ id }) => id === to);
    };
    const giveUp = (): void => {
      for (let i = 0; i < 12; i++) {
        run.pass(100);
        run.settle(held);
      }
      expect(leader.raft && statusOf(leader.raft).transferring).toBe(false);
    };
    run.step(leader, { kind: 'transfer', target: first.id, tag: 2 });
    giveUp();
    run.step(leader, { kind: 'transfer', target: second.id, tag: 3 });
    giveUp();
    // The second log grows, the first does not: its order would still have an effect.
    reached = [second];
    const { term } = leader.raft ?? {};
    assert(term !== undefined);
    const data = new Uint8Array(8);
    run.step(leader, { kind: 'propose', term, type: 'command', data, tag: 4 });
    run.read();
    run.settle(held);
    expect(leader.raft?.role).toBe('leader');
    const { packets } = run.cluster;
    const order = packets.find(
      ({ to, message }) => to === first.id && message.type === 'timeout-now',
    );
    assert(order !== undefined, 'no order is on its way');
    run.cluster.deliver(order);
    run.settle((packet) => held(packet) || packet.to === leader.id);
    expect(first.raft?.role).toBe('leader');
    expect(third.raft?.leader).toBe(first.id);
    expect(run.index).toBeUndefined();
  });

  test('never belongs to a leader that is not a voter, because the only voter leads as soon as it restarts', () => {
    const run = new Leased(8, '1,2');
    const { leader, cluster } = run;
    const [other] = run.others;
    run.step(leader, {
      kind: 'change',
      change: { kind: 'assign', id: leader.id, role: 'spare' },
      tag: 2,
    });
    run.read();
    // The leader does not hear what the other node has stored, so the change is not committed here.
    const stored = ({ to, message }: Packet): boolean =>
      to === leader.id && message.type === 'append-entries-result' && message.rejected === 0;
    run.settle(stored);
    cluster.crash(other);
    cluster.start(other);
    run.settle(({ to }) => to === leader.id);
    expect(other.raft?.role).toBe('leader');
    expect(leader.raft?.role).toBe('leader');
    expect(run.index).toBeUndefined();
  });
});

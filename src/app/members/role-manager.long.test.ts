import { afterEach, expect, test, vi } from 'vitest';
import { type Member, type NodeId, type Role, term } from '../../common/base/index.ts';
import { SystemRandom, systemClock } from '../../common/platform/index.ts';
import type { Node, NodeEvent } from '../../core/node/index.ts';
import type { MemberContext } from '../start/join.ts';
import { RoleManager } from './role-manager.ts';

/* The role manager asks for things that may take for ever. */

const MEMBERS: readonly Member[] = [
  { id: 1n, address: 'a:1', role: 'voter' },
  { id: 2n, address: 'b:1', role: 'voter' },
  { id: 3n, address: 'c:1', role: 'stand-by' },
];

/** A leader whose other members answer nothing and whose promotions never end. */
class StuckLeader {
  readonly assigned: [NodeId, Role][] = [];
  /** Called when the role manager looks at this node itself. */
  probed: () => void = () => undefined;
  readonly weight = 0n;
  readonly #assigning: () => void;
  #listener: (event: NodeEvent) => void = () => undefined;

  constructor(assigning: () => void) {
    this.#assigning = assigning;
  }

  on(listener: (event: NodeEvent) => void): () => void {
    this.#listener = listener;
    return () => undefined;
  }

  lead(): void {
    this.#listener({ kind: 'role', role: 'leader', term: term(2) });
  }

  /** A change of the members. */
  configure(members: readonly Member[]): void {
    this.members = members;
    this.#listener({ kind: 'members', members });
  }

  get failureDomain(): bigint {
    this.probed();
    return 0n;
  }

  isLeader(): boolean {
    return true;
  }

  members: readonly Member[] = MEMBERS;

  freshness() {
    return { ageMs: 0 };
  }

  status() {
    const own = { id: 1n, address: 'a:1', memberRole: 'voter' as const };
    const { members } = this;
    return { ...own, leader: own, members, role: 'leader', term: term(2), followers: [] };
  }

  assign(id: NodeId, role: Role): Promise<void> {
    this.assigned.push([id, role]);
    this.#assigning();
    return new Promise(() => undefined);
  }
}

test('stopping the manager does not wait for a promotion', async () => {
  let leader: StuckLeader | undefined;
  const assigning = new Promise<void>((resolve) => {
    leader = new StuckLeader(resolve);
  });
  if (leader === undefined) throw new Error('not reached');
  const roleManager = new RoleManager(context(leader), undefined, false, []);
  roleManager.start();
  leader.lead();
  await assigning;
  expect(leader.assigned).toEqual([[3n, 'voter']]);
  await roleManager.stop();
});

test('members that fail the probe are probed again, even if they answer Raft heartbeats', async () => {
  const leader = new StuckLeader(() => undefined);
  leader.members = MEMBERS.map((member) => ({ ...member, role: 'voter' as const }));
  let asked = 0;
  let askedTwice: () => void = () => undefined;
  const again = new Promise<void>((resolve) => {
    askedTwice = resolve;
  });
  // One question takes 2 s, and the next one follows a second later.
  let first: number | undefined;
  const dial = (): Promise<never> => {
    asked++;
    first ??= performance.now();
    if (performance.now() - first > 2_500) askedTwice();
    return Promise.reject(new Error('refused'));
  };
  const roleManager = new RoleManager(
    { ...context(leader), network: { dial } as unknown as MemberContext['network'] },
    undefined,
    false,
    [],
  );
  roleManager.start();
  leader.lead();
  await again;
  expect(asked).toBeGreaterThan(2);
  expect(leader.assigned).toEqual([]);
  await roleManager.stop();
});

/** Time runs so many times faster. */
const HASTE = 10;

function hurry(): void {
  const { now, after } = systemClock;
  vi.spyOn(systemClock, 'now').mockImplementation(() => now() * HASTE);
  vi.spyOn(systemClock, 'after').mockImplementation((ms, run) => after(ms / HASTE, run));
}

afterEach(() => {
  vi.restoreAllMocks();
});

/** A leader of these members, in hurried time; `assigned`: when it gave the first role. */
function hurried(members: readonly Member[]) {
  hurry();
  let assigning: (at: number) => void = () => undefined;
  const assigned = new Promise<number>((resolve) => {
    assigning = resolve;
  });
  const leader = new StuckLeader(() => assigning(systemClock.now()));
  leader.members = members;
  return { leader, roleManager: new RoleManager(context(leader), undefined, false, []), assigned };
}

/** A leader that had three voters for a long time, one of which was just removed. */
async function bereaved() {
  const voters = MEMBERS.map((member) => ({ ...member, role: 'voter' as const }));
  const { leader, roleManager, assigned } = hurried(voters);
  roleManager.start();
  await passing(3_000);
  const left = voters.slice(0, 2);
  leader.configure(left);
  return { leader, roleManager, left, assigned, removed: systemClock.now() };
}

function passing(ms: number): Promise<void> {
  return new Promise((resolve) => systemClock.after(ms, resolve));
}

test('the second of two remaining voters keeps its vote for 10 s', async () => {
  const { leader, roleManager, assigned, removed } = await bereaved();
  const waited = (await assigned) - removed;
  expect(leader.assigned).toEqual([[2n, 'stand-by']]);
  expect(waited).toBeGreaterThanOrEqual(10_000);
  await roleManager.stop();
});

test('the second of two remaining voters stays a voter if a member is added meanwhile', async () => {
  const { leader, roleManager, left } = await bereaved();
  await passing(5_000);
  leader.configure([...left, { id: 4n, address: 'c:1', role: 'stand-by' }]);
  await passing(15_000);
  expect(leader.assigned.filter(([id]) => id === 2n)).toEqual([]);
  await roleManager.stop();
});

test('the second of two voters is demoted at once if no member was removed', async () => {
  const { leader, roleManager, assigned } = hurried(MEMBERS.slice(0, 1));
  roleManager.start();
  await passing(2_000);
  const from = systemClock.now();
  leader.configure(MEMBERS.slice(0, 2));
  expect((await assigned) - from).toBeLessThan(10_000);
  expect(leader.assigned).toEqual([[2n, 'stand-by']]);
  await roleManager.stop();
});

test('no other voter is demoted while a voter that shuts down hands over its role', async () => {
  const voters = ['a', 'b', 'c'].map((host, i) => ({
    id: BigInt(i + 1),
    address: `${host}:1`,
    role: 'voter' as const,
  }));
  const heir = { id: 4n, address: 'd:1', role: 'stand-by' as const };
  const { leader, roleManager, assigned } = hurried([...voters, heir]);
  roleManager.start();
  leader.lead();
  await passing(3_000);
  const given = systemClock.now();
  leader.configure([...voters, { ...heir, role: 'voter' }]);
  await passing(500);
  expect(leader.assigned).toEqual([]);
  // Without a second step, there is a voter too many.
  expect((await assigned) - given).toBeGreaterThanOrEqual(1_000);
  expect(leader.assigned.map(([, role]) => role)).toEqual(['spare']);
  await roleManager.stop();
});

test('a membership change during a probe starts the next round at once', async () => {
  // With one member there is nothing to do, so the role manager would rest.
  const { leader, roleManager, assigned } = hurried(MEMBERS.slice(0, 1));
  leader.probed = () => {
    if (leader.members !== MEMBERS) leader.configure(MEMBERS);
  };
  roleManager.start();
  leader.lead();
  // After a rest they would all count as lost: they answer nothing.
  await assigned;
  expect(leader.assigned).toEqual([[3n, 'voter']]);
  await roleManager.stop();
});

function context(leader: StuckLeader): MemberContext {
  const written = { close: async () => undefined, write: async () => undefined };
  const disk = {
    path: 'nowhere',
    remove: async () => undefined,
    open: async () => ({ ...written, sync: async () => undefined }),
    rename: async () => undefined,
    syncDirectory: async () => undefined,
  };
  return {
    // Only what a role manager uses of them.
    node: leader as unknown as Node,
    disk: disk as unknown as MemberContext['disk'],
    clock: systemClock,
    network: {
      dial: () => Promise.reject(new Error('refused')),
    } as unknown as MemberContext['network'],
    random: new SystemRandom(),
    log: () => undefined,
  };
}

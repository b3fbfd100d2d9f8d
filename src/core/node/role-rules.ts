import type { Member, NodeId, Role } from '../../common/base/index.ts';

export interface MemberState extends Member {
  readonly online: boolean;
  /** True if the member does not answer. It may still count as online, in case it is only restarting. */
  readonly isSilent?: boolean;
  /** True if the member answers, but makes no progress. It is not promoted. */
  readonly isUnhealthy?: boolean;
  readonly failureDomain: bigint;
  /** Members with a lower weight are promoted first. */
  readonly weight: bigint;
}

export interface RoleTargets {
  /** Wanted number of voters: odd, and at least 3. */
  readonly voters: number;
  readonly standBys: number;
}

/** One step of a role adjustment: the caller gives `role` to the first of `candidates` that accepts it. */
export interface RoleChange {
  readonly role: Role;
  readonly candidates: readonly NodeId[];
}

/** Returns the next role change for the leader (roles-and-app.md §3.2); undefined = all roles are right. */
export function adjustRoles(
  members: readonly MemberState[],
  leader: NodeId,
  targets: RoleTargets,
): RoleChange | undefined {
  if (members.length === 1) return undefined;
  const having = (role: Role, online: boolean) =>
    members.filter((member) => member.role === role && member.online === online);
  const voters = having('voter', true);
  const standBys = having('stand-by', true);
  const spares = having('spare', true);
  const lostVoters = having('voter', false);
  const lostStandBys = having('stand-by', false);
  if (members.length < 3) {
    // Below three members, go-dqlite demotes the others to spares. Stand-bys get the log, so they keep a second copy.
    const others = [...voters, ...lostVoters].filter((member) => member.id !== leader);
    return change('stand-by', [...others, ...spares]);
  }
  if (voters.length + lostVoters.length === 1) {
    // Two voters stop when either of them does, so a lone voter waits until there can be three.
    const answering = [...standBys, ...spares].filter(({ isSilent }) => !isSilent);
    const candidates = byPreference(answering, domains(voters));
    if (candidates.length >= 2) return change('voter', candidates);
    return change('stand-by', byPreference(spares, domains(standBys)));
  }
  const spread = spreadVoters(members, voters, [...standBys, ...spares]);
  if (spread !== undefined) return spread;
  if (voters.length < targets.voters) {
    return change('voter', byPreference([...standBys, ...spares], domains(voters)));
  }
  if (voters.length > targets.voters) {
    return change('spare', byCrowding(voters.filter((member) => member.id !== leader)));
  }
  if (lostVoters.length > 0) return change('spare', lostVoters);
  if (standBys.length < targets.standBys) {
    const promoted = change('stand-by', byPreference(spares, domains(standBys)));
    if (promoted !== undefined || lostStandBys.length === 0) return promoted;
  }
  if (standBys.length > targets.standBys) return change('spare', standBys);
  return change('spare', lostStandBys);
}

/** Returns the members that can take over the role of a member that is shutting down (roles-and-app.md §3.3). */
export function handoverRole(
  members: readonly MemberState[],
  self: NodeId,
): RoleChange | undefined {
  const me = members.find((member) => member.id === self);
  if (me === undefined || me.role === 'spare') return undefined;
  const others = members.filter((member) => member.id !== self && member.online);
  const spares = others.filter((member) => member.role === 'spare');
  const standBys = others.filter((member) => member.role === 'stand-by');
  const candidates = me.role === 'voter' ? [...standBys, ...spares] : spares;
  const same = others.filter((member) => member.role === me.role);
  return change(me.role, byPreference(candidates, domains(same)));
}

/** Spreads the voters over failure domains: a domain without a voter gets one if another domain has two. */
function spreadVoters(
  members: readonly MemberState[],
  voters: readonly MemberState[],
  candidates: readonly MemberState[],
): RoleChange | undefined {
  const voting = domains(voters);
  const voterless = domains(members.filter((member) => member.online));
  for (const domain of voting) voterless.delete(domain);
  if (voterless.size === 0 || voting.size === voters.length) return undefined;
  const placed = candidates.filter((member) => voterless.has(member.failureDomain));
  return change('voter', byPreference(placed, voterless));
}

function domains(members: readonly MemberState[]): Set<bigint> {
  return new Set(members.map((member) => member.failureDomain));
}

/** Returns the healthy candidates for promotion: first those whose failure domain is not in `used`, then by weight. */
function byPreference(members: readonly MemberState[], used: ReadonlySet<bigint>): MemberState[] {
  const healthy = members.filter(({ isUnhealthy }) => !isUnhealthy);
  return healthy.sort((a, b) => {
    const domain = Number(used.has(a.failureDomain)) - Number(used.has(b.failureDomain));
    return domain === 0 ? compare(a.weight, b.weight) : domain;
  });
}

/** Sorts candidates for demotion: most crowded failure domain first, then highest weight (roles-and-app.md §3.5). */
function byCrowding(members: readonly MemberState[]): MemberState[] {
  const size = ({ failureDomain }: MemberState): number =>
    members.filter((member) => member.failureDomain === failureDomain).length;
  return members.toSorted(
    (a, b) =>
      size(b) - size(a) || compare(a.failureDomain, b.failureDomain) || compare(b.weight, a.weight),
  );
}

function compare(a: bigint, b: bigint): number {
  return Math.sign(Number(a - b));
}

function change(role: Role, candidates: readonly MemberState[]): RoleChange | undefined {
  if (candidates.length === 0) return undefined;
  return { role, candidates: candidates.map((member) => member.id) };
}

import { printable } from '../common/base/index.ts';
import type { HealthContext } from './replication-problem.ts';

/** What a difference causes, where that is more than a change of behavior. */
const CONSEQUENCES: ReadonlyMap<string, string> = new Map([
  ['--accept-tokens', 'All clients with a token FAIL whenever a member without it is the leader'],
]);
const USUAL_CONSEQUENCE = 'The cluster may behave differently after a failover';

/**
 * Returns a warning for each setting in which members differ, although they must agree. That is no failure, since it is
 * the normal state while a setting is changed one member at a time, and that procedure waits for a healthy cluster in
 * between. A member that does not report a setting, such as a C node, is not compared.
 */
export function settingWarnings({
  members,
  states,
  wantedRoles,
  terms,
}: Pick<HealthContext, 'members' | 'states' | 'wantedRoles' | 'terms'>): readonly string[] {
  // A leader that manages the roles may make any member a voter.
  const possibleVoters = members.filter(
    ({ role }) => role === 'voter' || wantedRoles !== undefined,
  );
  const reports = possibleVoters
    .toSorted((one, other) => (one.address < other.address ? -1 : 1))
    .flatMap(({ id, address }) => {
      const settings = states.find((state) => state.id === id)?.profile?.sharedSettings ?? {};
      return Object.entries(settings).map(([flag, value]) => ({ flag, value, address }));
    });
  return [...new Set(reports.map(({ flag }) => flag))].flatMap((flag) => {
    const addresses = new Map<string, readonly string[]>();
    for (const { value, address } of reports.filter((each) => each.flag === flag))
      addresses.set(value, [...(addresses.get(value) ?? []), address]);
    if (addresses.size === 1) return [];
    const values = [...addresses].map(([value, list]) => `${value} at ${list.join(', ')}`);
    const consequence = CONSEQUENCES.get(flag) ?? USUAL_CONSEQUENCE;
    return printable(
      `the members differ in ${terms.setting(flag)}: ${values.join('; ')}. ${consequence}. Restart members one at a time until all have the same setting`,
    );
  });
}

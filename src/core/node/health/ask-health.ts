import {
  count,
  flag,
  listOf,
  type NodeId,
  objectOf,
  optional,
  text,
} from '../../../common/base/index.ts';
import { HEALTH_EVIDENCE, type HealthFacts } from '../../../common/cluster/index.ts';
import { askStatus, type ProbeTarget } from '../peers/probe.ts';

const REPORT = objectOf({
  health: optional(HEALTH_EVIDENCE),
  quarantined: flag,
  diskFull: optional(flag),
});

const SPACE = objectOf({ space: optional(objectOf({ limitBytes: count, workingBytes: count })) });

// An id is a number, or a string if it is large.
const FOLLOWERS = objectOf({ followers: listOf(objectOf({ id: String, state: text() })) });

/** What a member says of its health. */
export type ReportedHealth = { readonly [K in keyof HealthFacts]?: HealthFacts[K] | undefined };

/** Asks a Quorate node for its status. The result is empty if the node does not answer. Never rejects. */
export async function askHealth(target: ProbeTarget): Promise<ReportedHealth> {
  return (await askStatus(target, REPORT)) ?? {};
}

/** Asks a member how much data its disk can hold; undefined = it does not answer. Never rejects. */
export function askSpace(
  target: ProbeTarget,
): Promise<Partial<ReturnType<typeof SPACE>> | undefined> {
  return askStatus(target, SPACE);
}

/** Asks a leader whether a member answers it; undefined = it does not say. Never rejects. */
export async function askWhetherHeard(
  leader: ProbeTarget,
  member: NodeId,
): Promise<boolean | undefined> {
  const status = await askStatus(leader, FOLLOWERS);
  const follower = status?.followers.find(({ id }) => id === String(member));
  return follower && follower.state !== 'silent';
}

import type { HealthEvidence, MemberCondition } from '../base/index.ts';
import { count, objectOf, optional, type Shape } from '../base/index.ts';

/** A disk has stalled once an operation has been unfinished for this long. A slow disk stays well below it. */
export const DISK_STALL_MS = 5_000;
/** The shortest `HealthEvidence.limitMs`. An election with the default timers is over well before. */
export const EVIDENCE_LIMIT_MS = 5_000;

/** Reads the evidence in a node's status. */
export const HEALTH_EVIDENCE: Shape<HealthEvidence> = objectOf({
  caughtUpAgeMs: optional(count),
  roundTripAgeMs: optional(count),
  backlogAgeMs: optional(count),
  diskWaitMs: count,
  limitMs: count,
});

/** What a member is judged by. A node's status has these fields. */
export interface HealthFacts {
  readonly health: HealthEvidence;
  readonly quarantined?: boolean | undefined;
  readonly diskFull?: boolean | undefined;
}

/**
 * The one definition of health (M31): a member is healthy if there is recent evidence that it makes progress. Otherwise
 * this returns the cause, since a member whose disk has stalled, for example, soon falls behind as well.
 */
export function conditionOf({ health, quarantined, diskFull }: HealthFacts): MemberCondition {
  const isRecent = (ageMs: number | undefined): boolean =>
    ageMs !== undefined && ageMs < health.limitMs;
  if (quarantined) return 'quarantined';
  if (diskFull) return 'disk-full';
  if (health.diskWaitMs >= DISK_STALL_MS) return 'disk-stalled';
  if (!isRecent(health.roundTripAgeMs)) return 'cut-off';
  return isRecent(health.caughtUpAgeMs) ? 'healthy' : 'behind';
}

/** Whether a member in this condition can store nothing, whatever the leader and the network do. */
export function isStorageFault(condition: MemberCondition): boolean {
  return condition === 'quarantined' || condition === 'disk-full' || condition === 'disk-stalled';
}

/** Describes a member's condition, in words that follow its name or "the node". */
export function conditionText(facts: HealthFacts): string {
  const { caughtUpAgeMs, roundTripAgeMs, diskWaitMs } = facts.health;
  const seconds = (ms: number): string => `${Math.round(ms / 1_000)} s`;
  switch (conditionOf(facts)) {
    case 'healthy':
      return 'is healthy';
    case 'quarantined':
      return 'is quarantined, because it may have lost data';
    case 'disk-full':
      return 'has a full disk and cannot store writes';
    case 'disk-stalled':
      return `has a stalled disk, which has not finished an operation for ${seconds(diskWaitMs)}`;
    case 'cut-off':
      return roundTripAgeMs === undefined
        ? 'has had no contact with the leader yet'
        : `has had no contact with the leader for ${seconds(roundTripAgeMs)}`;
    case 'behind':
      return caughtUpAgeMs === undefined
        ? 'is still catching up with the leader'
        : `lacks writes of the last ${seconds(caughtUpAgeMs)}`;
  }
}

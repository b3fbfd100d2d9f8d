import type { NodeStatusReport } from '../client/index.ts';
import { printable } from '../common/base/index.ts';
import { holderText } from '../common/metrics/index.ts';
import type { Availability } from './availability.ts';

/** Corrects the verdict on a cluster that could write, if a transaction keeps the writes to a database waiting. */
export function withBlockedWrites(
  verdict: Availability,
  leader: NodeStatusReport | undefined,
): Availability {
  const blockers = leader?.blockers ?? [];
  if (blockers.length === 0 || !verdict.writes) return verdict;
  const findings = blockers.map(
    (blocker) => `WRITES TO ${printable(blocker.database)} ARE BLOCKED: ${holderText(blocker)}.`,
  );
  return {
    ...verdict,
    ok: false,
    isBlocked: true,
    summary: `${findings.join('\n')}\nOtherwise, ${verdict.summary}`,
  };
}

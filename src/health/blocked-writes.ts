import type { StatusReport } from '../client/index.ts';
import { printable } from '../common/base/index.ts';
import { holderText, queueText } from '../common/metrics/index.ts';
import type { Availability } from './availability.ts';

/** Corrects the verdict on a cluster that could write, if a transaction or a long queue keeps the writes to a database waiting. */
export function withBlockedWrites(
  verdict: Availability,
  leader: Pick<StatusReport, 'blockers' | 'longQueues'> | undefined,
): Availability {
  const { blockers = [], longQueues = [] } = leader ?? {};
  const findings = [
    ...blockers.map(
      (blocker) => `WRITES TO ${printable(blocker.database)} ARE BLOCKED: ${holderText(blocker)}.`,
    ),
    ...longQueues
      .filter(({ database }) => !blockers.some((blocker) => blocker.database === database))
      .map((queue) => `WRITES TO ${printable(queue.database)} ARE DELAYED: ${queueText(queue)}.`),
  ];
  if (findings.length === 0 || !verdict.writes) return verdict;
  return {
    ...verdict,
    ok: false,
    isBlocked: true,
    summary: `${findings.join('\n')}\nOtherwise, ${verdict.summary}`,
  };
}

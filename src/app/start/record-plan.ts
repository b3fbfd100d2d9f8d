import type { Disk } from '../../common/base/index.ts';
import type { DirectoryFacts } from '../../core/node/index.ts';
import { setFlag, writeIdentity } from '../../host/index.ts';
import { writeAddresses } from './membership-file.ts';
import type { StartPlan } from './start-plan.ts';

/** Whether the node starts without ever having had a log. */
export function isFresh({ mode }: StartPlan, { hasEntries }: DirectoryFacts): boolean {
  return !hasEntries && mode !== 'bootstrap' && mode !== 'quarantine';
}

/**
 * Writes the node's identity and flags, and the `servers` that it joins. The order matters: after a kill between any
 * two writes, `planStart` must come to the same mode, and never to the id of a member that has lost its log.
 */
export async function recordPlan(
  disk: Disk,
  plan: StartPlan,
  facts: DirectoryFacts,
  servers: readonly string[],
): Promise<void> {
  if (plan.mode === 'join') await writeAddresses(disk, servers);
  if (!plan.isNew) return;
  // Flags beside the former id would make the next start join under that id. An id without flags or log, however,
  // looks like a loss of data, so the flags come first in every other case.
  const isReplacement = plan.formerId !== undefined;
  if (isReplacement) await writeIdentity(disk, plan.identity);
  if (plan.mode === 'join') await setFlag(disk, 'joining');
  if (isFresh(plan, facts)) await setFlag(disk, 'fresh');
  if (!isReplacement) await writeIdentity(disk, plan.identity);
}

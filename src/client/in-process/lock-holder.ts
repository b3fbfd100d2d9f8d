import { type ActivityEntry, holderText } from '../../common/metrics/index.ts';
import type { Call } from '../call.ts';
import { ExtensionLink } from '../links/extension-link.ts';
import type { Endpoint } from '../links/link.ts';
import { parseActivity } from '../links/status-report.ts';

/** The unanswered question to each leader. Transactions that time out together share it. */
const questions = new WeakMap<Endpoint, Promise<readonly ActivityEntry[]>>();

/** Asks who holds a write lock, for a call that has timed out without reaching the leader's queue; '' = unknown. */
export async function askForHolder(
  leader: Endpoint,
  database: string,
  call: Call,
): Promise<string> {
  if (!(leader instanceof ExtensionLink) || !leader.showsActivity) return '';
  const question =
    questions.get(leader) ?? activityOf(leader, call).finally(() => questions.delete(leader));
  questions.set(leader, question);
  const holder = (await question).find(
    (entry) => entry.state === 'holding' && entry.database === database,
  );
  return holder === undefined ? '' : holderText(holder);
}

async function activityOf(
  leader: ExtensionLink,
  timedOut: Call,
): Promise<readonly ActivityEntry[]> {
  // After its deadline, a request is still awaited for as long as a write that has timed out at the leader.
  const call = timedOut.detached(0);
  try {
    return parseActivity(await leader.activity(call));
  } catch {
    return [];
  } finally {
    call.finish();
  }
}

import type { StatusReport } from '../../client/index.ts';
import { shellCommand, type Terms } from '../../common/base/index.ts';
import type { MemberHealth } from '../availability.ts';

/* Serves C dqlite: it knows only log format 1, so an operator must know when members may return to it. */

/** How far the members have converted their Raft logs to format 1. */
export interface DowngradeProgress {
  readonly done: boolean;
  /** One sentence for each member that is not known to have finished. */
  readonly waitingFor: readonly string[];
}

/** Returns undefined unless a member runs with `raftLogFormat: 1`. */
export function downgradeProgress(
  members: readonly MemberHealth[],
  states: readonly StatusReport[],
  terms: Terms,
): DowngradeProgress | undefined {
  const stateOf = ({ id }: MemberHealth) => states.find((each) => each.id === id)?.logDowngrade;
  if (members.every((member) => (stateOf(member) ?? 'off') === 'off')) return undefined;
  const servers = members.map(({ address }) => address).join();
  const waitingFor = members.flatMap(
    (member) => obstacleOf(member, stateOf(member), servers, terms) ?? [],
  );
  return { done: waitingFor.length === 0, waitingFor };
}

function obstacleOf(
  { address, role, answers }: MemberHealth,
  state: StatusReport['logDowngrade'],
  servers: string,
  terms: Terms,
): string | undefined {
  if (!answers) return `${address} does not answer`;
  if (state === 'off') return `${address} runs without ${terms.setting('--raft-log-format', '1')}`;
  if (state !== 'pending') return undefined;
  if (role !== 'spare')
    return `${address} is converting its log, or waits for the backup that follows`;
  return `${address} is a spare, and may need the leader's log to finish. If this lasts, run: ${shellCommand`quorate cluster assign ${address} stand-by -s ${servers}`}`;
}

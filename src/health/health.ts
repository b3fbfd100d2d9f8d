import type { NodeStatusReport } from '../client/index.ts';
import type { BackupReport, Member } from '../common/base/index.ts';
import {
  type Answer,
  type Asked,
  answerOf,
  leaderOf,
  type MemberAnswer,
  statesOf,
} from './answer.ts';
import { backupWarnings, lacksNewestKey } from './backup-findings.ts';
import { encryptionWarnings } from './encryption.ts';
import { outlookOf } from './outlook.ts';
import { pendingRoleProblem, wantedRolesOf } from './pending-role.ts';
import { replacementFlags } from './replacement.ts';
import {
  joinAnew,
  type Look,
  refusal,
  replicationProblem,
  STARTING,
} from './replication-problem.ts';
import { type MemberHealth, type Verdict, verdictOf } from './verdict.ts';

export interface ClusterHealth extends Verdict {
  readonly members: readonly MemberHealth[];
  /** The newest scheduled backup, and the time up to which later writes are saved; undefined if none is reported. */
  readonly backup: Pick<BackupReport, 'last' | 'loggedTo'> | undefined;
  /** Findings that the operator should know, and that concern no single member's health. */
  readonly warnings: readonly string[];
}

/** A member that lags by more entries is reported. A smaller lag is caught up in moments, even under load. */
const LAG_MAX = 10_000;

/** A clock that differs this much from the leader's is reported, as it skews timestamps. Less may be latency. */
const CLOCK_MS = 10_000;

export function judge({ members, answers }: Asked): ClusterHealth {
  const states = statesOf(answers.values());
  const leader = leaderOf({ members, answers });
  const backup = newestBackup(states);
  const look: Look = {
    members,
    leader,
    isServed: hasMajority(members, answers),
    hasHeard: leader?.state !== undefined && hasHeardMajority(leader.state),
    options: replacementFlags(states),
    wantedRoles: wantedRolesOf(leader?.state, states),
    lastBackup: backup?.last ?? '',
  };
  const known = members
    .toSorted((one, other) => (one.address < other.address ? -1 : 1))
    .map((member) => memberHealth(member, answerOf(member, answers), look));
  const strangers = [...answers]
    .filter(([address]) => !members.some((member) => member.address === address))
    .map(([address, answer]) => strangerAt(address, answer, members));
  const all = [...known, ...strangers];
  const refused = [...answers.values()].filter(({ kind }) => kind === 'refused').length;
  const verdict = verdictOf(known, look, refused);
  const isHealthy = verdict.ok && all.every(({ problem }) => problem === undefined);
  const ok = isHealthy && !lacksNewestKey(states, look.lastBackup);
  const warnings = [...encryptionWarnings(known), ...backupWarnings(states, look.lastBackup)];
  return { ...verdict, ok, members: all, backup, warnings };
}

/**
 * Whether the leader has heard from a majority. Until then, a new leader reports even healthy members as unresponsive.
 * This phase is short, since a leader without a majority steps down.
 */
function hasHeardMajority({ members, followers }: NodeStatusReport): boolean {
  const voters = members.filter(({ role }) => role === 'voter');
  const silent = followers.filter(
    ({ id, state }) => state === 'silent' && voters.some((voter) => voter.id === id),
  );
  return 2 * silent.length < voters.length;
}

/** Returns the newest backup that any member reports (names sort by time), and up to when later writes are saved. */
function newestBackup(states: readonly NodeStatusReport[]): ClusterHealth['backup'] {
  const reports = states.flatMap(({ backup }) => backup ?? []);
  if (reports.length === 0) return undefined;
  const last = reports.reduce((best, each) => (each.last > best ? each.last : best), '');
  const logged = reports.map((each) => (each.last === last ? (each.loggedTo ?? 0) : 0));
  return { last, loggedTo: Math.max(...logged) || undefined };
}

/** Whether a majority of the voters is up. Nodes that are still starting count, since they will soon take part. */
function hasMajority(members: readonly Member[], answers: Asked['answers']): boolean {
  const voters = members.filter(({ role }) => role === 'voter');
  const there = voters.filter((voter) =>
    ['state', 'c', 'starting'].includes(answerOf(voter, answers).kind),
  );
  return 2 * there.length > voters.length;
}

function memberHealth(member: Member, answer: MemberAnswer, look: Look): MemberHealth {
  const { id, address, role } = member;
  const { leader } = look;
  const told = toldBy(answer);
  const state = answer.kind === 'state' ? answer.state : undefined;
  const follower = leader?.state?.followers.find((each) => each.id === id);
  const lag = id === leader?.state?.id ? 0 : follower?.lag;
  const notStoring = replicationProblem(member, answer, look);
  return {
    ...told,
    id,
    address,
    role,
    stores: notStoring === undefined,
    leader: id === leader?.id,
    lag: role === 'spare' || !told.answers ? undefined : lag,
    problem:
      notStoring ??
      pendingRoleProblem(member, look.members, look.wantedRoles) ??
      (state && complaintOf(state, role === 'spare' ? 0 : (lag ?? 0), look)),
  };
}

/** Extracts the health fields that apply to any node, member or not. */
function toldBy(answer: MemberAnswer) {
  const state = answer.kind === 'state' ? answer.state : undefined;
  return {
    answers: state !== undefined || answer.kind === 'c',
    databases: state?.databases.length,
    logBytes: state?.logBytes,
    freeBytes: state?.profile?.freeBytes,
    dataBytes: state?.profile?.dataBytes,
    dataBytesInMemory: state?.profile?.dataBytesInMemory,
    encryptionKeyId: state?.profile?.encryptionKeyId,
    work: answer.kind === 'starting' ? answer.work : (state?.work ?? []),
  };
}

/** Describes problems that do not stop a member from replicating, such as lag or clock skew; undefined = none. */
function complaintOf(state: NodeStatusReport, lag: number, look: Look): string | undefined {
  const behind = `is ${lag} log entries behind the leader: wait for it to catch up. If the lag keeps growing, its disk or network is too slow`;
  const { last = '', problem = '' } = state.backup ?? {};
  // Ignore this member's backup error if another member has made a newer backup. Its next attempt clears the error.
  const isOver = last < look.lastBackup;
  const complaints = [
    ...(lag > LAG_MAX ? [behind] : []),
    ...outlookOf(state).map(({ text }) => text),
    ...clockComplaint(state, look.leader?.state),
    ...programComplaint(state),
    ...(problem === '' || isOver ? [] : [`reports a backup problem: ${problem}`]),
  ];
  return complaints.length === 0 ? undefined : complaints.join('. It ');
}

function clockComplaint(
  { profile }: NodeStatusReport,
  leader: NodeStatusReport | undefined,
): readonly string[] {
  if (profile === undefined || leader?.profile === undefined) return [];
  const aheadMs = profile.at - leader.profile.at;
  if (Math.abs(aheadMs) < CLOCK_MS) return [];
  const seconds = Math.round(Math.abs(aheadMs) / 1_000);
  const side = aheadMs > 0 ? 'ahead of' : 'behind';
  return [
    `has a clock that is ${seconds} s ${side} the leader's: synchronize the clocks of both hosts, because CURRENT_TIMESTAMP uses the clock of whichever node is the leader`,
  ];
}

function programComplaint({ readiness }: NodeStatusReport): readonly string[] {
  if (readiness === undefined || readiness.state === 'serving') return [];
  const { state, reason } = readiness;
  return [`${state === 'waiting' ? 'is not serving requests yet' : 'is not ready'}: ${reason}`];
}

function strangerAt(address: string, answer: Answer, members: readonly Member[]): MemberHealth {
  const id = answer.kind === 'state' ? answer.state.id : undefined;
  const problem = strangerProblem(answer, members);
  const nothing = { role: undefined, stores: false, leader: false, lag: undefined };
  return { ...toldBy(answer), ...nothing, id, address, problem };
}

function strangerProblem(answer: Answer, members: readonly Member[]): string {
  if (answer.kind === 'starting') return STARTING;
  if (answer.kind === 'refused') return refusal(answer.reason, false);
  const silent = answer.kind === 'none' ? `does not answer (${answer.reason})` : '';
  if (silent !== '' && members.length === 0) return silent;
  const isNew = answer.kind === 'state' && answer.state.members.length === 0;
  if (isNew)
    return 'is not a member of a cluster yet: see its log output for what it is waiting for';
  const cure = `to add it, ${joinAnew(members.map(({ address }) => address))}`;
  return `${silent === '' ? 'is' : `${silent}, and is`} not a member of this cluster: ${cure}`;
}

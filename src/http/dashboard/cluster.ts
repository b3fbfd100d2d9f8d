import type { CallOptions } from '../../client/index.ts';
import type { Role } from '../../common/base/index.ts';
import type { ActivityReport, ClusterReport, MemberReport } from '../../dashboard/public.ts';
import { askMembers, judge, statesOf } from '../../health/index.ts';
import type { HttpContext } from '../context.ts';
import { HttpError } from '../http-error.ts';
import type { Question } from '../question.ts';
import { type Call, mayChange } from './call.ts';

const ROLES: readonly Role[] = ['voter', 'stand-by', 'spare'];
/** For each state of a node, the summary line that the dashboard shows while the node's Raft status is unknown. */
const SILENT = {
  starting: 'the node is starting',
  running: 'the node is starting',
  busy: 'the node is too busy to answer',
  stopped: 'the node has stopped',
} as const;
/** Time limit of a role change, since a new voter must first get all data. */
const CHANGE_MS = 20_000;

/** Matches SQL that names Quorate's internal tables, as dashboard and migration queries do, to hide it from users. */
const OWN = /__quorate_|\\_\\_quorate\\_/;

/** The part of the report that does not depend on the caller's token. */
type SharedReport = Omit<ClusterReport, 'canWrite'>;

/** Health and progress of all members. Pages that ask at the same time get the same answer. */
export function clusterReporter(): Call {
  let looking: Promise<SharedReport> | undefined;
  return async (question, context) => {
    looking ??= lookAtCluster(context).finally(() => {
      looking = undefined;
    });
    return { ...(await looking), canWrite: mayChange(question, context) };
  };
}

async function lookAtCluster(context: HttpContext): Promise<SharedReport> {
  const { nodeAddress, startingWork, client, measurements } = context;
  const { events: _events, slowStatements: _slow, ...node } = await measurements();
  const shared = { at: node.at, address: node.address, node };
  if (node.raft === undefined) {
    return { ...shared, ok: false, summary: SILENT[node.state], members: [], databases: [] };
  }
  // A node that is busy or stopped may not answer with the member list, so take the members from its last metrics.
  const known = node.state === 'running' ? [] : node.raft.members.map((member) => member.address);
  const places = [...new Set([nodeAddress(), ...known])];
  const { cluster } = client();
  const clocks = new Map<string, number>();
  const timed = {
    members: (options?: CallOptions) => cluster.members(options),
    status: async (place: string, options?: CallOptions) => {
      const report = await cluster.status(place, options);
      if (report.profile !== undefined) clocks.set(place, report.profile.at - Date.now());
      return report;
    },
  };
  const asked = await askMembers(timed, places, startingWork);
  const { ok, summary, members: judged, backup, warnings } = judge(asked);
  const states = statesOf(asked.answers.values());
  const databases = new Set(states.flatMap((state) => state.databases));
  const reports = judged.map((member): MemberReport => {
    const state = states.find((each) => each.address === member.address);
    return {
      ...member,
      id: member.id?.toString() ?? '',
      role: member.role ?? '',
      transactions: state?.counters.transactionsProposed,
      term: state?.term,
      applied: state?.applied,
      profile: state?.profile,
      clockMs: clocks.get(member.address),
    };
  });
  return {
    ...shared,
    ok,
    summary,
    warnings,
    members: reports,
    databases: inOrder(databases),
    backup,
  };
}

/** Sorts database names. Internal ones, such as that for backups, come last, since users rarely need them. */
function inOrder(databases: Iterable<string>): readonly string[] {
  const isOwn = (name: string): number => Number(name.startsWith('_quorate'));
  return [...databases].sort((a, b) => isOwn(a) - isOwn(b) || (a < b ? -1 : 1));
}

export const reportActivity: Call = async (_, { measurements }): Promise<ActivityReport> => {
  const { events, slowStatements } = await measurements();
  return { events, slowStatements: slowStatements.filter(({ sql }) => !OWN.test(sql)) };
};

export const transferLeadership: Call = async (question, context, signal) => {
  requireWriting(question, context);
  await context.client().cluster.transfer(question.id('id'), { signal, timeoutMs: CHANGE_MS });
  return {};
};

export const assignRole: Call = async (question, context, signal) => {
  requireWriting(question, context);
  const wanted = question.text('role');
  const role = ROLES.find((each) => each === wanted);
  if (role === undefined)
    throw new HttpError(400, 'BAD_REQUEST', `the role must be one of ${ROLES.join(', ')}`);
  const { cluster } = context.client();
  await cluster.assign(question.id('id'), role, { signal, timeoutMs: CHANGE_MS });
  return {};
};

const READ_ONLY =
  'this dashboard is read-only: to make changes here, start the node with --http-dashboard write';

function requireWriting({ rights }: Question, { dashboard }: HttpContext): void {
  if (dashboard !== 'write') throw new HttpError(403, 'READ_ONLY', READ_ONLY);
  if (rights.readOnly) throw new HttpError(403, 'FORBIDDEN', 'the token is read-only');
}

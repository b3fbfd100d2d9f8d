import type { CallOptions } from '../../client/index.ts';
import { printable, type Role, withTlsFlags } from '../../common/base/index.ts';
import type {
  ActivityReport,
  ClusterReport,
  InProgressReport,
  MemberReport,
} from '../../dashboard/public.ts';
import {
  askMembers,
  assessCluster,
  statusReportsOf,
  withLeaderContacts,
} from '../../health/index.ts';
import { credentialOf } from '../access.ts';
import type { HttpContext } from '../http-context.ts';
import { HttpError } from '../http-error.ts';
import type { JsonRequest } from '../json-request.ts';
import { type Call, mayChange } from './dashboard-call.ts';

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
/** A silent member must be given up before the page asks again. */
const IN_PROGRESS_MS = 1_500;
const ID_LENGTH_MAX = 32;

/** The part of the report that does not depend on the caller's token. */
type SharedReport = Omit<ClusterReport, 'canWrite' | 'isTokenReadOnly'>;

/** Health and progress of all members. Pages that ask at the same time get the same answer. */
export function clusterReporter(): Call {
  let pending: Promise<SharedReport> | undefined;
  return async (request, context) => {
    pending ??= reportCluster(context).finally(() => {
      pending = undefined;
    });
    const isTokenReadOnly = request.caller.rights.readOnly;
    return { ...(await pending), canWrite: mayChange(request, context), isTokenReadOnly };
  };
}

async function reportCluster(context: HttpContext): Promise<SharedReport> {
  const { nodeAddress, startingWork, client, clock, measurements } = context;
  const { events: _events, slowStatements: _slow, ...node } = await measurements();
  const shared = { at: node.at, address: node.address, node };
  // A replica that does not answer would be taken for a node that has yet to join.
  if (node.raft === undefined || (node.raft.replica !== undefined && node.state !== 'running')) {
    return { ...shared, ok: false, summary: SILENT[node.state], members: [], databases: [] };
  }
  // A node that is busy or stopped may not answer with the member list, so take the members from its last metrics.
  const known = node.state === 'running' ? [] : node.raft.members.map((member) => member.address);
  const addresses = [...new Set([nodeAddress(), ...known])];
  const { cluster } = client();
  const clocks = new Map<string, number>();
  const timed = {
    members: (options?: CallOptions) => cluster.members(options),
    status: async (address: string, options?: CallOptions) => {
      const report = await cluster.status(address, options);
      if (report.profile !== undefined) clocks.set(address, report.profile.at - Date.now());
      return report;
    },
  };
  // This node has started, and is not asked over the network.
  const starting: typeof startingWork = async (address) =>
    address === nodeAddress() ? undefined : await startingWork(address);
  const replies = await askMembers(timed, addresses, starting);
  const asked = await withLeaderContacts(cluster, replies, clock);
  const health = assessCluster(asked, context.terms);
  const { ok, writes, isBlocked, isUnknown, summary, backup, warnings } = health;
  const states = statusReportsOf(asked.answers.values());
  const databases = new Set(states.flatMap((state) => state.databases));
  const complete = (text: string): string => withTlsFlags(text, context.tlsFlags);
  const reports = health.members.map((member): MemberReport => {
    const state = states.find((each) => each.address === member.address);
    return {
      ...member,
      problem: member.problem && complete(member.problem),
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
    writes,
    isBlocked,
    isUnknown,
    summary: complete(summary),
    warnings: warnings.map(complete),
    members: reports,
    replicas: health.replicas?.map((replica) => ({ ...replica, id: String(replica.id) })),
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
  return { events, slowStatements };
};

export const reportInProgress: Call = async (
  _,
  { client, tlsFlags },
  signal,
): Promise<InProgressReport> => {
  const activity = await client().cluster.activity({ signal, timeoutMs: IN_PROGRESS_MS });
  return { ...activity, tlsFlags };
};

export const cancelEntry: Call = async (request, context, signal) => {
  requireWriting(context);
  const id = request.text('id');
  logRequest(request, context, 'cancel a transaction or statement', id);
  return { isCancelled: await context.client().cluster.cancel(id, { signal }) };
};

export const transferLeadership: Call = async (request, context, signal) => {
  requireWriting(context);
  const id = request.id('id');
  logRequest(request, context, 'transfer leadership', String(id));
  await context.client().cluster.transfer(id, { signal, timeoutMs: CHANGE_MS });
  return {};
};

export const assignRole: Call = async (request, context, signal) => {
  requireWriting(context);
  const wanted = request.text('role');
  const role = ROLES.find((each) => each === wanted);
  if (role === undefined)
    throw new HttpError(400, 'BAD_REQUEST', `the role must be one of ${ROLES.join(', ')}`);
  const { cluster } = context.client();
  const id = request.id('id');
  logRequest(request, context, `assign the role ${role}`, String(id));
  await cluster.assign(id, role, { signal, timeoutMs: CHANGE_MS });
  return {};
};

/** Records who has asked. The node that acts logs the result, but knows only this node as the caller. */
function logRequest(request: JsonRequest, { logger }: HttpContext, act: string, id: string): void {
  const { client } = request.caller;
  const credential = printable(credentialOf(request.caller));
  const caller = credential === '' ? client : `${credential} (${client})`;
  logger('info', `the dashboard was asked to ${act}`, { id: id.slice(0, ID_LENGTH_MAX), caller });
}

const READ_ONLY =
  'this dashboard is read-only: to make changes here, start the node with --http-dashboard write';

function requireWriting({ dashboard }: HttpContext): void {
  if (dashboard !== 'write') throw new HttpError(403, 'READ_ONLY', READ_ONLY);
}

import { systemClock } from '../../app/index.ts';
import type { Cluster, NodeStatusReport } from '../../client/index.ts';
import {
  messageOf,
  type NodeId,
  printable,
  type Role,
  sameAddress,
} from '../../common/base/index.ts';
import { askAll, type MemberHealth, replyOf, withLeaderContacts } from '../../health/index.ts';
import { type CommandInput, checkAddress, parseId, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { CONNECTION_OPTIONS, connectionOf, withCluster } from '../connection-options.ts';
import { withDevelopmentNode } from '../development-node.ts';
import { formatTable } from '../tables/format-table.ts';
import { printResult } from '../terminal/output.ts';

/** Timeout for read-only requests. Membership changes may take longer: a new voter must first get all data. */
const READ_OPTIONS = { timeoutMs: 10_000 };

/** A subcommand such as `add`. Returns the sentence to print, or the exit code if it has printed its own result. */
type Action = (
  cluster: Cluster,
  words: readonly string[],
  input: CommandInput,
) => Promise<string | number>;

/** A row of `quorate cluster list`. */
interface ListedMember
  extends Pick<
    MemberHealth,
    'address' | 'leader' | 'answers' | 'reachedThrough' | 'heardByLeader'
  > {
  readonly id: string;
  readonly role: Role;
}

/** The actions of `quorate cluster`, each with its maximum number of arguments. */
const ACTIONS: Readonly<Record<string, readonly [Action, words: number]>> = {
  list: [list, 0],
  add: [add, 2],
  remove: [remove, 1],
  assign: [assign, 2],
  transfer: [transfer, 1],
  describe: [describe, 1],
};

export const clusterCommand: Command = {
  name: 'cluster',
  summary: 'show and change the members of a cluster',
  usage: 'quorate cluster list|add|remove|assign|transfer|describe [-s HOST:PORT,…] [arguments]',
  actions: [
    ['list', 'show the members, their roles, the leader, and which members do not answer'],
    ['add ID HOST:PORT', 'add a member as a spare'],
    ['remove ID|HOST:PORT', 'remove a member'],
    ['assign ID|HOST:PORT ROLE', "change a member's role to voter, stand-by or spare"],
    ['transfer [ID|HOST:PORT]', 'transfer leadership; by default to the most suitable voter'],
    [
      'describe [HOST:PORT]',
      'show the role, term, log indexes, replication lag, counters and sizes of one node or of all; exits with 1 if a node does not answer',
    ],
  ],
  options: { ...CONNECTION_OPTIONS, '--json': 'print JSON' },
  examples: [
    'quorate cluster list -s 127.0.0.1:9001',
    'quorate cluster transfer -s 127.0.0.1:9001 2',
  ],
  run: async (input) => runCluster(await withDevelopmentNode(input)),
};

async function runCluster(input: CommandInput): Promise<number> {
  const connection = connectionOf(input);
  const [action, ...words] = input.positionals;
  if (action === undefined || !Object.hasOwn(ACTIONS, action)) {
    throw new UsageError(`specify an action: ${Object.keys(ACTIONS).join(', ')}`);
  }
  const [run, count] = ACTIONS[action];
  input.checkMaxArguments(1 + count);
  const result = await withCluster(connection, (cluster) => run(cluster, words, input));
  if (typeof result === 'number') return result;
  console.log(printable(result));
  return 0;
}

async function list(cluster: Cluster, _: readonly string[], input: CommandInput): Promise<number> {
  const leader = await cluster.leader();
  const members = await cluster.members(READ_OPTIONS);
  const addresses = members.map(({ address }) => address);
  // A member may answer only at an address that the user has named, such as a forwarded port.
  const answers = await askAll(cluster, [
    ...new Set([...addresses, ...connectionOf(input).servers]),
  ]);
  const { heardByLeader = [] } = await withLeaderContacts(
    cluster,
    { members, answers },
    systemClock,
  );
  const listed = members.map((member): ListedMember => {
    const reply = replyOf(member, answers);
    return {
      id: String(member.id),
      address: member.address,
      role: member.role,
      leader: member.id === leader?.id,
      answers: reply.kind === 'state' || reply.kind === 'c',
      reachedThrough: reply.kind === 'state' ? reply.state.reachedThrough : undefined,
      heardByLeader: heardByLeader.some(({ id }) => id === member.id) || undefined,
    };
  });
  printResult(input, listed, () => {
    const rows = listed.map((member) => [
      member.id,
      member.address,
      member.role,
      member.leader ? 'yes' : '',
      stateCell(member),
    ]);
    return formatTable(['id', 'address', 'role', 'leader', 'state'], rows, { mode: 'table' });
  });
  return 0;
}

function stateCell({ answers, reachedThrough, heardByLeader }: ListedMember): string {
  if (reachedThrough !== undefined) return `via ${reachedThrough}`;
  if (heardByLeader) return 'reachable from the leader';
  return answers ? '' : 'NO ANSWER';
}

async function add(cluster: Cluster, [id, address]: readonly string[]): Promise<string> {
  if (id === undefined || address === undefined)
    throw new UsageError("cluster add needs the new member's ID and HOST:PORT");
  await cluster.add(parseId(id, 'ID'), checkAddress(address, 'the address'));
  return `added member ${id} at ${address} as a spare`;
}

async function remove(cluster: Cluster, [member]: readonly string[]): Promise<string> {
  const id = await memberId(cluster, member);
  await cluster.remove(id);
  return `removed member ${id}`;
}

async function assign(cluster: Cluster, [member, role]: readonly string[]): Promise<string> {
  const id = await memberId(cluster, member);
  if (role !== 'voter' && role !== 'stand-by' && role !== 'spare') {
    throw new UsageError('the role must be voter, stand-by or spare');
  }
  await cluster.assign(id, role);
  return `member ${id} is now a ${role}`;
}

async function transfer(cluster: Cluster, [target]: readonly string[]): Promise<string> {
  await cluster.transfer(target === undefined ? undefined : await memberId(cluster, target));
  const leader = await cluster.leader();
  return leader === undefined
    ? 'leadership was transferred, but the new leader is not known yet'
    : `the leader is ${leader.id} at ${leader.address}`;
}

async function describe(
  cluster: Cluster,
  [only]: readonly string[],
  input: CommandInput,
): Promise<number> {
  const addresses =
    only === undefined ? (await cluster.members(READ_OPTIONS)).map((m) => m.address) : [only];
  const states = await Promise.all(addresses.map((address) => describeOne(cluster, address)));
  printResult(input, states, () => {
    const tables = states.map(({ address, state, error }) =>
      error === undefined
        ? formatTable(['property', address], flatten(state), { mode: 'table' })
        : `${address}: ${error}`,
    );
    return tables.join('\n');
  });
  return states.some(({ error }) => error !== undefined) ? 1 : 0;
}

async function describeOne(
  cluster: Cluster,
  address: string,
): Promise<{ address: string; state?: NodeStatusReport; error?: string }> {
  try {
    return { address, state: await cluster.status(address, READ_OPTIONS) };
  } catch (error) {
    return { address, error: messageOf(error) };
  }
}

/** Flattens an object into [name, value] table rows, with names such as `a.b`. Each object in an array is one row. */
function flatten(value: unknown, prefix = ''): [string, string][] {
  if (typeof value !== 'object' || value === null) return [[prefix, String(value ?? '')]];
  if (Array.isArray(value)) {
    if (value.every((item) => typeof item !== 'object')) return [[prefix, value.join(', ')]];
    return value.map((item, index) => [
      `${prefix}[${index}]`,
      flatten(item)
        .map(([name, text]) => `${name} ${text}`)
        .join(', '),
    ]);
  }
  return Object.entries(value).flatMap(([name, item]) =>
    flatten(item, prefix === '' ? name : `${prefix}.${name}`),
  );
}

async function memberId(cluster: Cluster, text: string | undefined): Promise<NodeId> {
  if (text === undefined) throw new UsageError('specify the member by its id or address');
  if (!text.includes(':')) return parseId(text, 'the id');
  const members = await cluster.members(READ_OPTIONS);
  const member = members.find(({ address }) => sameAddress(address, text));
  if (member === undefined) throw new UsageError(`no member has the address ${text}`);
  return member.id;
}

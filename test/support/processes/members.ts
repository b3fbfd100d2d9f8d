import { connect } from '../../../dist/index.js';
import type { Cluster } from '../../../src/index.ts';
import { eventually } from './processes.ts';

/** As `quorate cluster list --json` shows it. */
export interface ListedMember {
  readonly id: string;
  readonly address: string;
  readonly role: string;
  readonly leader: boolean;
}

/**
 * The members of a cluster, which has a leader. `servers`: HOST:PORT,… Tests ask again and again, and a start of the command line for each question
 * would take more of the processor than what they wait for.
 */
export async function listMembers(servers: string): Promise<ListedMember[]> {
  const client = connect({ servers: servers.split(','), database: 'app' });
  try {
    const leader = await client.cluster.leader();
    const members = await client.cluster.members();
    return members.map(({ id, address, role }) => {
      return { id: String(id), address, role, leader: id === leader?.id };
    });
  } finally {
    await client.close();
  }
}

/** Waits until so many members vote, and gives all members. */
export async function votersAmong(servers: string, count: number): Promise<ListedMember[]> {
  return eventually(`${count} voters`, async () => {
    const members = await listMembers(servers);
    const voters = members.filter(({ role }) => role === 'voter');
    return voters.length === count && members.some(({ leader }) => leader) ? members : undefined;
  });
}

/** Waits until a member has stored all that the leader has committed so far. The leader lists a member before that. */
export async function caughtUp(address: string): Promise<void> {
  await using client = connect({ servers: [address], database: 'app' });
  const leader = await eventually('a leader', () => client.cluster.leader());
  const { commit } = await client.cluster.status(leader.address);
  await eventually(`the log of ${address}`, async () => {
    const own = await client.cluster.status(address);
    return Math.min(own.stored, own.commit) >= commit || undefined;
  });
}

/** During a rolling upgrade: the member that was replaced last, and the next, which runs the other release if any does. */
export function oneOfEach(addresses: readonly string[], replaced: number): readonly string[] {
  return [addresses[replaced], addresses[(replaced + 1) % addresses.length]];
}

type Leadable = Pick<Cluster, 'members' | 'leader' | 'transfer'>;

/** Makes the member with this address the leader, as soon as it is a voter. */
export async function lead(client: { readonly cluster: Leadable }, address: string): Promise<void> {
  await eventually(`${address} leads`, async () => {
    const member = (await client.cluster.members()).find((each) => each.address === address);
    if (member?.role !== 'voter') return undefined;
    if ((await client.cluster.leader())?.id === member.id) return true;
    await client.cluster.transfer(member.id);
    return undefined;
  });
}

/** Makes another voter the leader. A transfer gives up after an election timeout, which a busy machine can exceed. */
export async function handOver(client: { readonly cluster: Leadable }): Promise<void> {
  await eventually('a transfer', () => client.cluster.transfer().then(() => true));
}

import type { StatusReport } from '../client/index.ts';
import { FLAG_TERMS, type Terms } from '../common/base/index.ts';
import { type StatusReply, statusReportsOf } from './status-reply.ts';

/** The answering nodes of one cluster. */
export type NodeGroup = readonly StatusReport[];

/** Returns the addresses at which a node answers whose cluster does not list the member `id`. */
export function foreignAddresses(
  id: StatusReport['id'],
  answers: ReadonlyMap<string, StatusReply>,
): readonly string[] {
  return [...answers].flatMap(([address, answer]) =>
    answer.kind === 'state' && answer.state.members.length > 0 && !lists(answer.state, id)
      ? address
      : [],
  );
}

/**
 * Returns the warning of a member that was told to join the `foreign` servers, which belong to another cluster. This
 * happens if one cluster was founded while no node of the other answered. Clients that know both clusters may then get
 * the data of either.
 */
export function splitBrainWarning(
  size: number,
  foreign: readonly string[],
  terms: Terms = FLAG_TERMS,
): string {
  return (
    `there are two clusters: this node belongs to a cluster of size ${size}, but a different cluster answers at ${foreign.join(', ')}. If that is intended, remove those addresses from ` +
    `the ${terms.setting('--peers')} or ${terms.setting('--join')} of this node. Otherwise find out which cluster has your data. Stop the nodes of the other cluster, rename their data directories ` +
    `(keep them, since they hold everything that was written to that cluster), and start those nodes again with ${terms.setting('--peers')} and the addresses of all nodes`
  );
}

/** Groups the answering members by their cluster. More than one group means a split brain. */
export function clustersAmong(answers: Iterable<StatusReply>): readonly NodeGroup[] {
  const groups: StatusReport[][] = [];
  const members = statusReportsOf(answers).filter((state) => lists(state, state.id));
  // Each group begins with its leader, or else with its newest log. The other nodes are compared with that one.
  const ranked = members.toSorted(
    (one, other) => Number(leads(other)) - Number(leads(one)) || other.commit - one.commit,
  );
  for (const state of ranked) {
    const possible = groups.filter(([first]) => !areApart(first, state));
    const group = possible.find(([first]) => lists(first, state.id)) ?? possible.at(0);
    if (group === undefined) groups.push([state]);
    else if (!group.some(({ id }) => id === state.id)) group.push(state);
  }
  return groups;
}

/**
 * Whether `other` is outside the cluster of `first`. The member lists of two clusters overlap only after `recover`.
 * They also overlap for a node that was removed, but unlike the old cluster that node does not lead.
 */
function areApart(first: StatusReport, other: StatusReport): boolean {
  if (!first.members.some(({ id }) => lists(other, id))) return true;
  return leads(other) && !lists(first, other.id);
}

function leads({ role }: StatusReport): boolean {
  return role === 'leader';
}

function lists({ members }: StatusReport, id: StatusReport['id']): boolean {
  return members.some((member) => member.id === id);
}

/** Returns the first line of the status of several clusters. */
export function splitBrainSummary(clusters: readonly NodeGroup[], terms: Terms): string {
  const found = `${clusters.length} separate clusters answer (${clusters.map(addressesOf).join(' | ')})`;
  const keep = 'Delete no data directory, because each may hold the only copy of some writes';
  const choose = `Choose the cluster to keep. Stop the nodes of the others, rename their data directories, and start them again with ${terms.setting('--peers')} or ${terms.setting('--join')}`;
  if (clusters.every(isHeld))
    return `SPLIT BRAIN PREVENTED: ${found}, and none accepts writes. ${keep}. ${choose}`;
  return `SPLIT BRAIN: ${found}. ${keep}. Stop the applications, and back up each cluster with quorate backup. ${choose}`;
}

/** Describes a node of one of several clusters, without advice: only the operator knows which data counts. */
export function splitBrainProblem(cluster: NodeGroup): string {
  const leader = cluster.find(leads);
  const state = isHeld(cluster) ? 'accepts no writes' : 'has no leader that answers';
  return `belongs to the cluster of ${addressesOf(cluster)}, which ${leader === undefined ? state : 'accepts writes'}`;
}

function isHeld(cluster: NodeGroup): boolean {
  return cluster.every(({ bootstrap }) => bootstrap?.held !== undefined);
}

function addressesOf(cluster: NodeGroup): string {
  return cluster
    .map(({ address }) => address)
    .toSorted()
    .join(', ');
}

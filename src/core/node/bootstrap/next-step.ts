import {
  FLAG_TERMS,
  type NodeId,
  sameAddress,
  shellCommand,
  type Terms,
} from '../../../common/base/index.ts';
import type { BootstrapReport } from '../../../common/metrics/index.ts';

/** What a node on the peer list has answered. */
export type PeerAnswer =
  /** It belongs to a cluster. A spare has no log, and C dqlite reports no id. */
  | { readonly kind: 'member'; readonly id?: NodeId; readonly isSpare?: boolean }
  /** It has the data of a cluster of its own, and does not serve it yet. */
  | { readonly kind: 'held'; readonly id: NodeId }
  | { readonly kind: 'silent'; readonly reason: string }
  | {
      readonly kind: 'empty';
      readonly id: NodeId;
      readonly address: string;
      /** Missing if the node takes no part in bootstrapping. */
      readonly bootstrap: BootstrapReport | undefined;
    };

/**
 * Why a node that has always been the only member of its cluster asks its peers before it leads. 'restored': it has
 * never led, and waits for all of them. 'alone': it has led before, or was recovered because the others are lost, so
 * it does not wait for a peer that is silent.
 */
export type Hold = 'restored' | 'alone';

/** An empty node first makes `founder` its accepted founder, whatever the kind of the step. */
export type BootstrapStep =
  | { readonly kind: 'join'; readonly founder: NodeId | undefined }
  | { readonly kind: 'wait'; readonly reason: string; readonly founder?: NodeId }
  /** The held node may lead. */
  | { readonly kind: 'resume' }
  /** All peers but a restored founder are empty. `ids` lists their node ids. */
  | {
      readonly kind: 'accept';
      readonly founder: NodeId;
      readonly ids: string;
      /** Addresses of the peers that have not accepted the founder yet. */
      readonly undecided: readonly string[];
    };

/**
 * Decides what an empty node does, given the answers of all nodes on its peer list, itself included. There must never be
 * a second cluster (M27). The founder is the node whose address sorts first, so the order of the list does not matter.
 */
export function nextStep(
  answers: ReadonlyMap<string, PeerAnswer>,
  terms: Terms = FLAG_TERMS,
): BootstrapStep {
  // Accepting a node that has data keeps the empty ones from creating a cluster, even if that data is lost.
  const [member] = ofKind(answers, 'member');
  if (member !== undefined) return { kind: 'join', founder: member.id };
  const held = ofKind(answers, 'held');
  if (held.length > 1) return wait(severalClusters(addressesOf(held)));
  if (held.length === 1) {
    const reason = `${held[0].asked} has the data, and is waiting for the other peers: see its log`;
    return { kind: 'wait', reason, founder: held[0].id };
  }
  const silent = ofKind(answers, 'silent');
  if (silent.length > 0) return wait(allMustAnswer(silent, terms));
  const peers = [...answers.keys()];
  const empty = ofKind(answers, 'empty');
  for (const { asked, address, bootstrap } of empty) {
    if (!sameAddress(asked, address)) {
      return wait(
        `the node at ${asked} was started with ${terms.setting('--address', address)}. ` +
          `Spell its address the same way in ${terms.setting('--address')} and ${terms.setting('--peers')}`,
      );
    }
    if (bootstrap === undefined) {
      return wait(
        `${asked} is still starting, or was started without its own address in ${terms.setting('--peers')}`,
      );
    }
    if (!isSameList(bootstrap.peers, peers)) {
      return wait(
        `${asked} does not have the same ${terms.setting('--peers')} list. Start all nodes with ${terms.setting('--peers', shellCommand`${peers.join()}`)}`,
      );
    }
  }
  const [{ id: founder, address }] = empty;
  const accepted = empty.map(({ bootstrap }) => bootstrap?.founder);
  if (accepted.some((id) => id !== undefined && id !== founder)) return wait(dataLost(address));
  return accept(founder, empty);
}

/** Decides from the answers of all its peers what the held node `id` does, so that no second cluster arises (M27). */
export function nextHeldStep(
  answers: ReadonlyMap<string, PeerAnswer>,
  id: NodeId,
  hold: Hold,
  terms: Terms = FLAG_TERMS,
): BootstrapStep {
  // A node that has led may have added the spare itself, and lost that entry in a crash.
  const members = ofKind(answers, 'member').filter(
    ({ isSpare }) => hold === 'restored' || !isSpare,
  );
  if (members.length > 0) return wait(otherCluster(addressesOf(members)));
  const rivals = ofKind(answers, 'held').filter((peer) => peer.id !== id);
  if (rivals.length > 0) return wait(severalClusters(`this node and ${addressesOf(rivals)}`));
  if (hold === 'alone') return { kind: 'resume' };
  const silent = ofKind(answers, 'silent');
  if (silent.length > 0) return wait(`${noAnswer(silent)}. ${restoredNeedsAll(terms)}`);
  return accept(id, ofKind(answers, 'empty'));
}

function accept(founder: NodeId, empty: readonly Asked<'empty'>[]): BootstrapStep {
  // A peer without a report can only join, so it need not accept the founder.
  const undecided = empty.filter(({ bootstrap }) => bootstrap && bootstrap.founder !== founder);
  const ids = empty.map(({ id }) => id).join();
  return { kind: 'accept', founder, ids, undecided: undecided.map(({ asked }) => asked) };
}

/** An answer, with the address that was asked. */
type Asked<Kind> = Extract<PeerAnswer, { readonly kind: Kind }> & { readonly asked: string };

/** Returns the answers of one kind, sorted by address. */
function ofKind<Kind extends PeerAnswer['kind']>(
  answers: ReadonlyMap<string, PeerAnswer>,
  kind: Kind,
): readonly Asked<Kind>[] {
  return [...answers]
    .toSorted(([a], [b]) => (a.toLowerCase() < b.toLowerCase() ? -1 : 1))
    .map(([asked, answer]): Asked<PeerAnswer['kind']> => ({ ...answer, asked }))
    .filter((answer): answer is Asked<Kind> => answer.kind === kind);
}

function addressesOf(peers: readonly { readonly asked: string }[]): string {
  return peers.map(({ asked }) => asked).join(', ');
}

function noAnswer(silent: readonly Asked<'silent'>[]): string {
  return `no answer from ${silent.map(({ asked, reason }) => `${asked} (${reason})`).join(', ')}`;
}

const restoredNeedsAll = (terms: Terms): string =>
  `This node was restored from a backup, and accepts no writes until every node on the ${terms.setting('--peers')} list answers, because another one may have been restored too. ` +
  `Start those nodes with empty data directories. If that is not possible, start this node once with only its own address in ${terms.setting('--peers')}`;

function severalClusters(nodes: string): string {
  return (
    `${nodes} each hold a cluster of their own, as after a restore on several hosts, so none of them accepts writes. ` +
    'Choose one of them. Stop the others, rename their data directories, and start them again: they then copy the data of the chosen node. ' +
    'Keep the renamed directories, because they may hold data that no other node has'
  );
}

function otherCluster(addresses: string): string {
  return (
    `a different cluster answers at ${addresses}, so this node accepts no writes. Choose the cluster that has your data. ` +
    'Stop the nodes of the other one, rename their data directories, and start them again. ' +
    'Keep the renamed directories, because they may hold data that no other node has'
  );
}

function allMustAnswer(silent: readonly Asked<'silent'>[], terms: Terms): string {
  return `${noAnswer(silent)}. A new cluster is created only when every node on the ${terms.setting('--peers')} list answers; an existing one is joined as soon as a member answers`;
}

function dataLost(founderAddress: string): string {
  return (
    'these nodes have had a cluster before, but none of them has its data any more. ' +
    'They do not create a new, empty cluster, because that would hide the loss. ' +
    `If the original data directory of ${founderAddress} or another member still exists, ` +
    'restart that node with it. Otherwise stop all nodes and move their data directories away, ' +
    'then restore a backup or start afresh'
  );
}

function wait(reason: string): BootstrapStep {
  return { kind: 'wait', reason };
}

function isSameList(one: readonly string[], other: readonly string[]): boolean {
  const covers = (a: readonly string[], b: readonly string[]): boolean =>
    b.every((address) => a.some((each) => sameAddress(each, address)));
  return covers(one, other) && covers(other, one);
}

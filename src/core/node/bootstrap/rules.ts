import { type NodeId, sameAddress } from '../../../common/base/index.ts';
import type { BootstrapReport } from '../../../common/metrics/index.ts';

/** What a node on the peer list has answered. */
export type PeerAnswer =
  /** It has a log, or knows in another way that a cluster exists. */
  | { readonly kind: 'member' }
  | { readonly kind: 'silent'; readonly reason: string }
  | {
      readonly kind: 'empty';
      readonly id: NodeId;
      readonly address: string;
      /** Missing if the node takes no part in bootstrapping. */
      readonly bootstrap: BootstrapReport | undefined;
    };

export type BootstrapStep =
  | { readonly kind: 'join' }
  | { readonly kind: 'wait'; readonly reason: string }
  /** All peers are empty, and none has accepted another founder. `ids` lists their node ids. */
  | {
      readonly kind: 'accept';
      readonly founder: NodeId;
      readonly ids: string;
      readonly isUnanimous: boolean;
    };

/**
 * Decides what an empty node does, given the answers of all nodes on its peer list, itself included (M27). The founder
 * is the node whose address sorts first, so the order of the list does not matter.
 */
export function nextStep(answers: ReadonlyMap<string, PeerAnswer>): BootstrapStep {
  const all = [...answers].toSorted(([a], [b]) => (a.toLowerCase() < b.toLowerCase() ? -1 : 1));
  if (all.some(([, { kind }]) => kind === 'member')) return { kind: 'join' };
  const silent = all.flatMap(([address, answer]) =>
    answer.kind === 'silent' ? `${address} (${answer.reason})` : [],
  );
  if (silent.length > 0) return wait(`no answer from ${silent.join(', ')}. ${ALL_MUST_ANSWER}`);
  const peers = [...answers.keys()];
  const empty = all.flatMap(([asked, answer]) =>
    answer.kind === 'empty' ? { ...answer, asked } : [],
  );
  for (const { asked, address, bootstrap } of empty) {
    if (!sameAddress(asked, address)) {
      return wait(
        `the node at ${asked} was started with --address ${address}. ` +
          'Spell its address the same way in --address and --peers',
      );
    }
    if (bootstrap === undefined) {
      return wait(`${asked} is still starting, or was started without its own address in --peers`);
    }
    if (!isSameList(bootstrap.peers, peers)) {
      return wait(
        `${asked} does not have the same --peers list. Start all nodes with --peers ${peers.join()}`,
      );
    }
  }
  const [{ id: founder, address }] = empty;
  const accepted = empty.map(({ bootstrap }) => bootstrap?.founder);
  if (accepted.some((id) => id !== undefined && id !== founder)) return wait(dataLost(address));
  const ids = empty.map(({ id }) => id).join();
  return { kind: 'accept', founder, ids, isUnanimous: accepted.every((id) => id === founder) };
}

const ALL_MUST_ANSWER =
  'A new cluster is created only when every node on the --peers list answers; an existing one is joined as soon as a member answers';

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

import { type Cluster, createClient } from '../../client/index.ts';
import { sameAddress } from '../../common/base/index.ts';
import { type PeerAnswer, PeerBootstrap, peerAnswerOf } from '../../core/node/index.ts';
import { askNode } from '../../health/index.ts';
import { diskFailure, setFlag } from '../../host/index.ts';
import type { StartOptions } from '../options.ts';
import { askAboutEncryption } from './encrypted-members.ts';
import type { MemberContext } from './join.ts';

const ASK_MS = 2_000;

/**
 * Resolves to the reason why no empty cluster may be created; undefined = it may. Never rejects. While it cannot tell, it
 * waits: until `ended` resolves, or without that argument, until the node's start is aborted.
 */
export type BootstrapVeto = (ended?: Promise<unknown>) => Promise<string | undefined>;

/** Whether the node is on its own peer list. Any other node can only join. */
export function isPeer({ peers = [], address }: StartOptions): boolean {
  return peers.some((peer) => sameAddress(peer, address));
}

/** Starts to bootstrap a cluster together with `peers`, from nothing or from this node's data, unless they have one. */
export function bootstrapWithPeers(
  context: MemberContext,
  peers: readonly string[],
  veto: BootstrapVeto | undefined,
): PeerBootstrap {
  const { disk, network, random, clock } = context;
  const client = createClient({ network, random, clock, servers: peers });
  // The founder then joins like any other node, and must recognise the member with its id as itself.
  const beforeCreating = (): Promise<void> =>
    setFlag(disk, 'addSent').catch((error: unknown) => {
      throw diskFailure(error, 'bootstrap');
    });
  const ask = (address: string): Promise<PeerAnswer> => askPeer(client.cluster, address);
  // The founder never asks to join, so a missing key must be noticed before the cluster exists.
  const vetoWithoutKey: BootstrapVeto = async (ended) => {
    const own = context.node.status().address;
    const others = peers.filter((peer) => !sameAddress(peer, own));
    const { objection } = await askAboutEncryption(client.cluster, others, context);
    return objection ?? (await veto?.(ended));
  };
  const bootstrap = new PeerBootstrap({
    ...context,
    peers,
    ask,
    veto: context.lacksKey === true ? vetoWithoutKey : veto,
    beforeCreating,
  });
  void bootstrap.ended.finally(() => client.close());
  return bootstrap;
}

async function askPeer(cluster: Cluster, address: string): Promise<PeerAnswer> {
  const answer = await askNode(cluster, address, ASK_MS).catch(() => undefined);
  if (answer?.kind === 'state') return peerAnswerOf(answer.state);
  // C dqlite reports no status. A slow node can be mistaken for it, so only a leader proves that there is a cluster.
  if (
    answer?.kind === 'c' &&
    (await cluster.leader({ timeoutMs: ASK_MS }).catch(() => undefined))
  ) {
    return { kind: 'member' };
  }
  return { kind: 'silent', reason: answer && 'reason' in answer ? answer.reason : 'no status' };
}

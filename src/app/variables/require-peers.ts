import { QuorateError } from '../../common/base/index.ts';
import type { ClusterSettings } from './cluster-variables.ts';

/** Throws OPTIONS if nothing says which cluster an embedded member belongs to. It would bootstrap one of its own. */
export function requirePeers({ node }: ClusterSettings): void {
  if (node === undefined || (node.peers ?? node.join) !== undefined) return;
  if (node.start === 'wait' || (node.roles === 'manual' && node.id !== undefined)) return;
  throw new QuorateError(
    'OPTIONS',
    `QUORATE_PEERS is not set, so each instance would have its own data. List the addresses of all nodes in it. If this is the only one, set QUORATE_PEERS=${node.address}`,
  );
}

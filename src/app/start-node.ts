import type { PlainRow, PlainRows } from '../client/public.ts';
import type { AnyNodeOptions, QuorateNode } from './options.ts';
import { startWatchingNode } from './running-node.ts';

/** Like the overload below, but with `rows: 'plain'`, so all databases of the node return rows as plain objects. */
export async function startNode(
  options: AnyNodeOptions & PlainRows,
): Promise<QuorateNode<PlainRow>>;
/**
 * Starts a node in this process and resolves once it is listening. Await `node.ready()` before you serve requests, or
 * `node.joined()` to wait only for its membership.
 *
 * Throws QuorateError: INVALID_ARGUMENT, OPTIONS, BAD_ADDRESS, INSECURE, BAD_CERTIFICATE, DIRECTORY_LOCKED,
 * DIRECTORY_UNUSABLE, DIRECTORY_OF_ANOTHER_NODE, ALREADY_BOOTSTRAPPED, ADDRESS_IN_USE, CANNOT_LISTEN, LOG_DAMAGED,
 * FORMAT_UNSUPPORTED, RELEASE_UNSUPPORTED.
 * @example
 * // One of three nodes. Each has its own `dir` and `address`, and the same `peers`.
 * const peers = ['127.0.0.1:9001', '127.0.0.1:9002', '127.0.0.1:9003'];
 * const node = await startNode({ dir: 'data/1', address: peers[0], peers });
 * await node.ready();
 * const db = node.database('app');
 * @example
 * // A single node. When others join it later, give all of them, and this one, the whole list in `peers`.
 * const node = await startNode({ dir: 'data/1', address: '127.0.0.1:9001' });
 * @example
 * // A replica: a disposable instance that has all the data.
 * const node = await startNode({ replica: true, join: peers });
 * @example
 * // An in-memory node for a test. It needs no directory or port, and leaves nothing behind.
 * await using node = await startNode({ temporary: true });
 */
export async function startNode(options: AnyNodeOptions): Promise<QuorateNode>;
export function startNode(given: AnyNodeOptions): Promise<QuorateNode> {
  return startWatchingNode(given, { configuredBy: 'options' });
}

import { type Entry, type LogIndex, messageOf } from '../../common/base/index.ts';
import type { RaftEffect } from '../raft/index.ts';
import type { NodeContext } from './context.ts';

interface FetchingNode extends NodeContext {
  readonly snapshots: { replaceEntries(last: LogIndex): void };
}

/** Reads entries from disk for a follower that lags behind, because they are no longer in memory. */
export async function fetchEntries(
  node: FetchingNode,
  { to, first, last, bytesMax }: Extract<RaftEffect, { readonly kind: 'fetch-entries' }>,
): Promise<void> {
  let entries: readonly Entry[] = [];
  try {
    entries = await node.log.readEntries(first, last, bytesMax);
  } catch (error) {
    if (node.stopping) return;
    const reason = messageOf(error);
    const text = 'cannot read the log entries that a member needs; sending it a snapshot instead';
    node.options.logger('error', text, { to, first, reason });
    node.snapshots.replaceEntries(last);
  }
  const found = entries.length > 0 ? entries : undefined;
  node.consensus.step({ kind: 'entries-fetched', to, first, entries: found });
}

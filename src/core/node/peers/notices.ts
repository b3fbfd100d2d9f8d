import { logIndex, type Term } from '../../../common/base/index.ts';
import type { AppendEntriesResult, RaftMessage } from '../../../common/cluster/index.ts';

// Nodes that read log format 2 send each other two notices on their Raft connections (log-format-2.md). A notice is an
// AppendEntries result that rejects an index beyond those of all logs and pings. It never reaches the Raft core.

const REJECTED = {
  /** From a follower whose pages do not fit the entry at this index: it needs a snapshot that covers the entry. */
  'needs-snapshot': 2 ** 49,
  /** From a leader, ahead of a snapshot: the newest commit time, for which a snapshot has no field. */
  'commit-time': 2 ** 49 + 1,
} as const;

export interface PeerNotice {
  readonly kind: keyof typeof REJECTED;
  readonly value: number;
}

export function noticeMessage(term: Term, { kind, value }: PeerNotice): AppendEntriesResult {
  const rejected = logIndex(REJECTED[kind]);
  return { type: 'append-entries-result', term, rejected, lastIndex: logIndex(value) };
}

export function noticeIn(message: RaftMessage): PeerNotice | undefined {
  if (message.type !== 'append-entries-result') return undefined;
  const { rejected, lastIndex: value } = message;
  if (rejected === REJECTED['needs-snapshot']) return { kind: 'needs-snapshot', value };
  return rejected === REJECTED['commit-time'] ? { kind: 'commit-time', value } : undefined;
}

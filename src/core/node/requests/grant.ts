import type { Term } from '../../../common/base/index.ts';
import type { Grant, LentVersion } from '../../../common/wire/index.ts';
import type { RequestNode } from './request-context.ts';

/**
 * Returns what a client is told of the write lock that it has borrowed. Names the voters only if any one of them makes
 * a majority with this leader, in the term of the loan (M25).
 */
export function grantOf({ raft, epochs }: RequestNode, lent: LentVersion, term: Term): Grant {
  const isPaired = epochs.isCurrent(lent.epoch) && raft.partners.length > 0;
  return { ...lent, term, voters: isPaired ? raft.voters : [], mayHold: true, mayStage: true };
}

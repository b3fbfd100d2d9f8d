import type { Term } from '../../../common/base/index.ts';
import { covers } from '../../../common/paths/index.ts';
import type { Grant, LentVersion, NodeRequest } from '../../../common/wire/index.ts';
import type { GatedRequest } from './answer-gate.ts';
import type { RequestNode } from './request-context.ts';

/**
 * Returns what a client is told of the write lock that it has borrowed. Names the voters only if any one of them makes
 * a majority with this leader, in the term of the loan (M25).
 */
export function grantOf({ raft, epochs }: RequestNode, lent: LentVersion, term: Term): Grant {
  const isPaired = epochs.isCurrent(lent.epoch) && raft.partners.length > 0;
  const voters = isPaired ? raft.voters : [];
  return { ...lent, term, voters, mayHold: true, mayStage: true, isProven: false };
}

/**
 * Returns the grant as it leaves the output gate, where a commit since the request's arrival may have proved its version
 * (M29). The write lock that a commit keeps is for a transaction that has not begun yet, and so can have no proof.
 */
export function withProof(
  { gate }: RequestNode,
  grant: Grant,
  held: GatedRequest & { readonly request: NodeRequest },
): Grant {
  const isProven = held.request.work.action !== 'changes' && covers(gate.proofByCommit(held), held);
  return { ...grant, isProven };
}

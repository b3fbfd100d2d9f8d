import type { Term } from '../../../common/base/index.ts';
import { covers } from '../../../common/paths/index.ts';
import { type Grant, type LentVersion, NO_RESULT } from '../../../common/wire/index.ts';
import { areValidChanges } from '../../machine/index.ts';
import type { ChangesWork, NodeRequest } from '../contract.ts';
import type { GatedRequest } from './answer-gate.ts';
import type { TransactionRequest } from './consensus-transaction.ts';
import * as failures from './failures.ts';
import type { RequestNode } from './request-context.ts';
import type { RequestSession } from './request-session.ts';

/* The leader's side of a transaction that runs in a client: it grants the write lock, and takes the changed pages. */

/**
 * Returns what a client is told of the write lock that it has borrowed. The client lets one of the
 * named voters confirm its reads, so they are named only if each makes a majority with this leader in that term (M25).
 */
export function grantOf({ raft, epochs }: RequestNode, lent: LentVersion, term: Term): Grant {
  const isPaired = epochs.isCurrent(lent.epoch) && raft.partners.length > 0;
  const voters = isPaired ? raft.voters : [];
  return { ...lent, term, voters, mayStage: true, isProven: false };
}

/**
 * Returns the grant as it leaves the output gate, where a commit since the request's arrival may have proved that its
 * version is not out of date (M29). The write lock that a commit keeps is for a transaction that has not begun yet, and
 * so can have no proof.
 */
export function withProof(
  { gate }: RequestNode,
  grant: Grant,
  held: GatedRequest & { readonly request: NodeRequest },
): Grant {
  const isProven = held.request.work.action !== 'changes' && covers(gate.proofByCommit(held), held);
  return { ...grant, isProven };
}

/** Commits the changes of a transaction that ran in the client, or moves them to the SQL thread. */
export function takeChanges(
  node: RequestNode,
  session: RequestSession | undefined,
  pending: TransactionRequest,
  { changes, end }: ChangesWork,
): void {
  const { database } = pending.request;
  // A client may keep the write lock for its next transaction without a word, so the proof of BEGIN may be too old.
  if (session !== undefined) session.proof = undefined;
  if (end === 'ask') answerLeadershipCheck(node, pending, changes.epoch);
  else if (pending.refusesForFullDisk()) return;
  else if (end === 'go on') {
    const moved = session?.completeMove(database, changes);
    pending.handOver({ action: moved ? 'take-over' : 'lost-commit' }, moved);
  } else if (end === 'stage' && session?.stage(database, changes, node.options.directory)) {
    pending.complete({ kind: 'done', results: [NO_RESULT] });
  } else if (end !== 'stage' && areValidChanges(database, session?.lent, changes)) {
    pending.propose(changes, end, session?.lent);
  } else pending.handOver({ action: 'lost-commit' });
}

/** Tells a client that has borrowed the write lock whether this node still leads, and renews the lock. */
function answerLeadershipCheck(
  node: RequestNode,
  pending: TransactionRequest,
  epoch: number,
): void {
  node.options.directory.find(pending.request.database)?.writeLock.recordActivity();
  node.reads.confirmLoan(epoch, (index) => {
    if (index === undefined) pending.fail(failures.NOT_LEADER);
    else pending.complete({ kind: 'done', results: [NO_RESULT] });
  });
}

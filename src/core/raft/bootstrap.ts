import type { Term } from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import { campaign, mayCampaign } from './election.ts';
import type { RaftState } from './state.ts';

const FIRST_TERM = 1 as Term;

/**
 * Starts the log of a new cluster, with this node as its only member. The node elects itself once that entry is
 * durable, so a crash before then leaves no trace of the cluster. A held node has its log already, and only campaigns.
 * Any other node with a log does nothing.
 */
export function bootstrap(raft: RaftState): void {
  if (raft.isHeld) {
    raft.isHeld = false;
    if (mayCampaign(raft)) campaign(raft, false);
  }
  if (raft.log.lastIndex > 0) return;
  const { id, address } = raft;
  if (raft.term < FIRST_TERM) raft.setTerm(FIRST_TERM, 0n);
  const data = encodeConfiguration({ members: [{ id, address, role: 'voter' }] });
  raft.append({ term: FIRST_TERM, type: 'configuration', data });
  raft.shortenElectionTimeout();
}

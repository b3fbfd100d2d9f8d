import { assert, type Configuration, type NodeId } from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import { changeConfiguration } from './configuration-change.ts';
import { hasQuorum } from './configuration-history.ts';
import type { ChangeError, MembershipChange } from './contract.ts';
import type { Leadership, Promotion } from './leader-state.ts';
import { refreshFollowers, replicate, replicateToAll } from './replication.ts';
import type { RaftState } from './state.ts';

const ROUNDS_MAX = 100;
const ROUND_MS_MAX = 50_000;
/** If a member being promoted to voter is silent for this many election timeouts, another change may cancel that. */
const SILENT_TIMEOUTS = 4;

function finish(raft: RaftState, tag: number, error: ChangeError | undefined): void {
  raft.effect({ kind: 'change-finished', tag, error });
}

/**
 * Starts a membership change, or returns why not. There is one change at a time, and none before an entry of this term
 * is committed. Otherwise two configurations without a common majority could be in force.
 */
export function startChange(
  raft: RaftState,
  change: MembershipChange,
  tag: number,
): ChangeError | undefined {
  const { leadership } = raft;
  if (leadership === undefined || raft.transfer !== undefined) return 'not-leader';
  if (isPromotionSilent(raft, leadership)) abandonPromotion(raft, leadership);
  const busy =
    leadership.promotion !== undefined ||
    !raft.configurations.committed ||
    raft.commit < leadership.firstIndex;
  if (busy) return 'cannot-change';
  const next = changeConfiguration(raft.configurations.current, change);
  if (typeof next === 'string') return next;
  if (change.kind === 'assign' && change.role === 'voter' && mustCatchUp(raft, change.id)) {
    startPromotion(raft, leadership, change, tag);
  } else if (hasActiveQuorum(raft, leadership, next)) {
    appendConfiguration(raft, leadership, next, tag);
  } else {
    // A new leader may not have heard from all live members yet, so return an error that callers retry.
    const isEarly = raft.now - leadership.silenceCountsFrom <= raft.backedOffTimeoutMs;
    return isEarly ? 'cannot-change' : 'no-majority';
  }
  return undefined;
}

/**
 * Whether a majority of the configuration's voters has responded since `since`. A change that fails this test, such as
 * removing a live voter of three while another is down, would leave the cluster unable to commit or to undo it.
 */
export function hasActiveQuorum(
  raft: RaftState,
  { progress }: Leadership,
  { members }: Configuration,
  since: number = raft.now - raft.backedOffTimeoutMs,
): boolean {
  const voters = members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  return hasQuorum(voters, (id) => {
    const heardAt = progress.get(id)?.heardAt ?? Number.NEGATIVE_INFINITY;
    return id === raft.id || heardAt >= since;
  });
}

function mustCatchUp(raft: RaftState, id: NodeId): boolean {
  return id !== raft.id && raft.leadership?.progress.get(id)?.match !== raft.log.lastIndex;
}

function startPromotion(
  raft: RaftState,
  leadership: Leadership,
  change: MembershipChange,
  tag: number,
): void {
  leadership.promotion = {
    id: change.id,
    tag,
    change,
    round: 1,
    roundTarget: raft.log.lastIndex,
    roundStartedAt: raft.now,
    since: raft.now,
  };
  refreshFollowers(raft, leadership);
  const progress = leadership.progress.get(change.id);
  if (progress !== undefined) replicate(raft, progress);
}

/** Appends a new configuration to the log. The previous configuration must already be committed (R7). */
function appendConfiguration(
  raft: RaftState,
  leadership: Leadership,
  configuration: Configuration,
  tag: number,
): void {
  assert(
    raft.configurations.committed,
    'a configuration change began before the previous one was committed',
  );
  const data = encodeConfiguration(configuration);
  raft.append({ term: raft.term, type: 'configuration', data });
  leadership.changeTag = tag;
  refreshFollowers(raft, leadership);
  replicateToAll(raft, leadership);
}

/** Checks a member that is catching up to become a voter. Promotes it, or starts another catch-up round. */
export function promotionProgressed(
  raft: RaftState,
  leadership: Leadership,
  promotion: Promotion,
): void {
  const match = leadership.progress.get(promotion.id)?.match ?? 0;
  if (match < promotion.roundTarget) return;
  const tookMs = raft.now - promotion.roundStartedAt;
  if (match === raft.log.lastIndex || tookMs < raft.electionTimeoutMs) {
    leadership.promotion = undefined;
    const next = changeConfiguration(raft.configurations.current, promotion.change);
    assert(
      typeof next !== 'string',
      'a member was changed or removed during its promotion to voter',
    );
    appendConfiguration(raft, leadership, next, promotion.tag);
    return;
  }
  promotion.round++;
  promotion.roundTarget = raft.log.lastIndex;
  promotion.roundStartedAt = raft.now;
  if (promotion.round > ROUNDS_MAX) abandonPromotion(raft, leadership);
}

/** Returns when to abandon a promotion to voter that makes no progress. Generous, as the member may be starting up. */
export function promotionDeadline({ promotion }: Leadership): number {
  return promotion === undefined
    ? Number.POSITIVE_INFINITY
    : promotion.roundStartedAt + ROUND_MS_MAX;
}

function isPromotionSilent(raft: RaftState, { promotion, progress }: Leadership): boolean {
  if (promotion === undefined) return false;
  const promoted = progress.get(promotion.id);
  // A C node may not answer while it installs a snapshot, so its silence then means nothing.
  if (promoted?.state === 'snapshot') return false;
  const heardAt = Math.max(promotion.since, promoted?.heardAt ?? 0);
  return raft.now - heardAt > SILENT_TIMEOUTS * raft.backedOffTimeoutMs;
}

export function abandonPromotion(raft: RaftState, leadership: Leadership): void {
  const { promotion } = leadership;
  if (promotion === undefined) return;
  leadership.promotion = undefined;
  refreshFollowers(raft, leadership);
  finish(raft, promotion.tag, 'no-connection');
}

/** Called when the newest configuration commits. Reports success to whoever asked this leader for the change. */
export function changeCommitted(raft: RaftState, leadership: Leadership): void {
  const { changeTag } = leadership;
  leadership.changeTag = undefined;
  if (changeTag !== undefined) finish(raft, changeTag, undefined);
}

/** Fails the pending membership change when leadership ends. The next leader may still commit it, or undo it. */
export function failMembership(raft: RaftState, { changeTag, promotion }: Leadership): void {
  if (changeTag !== undefined) finish(raft, changeTag, 'leadership-lost');
  if (promotion !== undefined) finish(raft, promotion.tag, 'leadership-lost');
}

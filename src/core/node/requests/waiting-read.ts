import type { LogIndex } from '../../../common/base/index.ts';
import type { NodeRequest, RequestFailure } from '../contract.ts';
import * as failures from './failures.ts';
import type { RequestContext, RequestNode } from './request-context.ts';
import type { ReadCondition } from './routing.ts';

/**
 * Time after which a read that waits for its session's index asks the leader whether that exists, in ms. It doubles
 * each time. The question also makes the leader tell everybody its commit index, and sooner from then on.
 */
const DOUBT_MS = 5;
/** A replica that has lacked an entry for so long, in ms, may be removed or cut off. Another node can answer then. */
const BEHIND_MS = 1_000;

/** A client that waits for news gets an answer after this time anyway, in ms, so it notices an isolated node. */
const NEWS_MS = 5_000;

/** A read that has no thread yet. */
export interface WaitingRead {
  readonly request: NodeRequest;
  /** This thread may answer the read itself after the wait. */
  readonly isShort: boolean;
  readonly isWaiting: boolean;
  readonly done: boolean;
  /** The answer needs no further proof that this node leads. */
  confirmed: boolean;
  cancelWait: (() => void) | undefined;
  /** Calls `then` with the commit index after a proof that this node still leads. Without proof the read fails. */
  confirm(then: (index: LogIndex) => void): void;
  /** Runs the read once this copy has applied the log up to `index`. */
  whenApplied(index: LogIndex): void;
  goOn(): void;
  fail(reason: RequestFailure): void;
}

/** Runs a read once its condition holds. */
export function awaitVersion(
  context: RequestContext,
  read: WaitingRead,
  condition: ReadCondition,
): void {
  const { node } = context;
  switch (condition) {
    case 'none':
      read.confirmed = true;
      read.goOn();
      return;
    case 'minimum-index':
      read.confirmed = true;
      read.whenApplied(read.request.minimumIndex);
      if (read.isWaiting) doubtLater(context, read);
      return;
    case 'staleness':
      read.confirmed = true;
      if (read.request.minimumIndex === 0) checkStaleness(node, read);
      else awaitNews(context, read);
      return;
    case 'read-round':
    case 'lease': {
      const index = condition === 'lease' ? node.reads.leased() : undefined;
      if (index === undefined) awaitRound(node, read);
      else {
        read.confirmed = true;
        read.whenApplied(index);
      }
      return;
    }
    case 'leader-index':
      node.reads.ask((index) => {
        if (!read.isWaiting) return;
        read.confirmed = true;
        if (index === undefined) read.fail(failures.NOT_LEADER);
        else read.whenApplied(index);
      });
  }
}

/**
 * Runs a read on the leader while a round confirms the leadership, and the gate holds the answer. A short read runs
 * after the round instead, so that its answer needs no gate.
 */
function awaitRound({ epochs, raft }: RequestNode, read: WaitingRead): void {
  const { work, format } = read.request;
  const isPrepare = work.action === 'describe' && format === 'dqlite';
  const early = epochs.led && (!read.isShort || isPrepare);
  if (early) read.whenApplied(raft.commit);
  if (read.done || read.confirmed) return;
  read.confirm((index) => {
    if (!early) read.whenApplied(index);
  });
}

/**
 * Asks the leader whether the index that the session has seen exists. The session may come from another cluster with
 * the same addresses, or have seen writes that a recovery has lost. The read would wait forever (S15).
 */
function doubtLater(context: RequestContext, read: WaitingRead, delayMs: number = DOUBT_MS): void {
  const { node, clock } = context;
  const { cancelWait, request } = read;
  const { minimumIndex } = request;
  const cancelDoubt = context.at(clock.now() + delayMs, () => {
    if (!read.isWaiting) return;
    if (delayMs >= BEHIND_MS || node.isSpare) {
      const { ageMs, lag } = node.reads.provenStaleness();
      read.fail(failures.tooStale(ageMs, lag));
      return;
    }
    node.reads.ask((committed) => {
      if (!read.isWaiting) return;
      read.cancelWait = cancelWait;
      if (committed === undefined) doubtLater(context, read, 2 * delayMs);
      else if (committed >= minimumIndex) doubtLater(context, read, BEHIND_MS);
      else read.fail(failures.sessionAhead(minimumIndex, committed));
    });
  });
  read.cancelWait = () => {
    cancelWait?.();
    cancelDoubt();
  };
}

/** Lets a read go on when this copy has applied an entry that need not exist yet. */
function awaitNews(context: RequestContext, read: WaitingRead): void {
  const { applied } = context.node.replica;
  const goOn = (): void => {
    read.cancelWait?.();
    // The client learns how far this node is.
    read.whenApplied(applied.index);
  };
  const cancelLimit = context.at(context.clock.now() + NEWS_MS, goOn);
  read.cancelWait = cancelLimit;
  const cancel = applied.when(read.request.minimumIndex, goOn);
  if (!read.isWaiting) return;
  read.cancelWait = () => {
    cancel();
    cancelLimit();
  };
}

/**
 * Runs a read if this replica is not older than it allows. Otherwise, the index is asked for first: a leader learns its
 * age by confirming its leadership, other nodes by asking the leader.
 */
function checkStaleness({ options, reads, replica }: RequestNode, read: WaitingRead): void {
  const { maxStalenessMs = Infinity, maxStalenessEntries = Infinity } = read.request;
  const isOld = (): boolean => reads.provenStaleness().ageMs > maxStalenessMs;
  const decide = (tooOld: boolean): void => {
    if (!read.isWaiting) return;
    const { ageMs, lag } = reads.provenStaleness();
    if (tooOld || lag > maxStalenessEntries) read.fail(failures.tooStale(ageMs, lag));
    else read.goOn();
  };
  if (!isOld()) {
    decide(false);
    return;
  }
  const askedAt = options.clock.now();
  reads.ask((index) => {
    if (index === undefined) {
      decide(isOld());
      return;
    }
    replica.proven(index, askedAt);
    // This index is newer than any limit, however long the answer took.
    if (read.isWaiting) read.cancelWait = replica.applied.when(index, () => decide(false));
  });
}

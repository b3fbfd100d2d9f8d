import { must } from '../base/index.ts';
import { classify } from '../sql/index.ts';
import type { StagedPart, StatementResult, TransactionChanges } from '../wire/index.ts';

/*
 * The protocol of a transaction that runs outside the SQL thread, with a write lock that it borrows from there. The
 * application's thread and the consensus thread both follow it, each with its own means.
 *
 *            statement                       statement
 *              ┌──┐                            ┌──┐
 *              ▼  │ needs-lock         granted ▼  │  commit
 *     begin ► READING ─────► BORROWING ──────► WRITING ───────► COMMITTING
 *              │  │              │             │  │ ◄───────────    │
 *              │  │ declined     │ declined    │  │   refused       │
 *              │  └────────────► MOVED ◄───────┘  │                 │ accepted
 *              │                       declined   │ discard         │
 *              └──────────────────► ENDED ◄───────┴─────────────────┘
 *                   discard
 *
 * The event `lost` ends the transaction in any state.
 */

export type BorrowState =
  /** It has no write lock. From its first statement on it reads a committed version. */
  | 'reading'
  /** It waits for the write lock. */
  | 'borrowing'
  /** It has the write lock, and its changes are private pages on this thread. */
  | 'writing'
  /** Its pages have been offered for the log. */
  | 'committing'
  /** It goes on at the SQL thread. */
  | 'moved'
  | 'ended';

export type BorrowEvent =
  /** A request has arrived that `choosePath` keeps on this thread. */
  | 'statement'
  /** BEGIN IMMEDIATE, or the first write. */
  | 'needs-lock'
  | 'granted'
  /** This thread cannot run the request, or the lock is not lent. A failed attempt has been undone (M21). */
  | 'declined'
  /** COMMIT, with changes that fit into one log entry. */
  | 'commit'
  /** ROLLBACK, or COMMIT without changes. */
  | 'discard'
  | 'accepted'
  /** The leader cannot take the pages now, as when its disk is full, and the transaction stays open. */
  | 'refused'
  /** SQLite has rolled the transaction back, or the leader has ended it. */
  | 'lost';

/** What the thread must do about an event. */
export type BorrowAction =
  /** Run the statement here. */
  | 'run'
  /** Ask the SQL thread for the write lock. */
  | 'borrow'
  /** Hand the transaction and the request to the SQL thread. */
  | 'move'
  /** Offer the changed pages for the log. */
  | 'propose'
  /** Give the write lock back, without changes. */
  | 'release'
  /** Answer the request. There is nothing to give back. */
  | 'answer'
  /** Fail the request. Nothing of the transaction is in effect. */
  | 'abort';

export interface BorrowStep {
  readonly action: BorrowAction;
  readonly state: BorrowState;
}

const MOVE: BorrowStep = { action: 'move', state: 'moved' };
const ABORT: BorrowStep = { action: 'abort', state: 'ended' };

const STEPS: Readonly<Record<BorrowState, Partial<Record<BorrowEvent, BorrowStep>>>> = {
  reading: {
    statement: { action: 'run', state: 'reading' },
    'needs-lock': { action: 'borrow', state: 'borrowing' },
    declined: MOVE,
    discard: { action: 'answer', state: 'ended' },
    lost: ABORT,
  },
  borrowing: {
    granted: { action: 'answer', state: 'writing' },
    declined: MOVE,
    lost: ABORT,
  },
  writing: {
    statement: { action: 'run', state: 'writing' },
    declined: MOVE,
    commit: { action: 'propose', state: 'committing' },
    discard: { action: 'release', state: 'ended' },
    lost: ABORT,
  },
  committing: {
    accepted: { action: 'answer', state: 'ended' },
    refused: { action: 'answer', state: 'writing' },
    lost: ABORT,
  },
  moved: { lost: ABORT },
  ended: { lost: ABORT },
};

/** Returns what follows from an event. An event that cannot happen in this state is a failed assertion. */
export function nextStep(state: BorrowState, event: BorrowEvent): BorrowStep {
  return must(
    STEPS[state][event],
    'this event is impossible in the current state of the borrowed transaction',
  );
}

/** The changes of a transaction, as it hands them to the leader. */
export interface CollectedChanges {
  readonly changes: TransactionChanges;
  /** True if the changes fit into one log entry, and keep the database within its size limit. */
  readonly isSmall: boolean;
  /**
   * What the leader needs before `changes` if the transaction moves: its open savepoints, and its pages if they are too
   * many for `changes`. Each part is encoded when it is taken, so the transaction must not run or end until then.
   */
  readonly parts?: Iterable<StagedPart> | undefined;
}

/** Whether the text is nothing but a COMMIT or a ROLLBACK, so that a thread may carry it out in place of SQLite. */
export function plainEnd(sql: string): 'commit' | 'rollback' | undefined {
  const { kind, control } = classify(sql);
  if (control?.isAlone !== true || control.name !== undefined) return undefined;
  return kind === 'commit' || kind === 'rollback' ? kind : undefined;
}

/**
 * Returns the event for the end of a transaction that has borrowed the write lock. `collected` is undefined if the lock
 * was revoked: the COMMIT then goes to the SQL thread, which knows why.
 */
export function endEvent(
  end: 'commit' | 'rollback',
  collected: CollectedChanges | undefined,
): BorrowEvent {
  if (end === 'rollback') return 'discard';
  if (collected === undefined) return 'declined';
  if (collected.parts !== undefined && !collected.isSmall) return 'declined';
  if (collected.changes.command === undefined) return 'discard';
  return collected.isSmall ? 'commit' : 'declined';
}

/**
 * Whether a statement's result may be shown only after the leader has proved that it still leads (M6). A deposed leader
 * has stale data, and rows or "no row changed" would show it. That rows were changed needs no proof yet, because the
 * end of the transaction supplies one: COMMIT by its log entry, and any other end by asking a majority.
 */
export function needsProof({ columns, rowsAffected }: StatementResult): boolean {
  return columns.length > 0 || rowsAffected === 0;
}

import { beforeEach, describe, expect, test } from 'vitest';
import { assert, type LogIndex, logIndex, term } from '../../common/base/index.ts';
import type { Proof } from '../../common/paths/index.ts';
import type { Observed, SqlAnswer, ToMachine } from '../machine/index.ts';
import type { RaftEvent } from '../raft/index.ts';
import { type EpochNode, Epochs } from './epochs.ts';
import { OutcomeTracker } from './outcomes.ts';
import { Gate, GatedRequest } from './requests/answer-gate.ts';
import { type OutcomeAfterLoss, SealTracker } from './requests/seal-tracker.ts';

let posted: string[] = [];
let proposed: { readonly tag: number; readonly name: string }[] = [];
let last = logIndex(10);
let maySpan = true;
let waiting: { readonly index: LogIndex; readonly begin: () => void }[] = [];
const waiters = {
  index: logIndex(0),
  when: (index: LogIndex, begin: () => void) => waiting.push({ index, begin }),
};
let gate: Gate;
let epochs = create();

function create(): Epochs {
  const seals = new SealTracker(new OutcomeTracker());
  gate = new Gate(seals, 10_000, () => undefined);
  const nothing = (): void => undefined;
  const post = (message: ToMachine): void => {
    posted.push('epoch' in message ? `${message.kind} ${message.epoch}` : message.kind);
  };
  const step = ({ tag, data }: Extract<RaftEvent, { kind: 'propose' }>): void => {
    proposed.push({ tag, name: new TextDecoder().decode(data) });
  };
  const node = {
    calls: { post },
    seals,
    gate,
    consensus: { step },
    raft: {
      log: {
        get lastIndex() {
          return last;
        },
      },
    },
    localData: { applied: waiters, applyQueue: { flush: () => true } },
    counters: { entriesProposed: 0, transactionsProposed: 0 },
    router: { epochBegan: nothing, epochEnded: nothing },
    handover: { check: nothing },
    statistics: { epochBegan: nothing },
    logFormat: { prepare: () => true },
    otherMembers: { allCan: () => maySpan },
  };
  return new Epochs(node as unknown as EpochNode);
}

/** The machine has applied the log up to `index`. */
function applied(index: LogIndex): void {
  const due = waiting.filter((one) => one.index <= index);
  waiting = waiting.filter((one) => one.index > index);
  waiters.index = index;
  for (const { begin } of due) begin();
}

function seal(epoch: number, database: string, sequence: number, isLast = true): void {
  const command = new TextEncoder().encode(`${epoch} ${database} ${sequence}`);
  epochs.seal({
    kind: 'seal',
    epoch,
    database,
    sequence,
    transactions: 1,
    command,
    isLast,
  });
}

/** Refuses or appends the last proposal, as the core does. */
function decide(how: 'refused' | LogIndex): void {
  const newest = proposed.at(-1);
  assert(newest !== undefined);
  if (how === 'refused') {
    epochs.refused(newest.tag);
    return;
  }
  last = how;
  epochs.accepted(newest.tag, how, term(3));
}

const names = (): string[] => proposed.map(({ name }) => name);

beforeEach(() => {
  posted = [];
  proposed = [];
  last = logIndex(10);
  waiting = [];
  epochs = create();
  epochs.begin(term(3));
  applied(logIndex(10));
});

describe('seals that come late from the SQL thread (M2)', () => {
  test('a seal of the ended epoch is not proposed, even if it is the first of its database', () => {
    seal(1, 'a', 1);
    decide(logIndex(11));
    epochs.committed(logIndex(11), term(3));
    seal(1, 'a', 2);
    decide('refused');
    // The machine had published 11 and sealed for b before it learned that its epoch had ended.
    applied(logIndex(11));
    expect(posted).toEqual(['lead 1', 'publish 1', 'unlead 1', 'lead 2']);
    seal(1, 'b', 1);
    expect(names()).toEqual(['1 a 1', '1 a 2']);
    seal(2, 'b', 1);
    expect(names().at(-1)).toBe('2 b 1');
  });

  test('what was queued behind a refused seal is dropped with it', () => {
    seal(1, 'a', 1);
    seal(1, 'b', 1);
    decide('refused');
    applied(logIndex(10));
    seal(1, 'c', 1);
    expect(names()).toEqual(['1 a 1']);
  });

  test('a gap in the sequence ends the epoch without a proposal', () => {
    seal(1, 'a', 2);
    expect(names()).toEqual([]);
    expect(posted).toEqual(['lead 1', 'unlead 1']);
  });
});

class HeldRequest extends GatedRequest {
  proven(proof: Proof): void {
    this.proof ??= proof;
  }
  release(): void {
    posted.push('an answer');
  }
  wantsProof(): void {}
  lost(_answers: readonly SqlAnswer[], written: OutcomeAfterLoss | undefined): void {
    posted.push(`a loss: ${written?.state}`);
  }
}

/** Holds the only answer of a request; `posted` records when it leaves. */
function hold(observed: Observed): void {
  const request = new HeldRequest();
  request.arrivalIndex = logIndex(10);
  request.term = term(3);
  const answer: SqlAnswer = {
    kind: 'answer',
    session: 0,
    request: 1,
    observed,
    rows: [],
    end: { kind: 'done', results: [] },
    state: { transaction: 'none', aborted: false, ownConnection: false },
  };
  gate.add(request, answer);
}

test('a commit is published before any answer is sent, including reads that it only confirms', () => {
  seal(1, 'a', 1);
  decide(logIndex(11));
  // A read of published data: the next commit of this leadership confirms it.
  hold({ kind: 'published', index: logIndex(10) });
  hold({ kind: 'speculative', epoch: 1, database: 'a', sequence: 1, wrote: true });
  epochs.committed(logIndex(11), term(3));
  expect(posted).toEqual(['lead 1', 'publish 1', 'an answer', 'an answer']);
});

describe('a seal that takes several entries', () => {
  const wrote = { kind: 'speculative', epoch: 1, database: 'a', sequence: 1, wrote: true } as const;

  test('is answered when its last entry is committed', () => {
    hold(wrote);
    for (const index of [11, 12, 13]) {
      seal(1, 'a', 1, index === 13);
      decide(logIndex(index));
    }
    for (const index of [11, 12, 13]) epochs.committed(logIndex(index), term(3));
    expect(posted).toEqual(['lead 1', 'publish 1', 'publish 1', 'publish 1', 'an answer']);
  });

  test('is rolled back when its last entry was never appended, whatever is committed of it (M18)', () => {
    hold(wrote);
    seal(1, 'a', 1, false);
    decide(logIndex(11));
    epochs.committed(logIndex(11), term(3));
    seal(1, 'a', 1, false);
    decide(logIndex(12));
    epochs.end();
    expect(posted).toEqual(['lead 1', 'publish 1', 'unlead 1', 'a loss: dropped']);
  });

  test('is refused if a member cannot read it, unless its first entry is already appended', () => {
    maySpan = false;
    seal(1, 'a', 1, false);
    expect(posted).toEqual(['lead 1', 'unlead 1']);
    applied(logIndex(10));
    maySpan = true;
    seal(2, 'a', 1, false);
    decide(logIndex(11));
    maySpan = false;
    seal(2, 'a', 1, true);
    expect(names()).toEqual(['2 a 1', '2 a 1']);
    decide(logIndex(12));
    // By now a member does not support transactions of several entries.
    seal(2, 'a', 2, false);
    expect(names()).toHaveLength(2);
    expect(posted.at(-1)).toBe('unlead 2');
    maySpan = true;
  });
});

test('an epoch that waits for the log to be applied does not begin once its leadership has ended or was replaced', () => {
  epochs.end();
  last = logIndex(12);
  epochs.begin(term(4));
  epochs.end();
  applied(logIndex(12));
  epochs.begin(term(5));
  epochs.end();
  last = logIndex(14);
  epochs.begin(term(6));
  applied(logIndex(12));
  expect(posted).toEqual(['lead 1', 'unlead 1']);
  applied(logIndex(14));
  expect(posted.at(-1)).toBe('lead 4');
});

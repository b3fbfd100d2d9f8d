import { describe, expect, test } from 'vitest';
import { logIndex, term } from '../../common/base/index.ts';
import { OutcomeTracker, type WriteOutcome } from './outcomes.ts';

function outcomeOf(tracker: OutcomeTracker, index: number, entryTerm: number, then: () => void) {
  const query = tracker.query(logIndex(index), term(entryTerm));
  let outcome: WriteOutcome | undefined;
  query.ask((answer) => {
    outcome = answer;
  });
  then();
  return outcome?.state;
}

/** Terms of the entries 1, 2, 3 … */
type Log = readonly number[];

/** Every log of `length` entries whose terms never fall, between `lowest` and `highest`. */
function* logs(length: number, highest: number, lowest = 1): Generator<Log> {
  if (length === 0) {
    yield [];
    return;
  }
  for (let first = lowest; first <= highest; first++) {
    for (const rest of logs(length - 1, highest, first)) yield [first, ...rest];
  }
}

describe('outcome by commitment (M1)', () => {
  test('in every short history, an outcome is reported truly, and only after an entry of the current term is committed (M1, N5)', () => {
    let decided = 0;
    for (const log of logs(4, 3)) {
      for (let index = 1; index <= 4; index++) {
        for (let entryTerm = 1; entryTerm <= 3; entryTerm++) {
          // The leader that commits has the term of the last entry, or a later one (then nothing is of its term).
          for (let current = log[3]; current <= 3; current++) {
            const tracker = new OutcomeTracker();
            const outcome = outcomeOf(tracker, index, entryTerm, () => {
              for (let i = 1; i <= 4; i++) {
                tracker.commit(logIndex(i), term(log[i - 1]), term(current));
              }
            });
            const trusted = log.some((t, i) => i + 1 >= index && t === current);
            const truth = log[index - 1] === entryTerm ? 'published' : 'dropped';
            expect(outcome, `${log} (${index},${entryTerm}) in ${current}`).toBe(
              trusted ? truth : undefined,
            );
            if (trusted) decided++;
          }
        }
      }
    }
    expect(decided).toBeGreaterThan(100);
  });

  test('the last term of a snapshot decides an outcome wherever that is possible (M1)', () => {
    for (const log of logs(3, 3)) {
      for (let index = 1; index <= 3; index++) {
        for (let entryTerm = 1; entryTerm <= 3; entryTerm++) {
          const last = log[2];
          const tracker = new OutcomeTracker();
          const outcome = outcomeOf(tracker, index, entryTerm, () =>
            tracker.snapshot(logIndex(3), term(last)),
          );
          const truth = log[index - 1] === entryTerm ? 'published' : 'dropped';
          if (outcome === 'unknown') expect(last).toBeGreaterThan(entryTerm);
          // Equal (index, term) means an equal prefix: only a possible entry can be asked about.
          else if (isPossible(log, index, entryTerm)) expect(outcome).toBe(truth);
        }
      }
    }
  });

  test('a snapshot below the entry decides nothing, and a commit seen before a snapshot still counts', () => {
    const tracker = new OutcomeTracker();
    expect(outcomeOf(tracker, 5, 2, () => tracker.snapshot(logIndex(4), term(2)))).toBe(undefined);
    const seen = new OutcomeTracker();
    const outcome = outcomeOf(seen, 5, 2, () => {
      seen.commit(logIndex(5), term(2), term(3));
      seen.snapshot(logIndex(9), term(7));
    });
    expect(outcome).toBe('published');
  });

  test('abandoned queries have an unknown outcome, also for callers that ask later', () => {
    const tracker = new OutcomeTracker();
    expect(outcomeOf(tracker, 1, 1, () => tracker.abandon())).toBe('unknown');
    const query = tracker.query(logIndex(1), term(1));
    const told: string[] = [];
    query.ask(({ state }) => told.push(state));
    tracker.abandon();
    query.ask(({ state }) => told.push(state));
    expect(told).toEqual(['unknown', 'unknown']);
  });
});

/** Whether an entry (index, t) can exist besides this log: leaders of one term append one log. */
function isPossible(log: Log, index: number, t: number): boolean {
  return log[2] !== t || log[index - 1] === t;
}

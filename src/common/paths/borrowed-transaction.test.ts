import { expect, it } from 'vitest';
import { AssertionError } from '../base/index.ts';
import { NO_RESULT } from '../wire/index.ts';
import {
  type BorrowEvent,
  type BorrowState,
  endEvent,
  needsProof,
  nextStep,
  plainEnd,
} from './borrowed-transaction.ts';

function follow(...events: readonly BorrowEvent[]): string {
  let state: BorrowState = 'reading';
  const actions = events.map((event) => {
    const step = nextStep(state, event);
    state = step.state;
    return step.action;
  });
  return `${actions.join(' ')}: ${state}`;
}

it('follows a transaction from its first read to its commit', () => {
  expect(follow('statement', 'needs-lock', 'granted', 'statement', 'commit', 'accepted')).toBe(
    'run borrow answer run propose answer: ended',
  );
});

it('gives back a write lock only if it has one', () => {
  expect(follow('statement', 'discard')).toBe('run answer: ended');
  expect(follow('needs-lock', 'granted', 'discard')).toBe('borrow answer release: ended');
});

it('stays open after a commit that was refused', () => {
  expect(follow('needs-lock', 'granted', 'commit', 'refused')).toMatch(/: writing$/);
});

it('neither commits without the write lock, nor runs anything after it has moved', () => {
  expect(() => follow('commit')).toThrow(AssertionError);
  expect(() => follow('declined', 'statement')).toThrow(AssertionError);
});

it('proposes only changes that exist and fit into one entry', () => {
  const counters = { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n };
  const none = { loanNumber: 1, epoch: 1, sequence: 1, command: undefined, counters };
  const some = { ...none, command: new Uint8Array(1) };
  expect(endEvent('commit', { changes: some, isSmall: true })).toBe('commit');
  expect(endEvent('commit', { changes: some, isSmall: false })).toBe('declined');
  expect(endEvent('commit', { changes: none, isSmall: true })).toBe('discard');
  expect(endEvent('commit', undefined)).toBe('declined');
  expect(endEvent('rollback', undefined)).toBe('discard');
});

it('ends a transaction itself only for a text that has nothing else', () => {
  const texts = ['END;', '-- now\nrollback transaction', 'rollback to a', 'commit; select 1'];
  expect(texts.map(plainEnd)).toEqual(['commit', 'rollback', undefined, undefined]);
});

it('needs proof of leadership for rows, and for a write that has changed nothing (M6)', () => {
  expect(needsProof({ ...NO_RESULT, rowsAffected: 1 })).toBe(false);
  expect(needsProof({ ...NO_RESULT, rowsAffected: 0 })).toBe(true);
  expect(needsProof({ ...NO_RESULT, rowsAffected: 1, columns: ['id'] })).toBe(true);
});

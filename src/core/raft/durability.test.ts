import { expect, test } from 'vitest';
import type { LogIndex } from '../../common/base/index.ts';
import { Durability } from './durability.ts';

const index = (value: number): LogIndex => value as LogIndex;

test('completing a write also completes all earlier ones', () => {
  const durability = new Durability(index(2));
  durability.issue(3, false);
  durability.issue(0, true);
  const third = durability.issue(7, false);
  expect(durability.metadataDurable).toBe(false);
  expect(durability.completed(third)).toBe(true);
  expect([durability.stored, durability.metadataDurable]).toEqual([7, true]);
});

test('completing a truncated write does not complete its replacement (R5)', () => {
  const durability = new Durability(index(2));
  const old = durability.issue(5, false);
  durability.truncate(index(4));
  expect(durability.truncateFrom).toBe(4);
  const replacement = durability.issue(6, false);
  durability.completed(old);
  expect(durability.stored).toBe(3);
  durability.completed(replacement);
  expect(durability.stored).toBe(6);
});

test('truncating durable entries makes them no longer durable', () => {
  const durability = new Durability(index(9));
  durability.truncate(index(5));
  expect([durability.stored, durability.issued, durability.truncateFrom]).toEqual([4, 4, 5]);
});

test('a write of term and vote alone leaves a truncation pending', () => {
  const durability = new Durability(index(9));
  durability.truncate(index(5));
  durability.issue(0, true);
  expect(durability.truncateFrom).toBe(5);
});

test('a failed write and all later ones must be repeated, earlier ones still complete', () => {
  const durability = new Durability(index(2));
  const first = durability.issue(3, false);
  const second = durability.issue(4, true);
  durability.issue(5, false);
  durability.failed(second);
  expect([durability.issued, durability.truncateFrom]).toEqual([3, 4]);
  expect(durability.metadataDirty).toBe(true);
  durability.completed(first);
  expect(durability.stored).toBe(3);
});

test('a write that completes after a snapshot was installed does not change the durable index', () => {
  const durability = new Durability(index(2));
  const ticket = durability.issue(50, false);
  durability.reset(index(20));
  durability.completed(ticket);
  expect([durability.stored, durability.issued]).toEqual([20, 20]);
});

test('writing entries twice, or completing an unknown ticket, fails an assertion', () => {
  const durability = new Durability(index(2));
  expect(() => durability.issue(2, false)).toThrow('twice');
  expect(() => durability.completed(1)).toThrow('never started');
});

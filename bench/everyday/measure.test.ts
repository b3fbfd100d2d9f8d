import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { addAnswer } from './measure.ts';

const digestOf = (answer: unknown): string => addAnswer(createHash('sha256'), answer).digest('hex');

test('answers are equal whichever classes hold their values', () => {
  const row = Object.assign(Object.create(null), { id: 1, content: Uint8Array.of(7).buffer });
  expect(digestOf([row])).toBe(digestOf([{ id: 1, content: Buffer.of(7) }]));
});

test('answers differ in any value, type, order or grouping', () => {
  const values = [1, '1', null, 'null', Uint8Array.of(1), Uint8Array.of(2)];
  const lists = [[], [1, 2], [2, 1], [12], [[1], [2]], [[1, 2]]];
  const answers = [...values, ...lists];
  expect(new Set(answers.map(digestOf)).size).toBe(answers.length);
});

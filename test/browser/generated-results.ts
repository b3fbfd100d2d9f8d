import { type Random, randomBelow, type Value } from '../../src/common/base/index.ts';

/* Generates the rows of ordinary reports: a column of labels, and some columns of values. */

type Draw = (random: Random) => Value;

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[randomBelow(random, choices.length)];
}

const WORDS = [
  'Lamp',
  'two  spaces',
  ' padded ',
  'a\tb',
  '👨‍👩‍👧‍👦',
  '🇳🇴',
  'e\u0301',
  '東京',
  '<b>',
  '',
];

function text(random: Random): string {
  const length = pick(random, [1, 2, 3, 25]);
  return Array.from({ length }, () => pick(random, WORDS)).join(pick(random, [' ', '', '\n']));
}

function blob(random: Random): Uint8Array {
  const length = pick(random, [0, 2, 16, 17, 64, 65, 3_000]);
  return Uint8Array.from({ length }, () => randomBelow(random, 256));
}

const NUMBERS: readonly Draw[] = [
  (random) => BigInt(randomBelow(random, 5_000)),
  (random) => (randomBelow(random, 20_000) - 5_000) / 100,
  (random) => random.float() / 20,
  (random) => BigInt(random.uint32()) * 1_000n,
  (random) => 2n ** 62n + BigInt(random.uint32()),
];

function timestamp(start: string, stepMs: number, row: number): string {
  return new Date(Date.parse(start) + row * stepMs).toISOString();
}

/** Labels that increase with the row, as the x axis of a line chart needs. */
const INCREASING: readonly ((row: number) => Value)[] = [
  (row) => BigInt(2019 + row),
  (row) => timestamp('2025-12-29', 86_400_000, row).slice(0, 10),
  (row) => timestamp('2025-10-15', 31 * 86_400_000, row).slice(0, 7),
  // In Los Angeles, the clocks skip from 2:00 to 3:00 on this day.
  (row) => timestamp('2026-03-08T01:00Z', 1_800_000, row).slice(0, 19).replace('T', ' '),
  (row) => timestamp('2026-06-30T23:58Z', 61_001, row),
  (row) => 1_798_000_000_000_000_001n + BigInt(row) * 60_000_000_000n,
];

/** The number of kinds of labels. That many successive seeds cover them all. */
export const LABEL_KINDS = INCREASING.length + 2;

export interface GeneratedResult {
  readonly rows: readonly (readonly Value[])[];
  /** The indexes of the columns that a chart has to draw. */
  readonly measures: readonly number[];
  readonly isIncreasing: boolean;
}

export function generateResult(seed: number, random: Random): GeneratedResult {
  const increasing = INCREASING.at(seed % LABEL_KINDS);
  const numbers = Array.from({ length: 1 + randomBelow(random, 3) }, () => pick(random, NUMBERS));
  const rows = Array.from({ length: 3 + randomBelow(random, 6) }, (_, row) => [
    increasing?.(row) ?? text(random),
    ...numbers.map((draw) => (row > 0 && random.float() < 0.2 ? null : draw(random))),
    pick(random, [text, blob])(random),
  ]);
  return { rows, measures: numbers.map((_, at) => at + 1), isIncreasing: increasing !== undefined };
}

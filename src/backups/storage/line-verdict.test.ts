import { expect, test } from 'vitest';
import { type Decision, judgeLines, type ListedLine } from './line-verdict.ts';

const NAMES = ['a', 'aline2', 'aline3'];

/** `began` has the ends of the earlier lines when this one began. */
function line(number: number, end: number, began?: number[] | 'unreadable'): ListedLine {
  const branch =
    typeof began === 'object'
      ? { parents: began.map((each, i) => ({ line: NAMES[i], end: each })) }
      : began;
  return { name: NAMES[number - 1], end, branch, sameHistory: [] };
}

function keep(number: number, ends?: number[]): Decision {
  const known = ends && new Map(ends.map((end, i) => [NAMES[i], end]));
  return { number: 1, kept: NAMES[number - 1], lastLine: 2, ends: known };
}

const REVERTED = [line(1, 20), line(2, 9, [20])];
const PARTED = [line(1, 25), line(2, 9, [20])];

interface Case {
  readonly lines: readonly ListedLine[];
  readonly decision?: Decision;
  readonly own?: string;
}

const CASES: readonly (readonly [string, Case, string])[] = [
  ['one line', { lines: [line(1, 20)] }, 'current 0'],
  ['a revert', { lines: REVERTED }, 'abandoned 20, current 0'],
  ['the earlier line has grown', { lines: PARTED }, 'contested 20, contested 0'],
  ['its own cluster asks before that', { lines: REVERTED, own: 'a' }, 'contested 20, contested 0'],
  [
    'it has grown by the history of the later one',
    { lines: [PARTED[0], { ...PARTED[1], sameHistory: ['a'] }] },
    'abandoned 20, current 0',
  ],
  [
    'the later line is from 0.5.0',
    { lines: [line(1, 20), line(2, 9)], own: 'a' },
    'abandoned Infinity, current 0',
  ],
  [
    'the later line is unreadable',
    { lines: [line(1, 20), line(2, 9, 'unreadable')] },
    'contested Infinity, contested 0',
  ],
  [
    'a third line does not end the contest',
    { lines: [...PARTED, line(3, 5, [25, 9])] },
    'contested 25, abandoned 9, contested 0',
  ],
  ['the first is kept', { lines: PARTED, decision: keep(1, [25, 9]) }, 'current 0, retired 0'],
  ['the second is kept', { lines: PARTED, decision: keep(2, [25, 9]) }, 'retired 20, current 0'],
  [
    'the retired line grows',
    { lines: PARTED, decision: keep(2, [24, 9]) },
    'retired but in use 20, current 0',
  ],
  [
    'the decision is in cold storage',
    { lines: PARTED, decision: keep(1) },
    'current 0, retired but in use 0',
  ],
  [
    'the first is kept by mistake, while the second still grows',
    { lines: PARTED, decision: keep(1, [25, 8]), own: 'a' },
    'current 20, retired but in use 0',
  ],
  [
    'the kept cluster is reverted later',
    { lines: [...PARTED, line(3, 5, [25, 9])], decision: keep(1, [25, 9]) },
    'abandoned 25, retired 9, current 0',
  ],
];

test.each(CASES)('the states of lines, and what each shares (LINE): %s', (_, given, expected) => {
  const verdict = judgeLines({ lines: given.lines, decision: given.decision }, given.own);
  const shown = [...verdict.values()].map(({ state, sharedUpTo }) => `${state} ${sharedUpTo}`);
  expect(shown.join(', ')).toBe(expected);
});

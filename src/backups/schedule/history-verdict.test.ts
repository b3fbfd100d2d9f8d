import { expect, test } from 'vitest';
import { judgeHistory } from './history-verdict.ts';

const MEMORY = { isProven: false, recordedIndex: 0, recoveredAt: 0 };
const ENDS = {
  equal: { end: 20, applied: 30, isEqual: true, isCompacted: false },
  ahead: { end: 40, applied: 30, isEqual: undefined, isCompacted: false },
  compacted: { end: 20, applied: 30, isEqual: undefined, isCompacted: true },
};

test.each([
  ['equal', { isSuperseded: false }, 'own'],
  ['equal', { isSuperseded: true }, 'foreign'],
  ['equal', { hasAnyProof: false }, 'own'],
  ['ahead', { isClusterBehind: false }, 'pending'],
  ['ahead', { isClusterBehind: true }, 'foreign'],
  ['compacted', {}, 'unproven'],
  ['compacted', { hasAnyProof: true }, 'unknown'],
  ['compacted', { hasAnyProof: false }, 'foreign'],
] as const)('LINE: an end that is %s, with the answers %j, is %s', (end, answers, verdict) => {
  expect(judgeHistory([ENDS[end]], MEMORY, answers)).toBe(verdict);
});

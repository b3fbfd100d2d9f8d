import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../test/support/health/answers.ts';
import type { Member } from '../common/base/index.ts';
import { splitBrainWarning } from './split-brain.ts';
import type { StatusReply } from './status-reply.ts';

/** Returns the message of node 1 if node 2 reports these members. */
function said(
  members: readonly Member[],
  others: readonly (readonly [string, StatusReply])[] = [],
) {
  const answers = new Map([answering(2n, { members }), ...others]);
  return splitBrainWarning({ id: 1n, members: MEMBERS.slice(0, 1) }, answers);
}

test('a server that this node should have joined has another cluster', () => {
  const text = said(MEMBERS.slice(1));
  expect(text).toMatch(
    /^there are two clusters: .*of size 1, but a different cluster answers at 127.0.0.1:9002/,
  );
});

test('servers that are silent, wait to join, or know this node, have no other cluster', () => {
  const silent = { kind: 'none', reason: 'ECONNREFUSED' } as const;
  expect(said([], [['127.0.0.1:9003', silent]])).toBeUndefined();
  expect(said(MEMBERS)).toBeUndefined();
});

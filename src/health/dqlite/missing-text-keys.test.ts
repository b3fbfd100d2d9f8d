import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../../test/support/health/answers.ts';
import type { NodeStatusReport } from '../../client/index.ts';
import { assessCluster } from '../health.ts';
import type { StatusReply } from '../status-reply.ts';

const NONE = { textKeyTables: [] };
const USED = { textKeyTables: [{ database: 'app', table: 'user' }] };

/** The first of the three is the leader. */
test.each<[string, (Partial<NodeStatusReport> | 'c')[], number[]]>([
  ['a follower runs C dqlite', [USED, NONE, 'c'], [3]],
  ['the leader runs it', ['c', NONE, USED], [1]],
  ['no table uses the keys', [NONE, 'c', NONE], []],
  ['the others have not noticed its replacement yet', [USED, USED, NONE], []],
  ['a follower still has an index that was dropped', [NONE, USED, 'c'], []],
])('members that lack the text keys are named if a table uses them: %s', (_, states, named) => {
  const answers = new Map<string, StatusReply>(
    states.map((state, i) =>
      state === 'c' ? [MEMBERS[i].address, { kind: 'c' }] : answering(BigInt(i + 1), state),
    ),
  );
  const { ok, members } = assessCluster({ members: MEMBERS, answers });
  const lacking = members.filter(({ problem }) => problem?.includes('user in app'));
  expect([ok, lacking.map(({ id }) => Number(id))]).toEqual([named.length === 0, named]);
});

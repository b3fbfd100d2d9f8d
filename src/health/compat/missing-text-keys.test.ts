import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../../test/support/health/answers.ts';
import type { NodeStatusReport } from '../../client/index.ts';
import { assessCluster } from '../health.ts';

const OLDER = {};
const NONE = { textKeyTables: [] };
const USED = { textKeyTables: [{ database: 'app', table: 'user' }] };

/** The first of the three is the leader. */
test.each<[string, Partial<NodeStatusReport>[], number[]]>([
  ['a follower is older', [USED, NONE, OLDER], [3]],
  ['the leader is older', [OLDER, NONE, USED], [1]],
  ['no table uses the keys', [NONE, OLDER, OLDER], []],
  ['the others have not noticed an upgrade yet', [USED, USED, NONE], []],
  ['a follower still has an index that was dropped', [NONE, USED, OLDER], []],
])('members that lack the text keys are named if a table uses them: %s', (_, states, named) => {
  const answers = new Map(states.map((state, i) => answering(BigInt(i + 1), state)));
  const { ok, members } = assessCluster({ members: MEMBERS, answers });
  const lacking = members.filter(({ problem }) => problem?.includes('user in app'));
  expect([ok, lacking.map(({ id }) => Number(id))]).toEqual([named.length === 0, named]);
});

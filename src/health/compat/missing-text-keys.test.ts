import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../../test/support/health/answers.ts';
import type { NodeStatusReport } from '../../client/index.ts';
import { assessCluster } from '../health.ts';

const OLDER = {};
const WITHOUT_WORDS = { textKeyTables: [] };
const NONE = { ...WITHOUT_WORDS, hasSearchWords: true };
const USED = { ...NONE, textKeyTables: [{ database: 'app', table: 'user' }] };
const WORDS = { ...NONE, textKeyTables: [{ ...USED.textKeyTables[0], usesSearchWords: true }] };

/** The first of the three is the leader. */
test.each<[string, Partial<NodeStatusReport>[], number[]]>([
  ['a follower is older', [USED, NONE, OLDER], [3]],
  ['the leader is older', [OLDER, NONE, USED], [1]],
  ['a follower lacks only the search words', [WORDS, NONE, WITHOUT_WORDS], [3]],
  ['the leader lacks only those', [WITHOUT_WORDS, NONE, WORDS], [1]],
  ['no table uses those', [USED, WITHOUT_WORDS, OLDER], [3]],
  ['no table uses the keys', [NONE, OLDER, OLDER], []],
  ['the others have not noticed an upgrade yet', [USED, USED, NONE], []],
  ['a follower still has an index that was dropped', [NONE, USED, OLDER], []],
])('members that lack the text keys are named if a table uses them: %s', (_, states, named) => {
  const answers = new Map(states.map((state, i) => answering(BigInt(i + 1), state)));
  const { ok, members } = assessCluster({ members: MEMBERS, answers });
  const lacking = members.filter(({ problem }) => problem?.includes('user in app'));
  expect([ok, lacking.map(({ id }) => Number(id))]).toEqual([named.length === 0, named]);
});

import { expect, test } from 'vitest';
import { FakeNode } from '../../../test/support/fake-node.ts';
import { logIndex, term } from '../../common/base/index.ts';
import { PresenceNotice } from './presence-notice.ts';

test('only the leader logs that a member is gone or back, and only once', () => {
  const said: string[] = [];
  const notice = new PresenceNotice((_level, message, fields) =>
    said.push(`${message}: ${fields?.address}`),
  );
  const look = (state: string, at = 1, role: 'leader' | 'follower' = 'leader'): void => {
    const { health } = new FakeNode().status();
    const followers = [2n, 3n].map((id) => ({ id, match: logIndex(0), state, lag: 0, health }));
    const members = [
      { id: 1n, address: 'n1:1', role: 'voter' },
      { id: 2n, address: 'n2:1', role: 'voter' },
      { id: 3n, address: 'n3:1', role: 'spare' },
    ] as const;
    const own = { ...new FakeNode().status(), role, term: term(at), members };
    notice.check({ ...own, followers: role === 'leader' ? followers : [] });
  };
  for (const state of ['pipeline', 'silent', 'pipeline']) look(state);
  expect(said).toEqual([]);
  for (const state of ['silent', 'silent', 'silent']) look(state);
  expect(said).toEqual(['a member does not answer: n2:1']);
  look('probe');
  expect(said.splice(0)).toHaveLength(2);
  for (const state of ['silent', 'silent']) look(state);
  expect(said.splice(0)).toHaveLength(1);
  look('', 1, 'follower');
  look('silent', 2);
  look('pipeline', 2);
  expect(said).toEqual([]);
});

import { expect, onTestFinished, test, vi } from 'vitest';
import { logIndex, term } from '../../../common/base/index.ts';
import { type LinkPlatform, VoterLink } from '../../../common/voters/voter-link.ts';
import { SharedReadState } from '../shared-reads/shared-read-state.ts';
import { OtherVoter } from './other-voter.ts';

const clock = { now: () => 0, wallMs: () => 0 };

test.each([
  [4, false],
  [5, true],
  [6, false],
])('in term 5, the answer of a voter in term %i is a proof: %s (M25)', (voterTerm, isProof) => {
  const answer = { term: term(voterTerm), commit: logIndex(9), promiseMs: 0 };
  const link = vi
    .spyOn(VoterLink.prototype, 'ask')
    .mockImplementation((_question, _now, answered) => {
      answered(answer);
      return true;
    });
  onTestFinished(() => link.mockRestore());
  const shared = new SharedReadState(clock);
  const partners = [{ id: 2n, address: '10.0.0.2:9000' }];
  shared.setQuorum(
    {
      term: term(5),
      id: 1n,
      cluster: '',
      isLeader: true,
      isReplica: false,
      partners,
      followers: [],
    },
    logIndex(9),
  );
  const answered = vi.fn();
  new OtherVoter({ clock } as LinkPlatform, shared).ask(shared.read().quorum, false, answered);
  expect(answered.mock.calls).toEqual([[isProof ? answer : undefined]]);
});

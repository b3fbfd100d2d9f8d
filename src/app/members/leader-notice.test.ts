import { afterEach, expect, test, vi } from 'vitest';
import { answering, stateOf, MEMBERS as VOTERS } from '../../../test/support/health/answers.ts';
import { Notice } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import type { NodeStatus } from '../../core/node/index.ts';
import type { StatusReply } from '../../health/index.ts';
import { LeaderNotice } from './leader-notice.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

const NODE = {
  listedAsSpare() {},
  spareMissed() {},
  spareReachedLeader() {},
  spareLostLeader() {},
  updateReport() {},
};
const MEMBERS = [1n, 3n].map((id) => ({ id, address: `n${id}:1`, role: 'voter' }) as const);
const LEADER = { id: 1n, address: 'n1:1' };

/** Returns the log of a node that checks at these times, and hears a leader at some of them. */
async function said(answer: StatusReply, looks: readonly [at: number, isLed: boolean][]) {
  const now = vi.spyOn(systemClock, 'now');
  const log: string[] = [];
  const ask = vi.fn(async () => ({ members: MEMBERS, answers: new Map([['n1:1', answer]]) }));
  const notice = new LeaderNotice({
    clock: systemClock,
    notice: new Notice(systemClock, (level, text) => log.push(`${level}: ${text}`)),
    servers: [],
    ask: async () => new Map(),
    askMembers: ask,
    node: NODE,
    otherClusters: () => undefined,
  });
  const status = { id: 3n, address: 'n3:1', memberRole: 'voter', members: MEMBERS, followers: [] };
  for (const [at, isLed] of looks) {
    now.mockReturnValue(at);
    const leader = isLed ? LEADER : undefined;
    await notice.check({ ...status, databases: [], leader } as unknown as NodeStatus, 0);
  }
  return { log, asked: ask.mock.calls.length };
}

test('an election is not reported, but a lasting lack of a leader and its end are', async () => {
  const silent = { kind: 'none', reason: 'ECONNREFUSED' } as const;
  const { log, asked } = await said(silent, [
    [1_000, true],
    [2_000, false],
    [3_000, false],
    [7_000, false],
    [8_000, true],
    [9_000, true],
  ]);
  expect(log).toEqual([
    expect.stringMatching(/^warn: there is no leader, so queries have to wait: NO MAJORITY/),
    'info: this node is in contact with a leader again, and can serve clients',
  ]);
  expect(asked).toBe(2);
});

test('a member with a leader asks join servers that are not members whether they have another cluster', async () => {
  vi.spyOn(systemClock, 'now').mockReturnValue(1_000);
  const asked: string[] = [];
  const notice = new LeaderNotice({
    clock: systemClock,
    notice: new Notice(systemClock, () => undefined),
    servers: ['n1:1', 'n2:1'],
    ask: async (addresses) => {
      asked.push(...addresses);
      return new Map();
    },
    askMembers: () => Promise.reject(new Error('there is a leader')),
    node: NODE,
    otherClusters: () => undefined,
  });
  const status = { id: 3n, memberRole: 'voter', leader: LEADER } as const;
  for (const members of [[], MEMBERS, MEMBERS]) {
    await notice.check({ ...status, members } as unknown as NodeStatus, 0);
  }
  expect(asked).toEqual(['n2:1']);
});

test('the only voter has nobody to ask why there is no leader', async () => {
  const askMembers = vi.fn(() => Promise.reject(new Error('no addresses')));
  const notice = new LeaderNotice({
    clock: systemClock,
    notice: new Notice(systemClock, () => undefined),
    servers: ['n1:1', 'n2:1'],
    ask: async () => new Map(),
    askMembers,
    node: NODE,
    otherClusters: () => undefined,
  });
  const status = { id: 1n, memberRole: 'voter', members: [MEMBERS[0]] };
  await notice.check(status as unknown as NodeStatus, 0);
  expect(askMembers).not.toHaveBeenCalled();
});

test('problems that waiting does not solve are reported at once', async () => {
  const refused = { kind: 'refused', reason: 'certificate has expired', fault: 'expired' } as const;
  const { log } = await said(refused, [[2_000, false]]);
  expect(log).toEqual([
    expect.stringMatching(
      /^warn: this node is cut off by an expired TLS certificate \(certificate has expired\): give it the certificate that the other nodes use/,
    ),
  ]);
});

test.each([
  { waitedMs: 10, stillAnswers: false, contacts: 1 },
  { waitedMs: 3_000, stillAnswers: true, contacts: 1 },
  { waitedMs: 3_000, stillAnswers: false, contacts: 0 },
])(
  'a spare that waits for a silent member does not count that time as contact with the leader: %o',
  async ({ waitedMs, stillAnswers, contacts }) => {
    const now = vi.spyOn(systemClock, 'now').mockReturnValue(1_000);
    const members = [...VOTERS, { id: 4n, address: '127.0.0.1:9004', role: 'spare' } as const];
    const answers = new Map([answering(1n, { members }), answering(2n, { members })]);
    const spareReachedLeader = vi.fn();
    const notice = new LeaderNotice({
      clock: systemClock,
      notice: new Notice(systemClock, () => undefined),
      servers: [],
      ask: async () => (stillAnswers ? answers : new Map()),
      askMembers: async () => {
        now.mockReturnValue(1_000 + waitedMs);
        return { members, answers };
      },
      node: { ...NODE, spareReachedLeader },
      otherClusters: () => undefined,
    });
    const status = stateOf(4n, { members, memberRole: 'spare', leader: undefined });
    await notice.check(status as unknown as NodeStatus, 60_000);
    expect(spareReachedLeader).toHaveBeenCalledTimes(contacts);
  },
);

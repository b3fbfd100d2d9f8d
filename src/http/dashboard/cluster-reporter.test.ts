import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import {
  FLAG_TERMS,
  logIndex,
  QuorateError,
  term,
  tlsPlaceholders,
} from '../../common/base/index.ts';
import { ALL_RIGHTS } from '../../common/rights/index.ts';
import type { ClusterReport } from '../../dashboard/public.ts';
import type { HttpContext } from '../http-context.ts';
import { JsonRequest } from '../json-request.ts';
import { clusterReporter } from './cluster-reporter.ts';

const [OWN, LEADER, THIRD] = ['127.0.0.1:9001', '127.0.0.1:9002', '127.0.0.1:9003'];
const MEMBERS = [OWN, LEADER, THIRD].map((address, at) => {
  return { id: BigInt(at + 1), address, role: 'voter' } as const;
});
const RAFT = { members: MEMBERS.map((member) => ({ ...member, id: `${member.id}` })) };

/** Returns the status of the other nodes. */
async function status(address: string): Promise<object> {
  const member = MEMBERS.find((each) => each.address === address);
  if (member === undefined || address === OWN) throw new QuorateError('UNREACHABLE', 'silent');
  const indexes = { lastIndex: logIndex(9), commit: logIndex(9), applied: logIndex(9) };
  const role = address === LEADER ? 'leader' : 'follower';
  const more = { term: term(3), databases: ['app'], counters: {}, work: [], followers: [] };
  return { ...member, ...indexes, ...more, role, members: MEMBERS, leader: MEMBERS[1] };
}

async function report(measured: object, reported: object = {}): Promise<ClusterReport> {
  const options: Partial<HttpContext> = {
    dashboard: 'read',
    clock: new TestClock(),
    nodeAddress: () => OWN,
    tlsFlags: tlsPlaceholders({}),
    terms: FLAG_TERMS,
    startingWork: async () => undefined,
  };
  const context: object = {
    client: () => ({
      cluster: { status: async (address: string) => ({ ...(await status(address)), ...reported }) },
    }),
    measurements: async () => ({ at: 1, address: OWN, ...measured }),
  };
  const ask = clusterReporter();
  return (await ask(
    new JsonRequest(new Map(), {
      rights: ALL_RIGHTS,
      token: undefined,
      client: '',
      tenant: '',
      certificate: undefined,
    }),
    { ...options, ...context } as HttpContext,
    new AbortController().signal,
  )) as ClusterReport;
}

test.each(['busy', 'stopped'])(
  'a node that is %s still shows the state of the others',
  async (state) => {
    const { ok, summary, members } = await report({ state, raft: RAFT });
    expect(ok).toBe(false);
    expect(summary).toContain('2 of 3 voters are healthy');
    expect(members.map(({ answers, leader }) => [answers, leader])).toEqual([
      [false, false],
      [true, true],
      [true, false],
    ]);
  },
);

test('a suggested command has the flags for TLS', async () => {
  const blockers = [
    { id: 'a-1', node: LEADER, database: 'app', client: 'c', ageMs: 9_000, sql: '' },
  ];
  const { summary } = await report({ state: 'busy', raft: RAFT }, { blockers });
  expect(summary).toContain(
    `"quorate cancel a-1 -s ${LEADER} --cert CERT-FILE --key TLS-KEY-FILE"`,
  );
});

test.each([
  ['starting', 'starting'],
  ['busy', 'too busy'],
  ['stopped', 'stopped'],
])('a node that is %s and has never answered is shown as such', async (state, word) => {
  const { ok, summary } = await report({ state });
  expect(ok).toBe(false);
  expect(summary).toContain(word);
});

test('a replica that has stopped is not advised to join', async () => {
  const raft = { ...RAFT, replica: { state: 'current', reason: '' } };
  expect(await report({ state: 'stopped', raft })).toMatchObject({
    ok: false,
    summary: 'the node has stopped',
    members: [],
  });
});

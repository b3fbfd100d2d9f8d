import { expect, test } from 'vitest';
import { Scheduler } from '../../../../proof/sim/twins/scheduler.ts';
import { MemoryDisk } from '../../../common/platform/index.ts';
import type { NodeStatus, ProgramReport } from '../public.ts';
import { type Hold, nextStep, type PeerAnswer } from './next-step.ts';
import { markAsFormerMember, PeerBootstrap } from './peer-bootstrap.ts';

const peers = ['n2:1', 'n1:1'];
const empty = (id: bigint, address: string, founder?: bigint, list = peers): PeerAnswer => ({
  kind: 'empty',
  id,
  address,
  bootstrap: { peers: list, founder },
});

/** Runs n1 for ten seconds, while n2 gives the answers of `answerOf`. */
async function runFounder(
  answerOf: (round: number) => PeerAnswer,
  disk = new MemoryDisk(),
  hold?: Hold,
) {
  const clock = new Scheduler();
  const result = { created: 0, logged: [] as string[] };
  const node = {
    program: {} as ProgramReport,
    status: () =>
      ({
        id: 1n,
        address: 'n1:1',
        lastIndex: hold === undefined ? 0 : 5,
        members: [],
        ...node.program,
      }) as never as NodeStatus,
    on: () => () => undefined,
    hold,
    bootstrap: () => void result.created++,
  };
  let round = 0;
  const bootstrap = new PeerBootstrap({
    node,
    disk,
    clock,
    peers,
    log: (_level, message) => void result.logged.push(message),
    ask: async () => answerOf(round++),
    beforeCreating: async () => undefined,
  });
  do await new Promise(setImmediate);
  while (clock.step(10_000));
  await bootstrap.stop();
  return result;
}

test('the founder creates the cluster once, when the others have accepted it', async () => {
  expect((await runFounder(() => empty(2n, 'n2:1'))).created).toBe(0);
  expect((await runFounder(() => empty(2n, 'n2:1', 1n))).created).toBe(1);
});

test('M27: the answers of a single round are not enough', async () => {
  const alwaysAnother = (round: number) => empty(BigInt(round + 2), 'n2:1', 1n);
  expect((await runFounder(alwaysAnother)).created).toBe(0);
});

test('a former member creates no cluster, and says why once', async () => {
  const disk = new MemoryDisk();
  await markAsFormerMember(disk, 77n);
  expect(await runFounder(() => empty(2n, 'n2:1', 1n), disk)).toEqual({
    created: 0,
    logged: [expect.stringContaining('have had a cluster before')],
  });
});

test.each([
  [{ kind: 'silent', reason: 'ECONNREFUSED' }, 'no answer from n2:1 (ECONNREFUSED)'],
  [empty(2n, 'other:1'), 'the node at n2:1 was started with --address other:1'],
  [empty(2n, 'n2:1', undefined, [...peers, 'n3:1']), 'n2:1 does not have the same --peers list'],
  [{ kind: 'empty', id: 2n, address: 'n2:1', bootstrap: undefined }, 'is still starting, or'],
  [empty(2n, 'n2:1', 9n), 'have had a cluster before'],
] as const)('a node waits for a peer that does not fit: %#', (answer, reason) => {
  const answers = new Map<string, PeerAnswer>([
    ['n1:1', empty(1n, 'n1:1')],
    ['n2:1', answer],
  ]);
  expect(nextStep(answers)).toEqual({ kind: 'wait', reason: expect.stringContaining(reason) });
  expect(nextStep(answers.set('n3:1', { kind: 'member', id: 3n }))).toEqual({
    kind: 'join',
    founder: 3n,
  });
});

test('a founder says so if its peers answer, but cannot reach it', async () => {
  expect((await runFounder(() => empty(2n, 'n2:1'))).logged).toEqual([
    expect.stringMatching(/n2:1 cannot reach all of them.*other hosts can connect to n1:1/),
  ]);
});

const runHeld = (hold: Hold, answer: PeerAnswer) => runFounder(() => answer, undefined, hold);
const SILENT = { kind: 'silent', reason: 'ECONNREFUSED' } as const;

test('M27: a restored node leads only when every peer has accepted it, or can only join', async () => {
  expect((await runHeld('restored', empty(2n, 'n2:1', 9n))).created).toBe(0);
  expect((await runHeld('restored', empty(2n, 'n2:1', 1n))).created).toBe(1);
  const joiner = { kind: 'empty', id: 2n, address: 'n2:1', bootstrap: undefined } as const;
  expect((await runHeld('restored', joiner)).created).toBe(1);
  expect(await runHeld('restored', SILENT)).toEqual({
    created: 0,
    logged: [expect.stringMatching(/no answer from n2:1.*only its own address in --peers/)],
  });
});

test('a node that has led alone, or was recovered, waits neither for silent peers nor for a spare', async () => {
  expect((await runHeld('alone', SILENT)).created).toBe(1);
  expect((await runHeld('alone', { kind: 'member', id: 2n, isSpare: true })).created).toBe(1);
});

test.each(['restored', 'alone'] as const)(
  'a %s node does not lead beside other data',
  async (hold) => {
    for (const kind of ['held', 'member'] as const) {
      expect(await runHeld(hold, { kind, id: 2n })).toEqual({
        created: 0,
        logged: [expect.stringMatching(/n2:1.*Keep the renamed directories/)],
      });
    }
  },
);

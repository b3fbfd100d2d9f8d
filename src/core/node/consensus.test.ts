import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import {
  type Clock,
  logIndex,
  type NodeId,
  SeededRandom,
  type Timer,
  term,
} from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import { NodeRecorder } from '../../common/metrics/index.ts';
import type { DurableLog } from '../log/index.ts';
import { Raft } from '../raft/index.ts';
import { Consensus, type ConsensusNode } from './consensus.ts';

const ELECTION_MS = 100;

const MEMBERS = [1n, 2n, 3n].map((id) => ({ id, address: `n${id}`, role: 'voter' }) as const);
const nothing = (): void => undefined;

/** One voter of three, in term 1. */
function voter(now: number): Raft {
  const data = encodeConfiguration({ members: MEMBERS });
  return new Raft({
    id: 1n,
    address: 'n1',
    term: term(1),
    vote: 0n,
    snapshot: undefined,
    firstIndex: logIndex(1),
    entries: [{ term: term(1), type: 'configuration', data }],
    quarantined: false,
    electionTimeoutMs: ELECTION_MS,
    heartbeatMs: 10,
    leaseMs: 5,
    tailBytes: 1_000_000,
    random: new SeededRandom(1),
    now,
  });
}

function consensusOf(
  raft: Raft,
  log: Partial<DurableLog>,
  clock: Clock,
  send: ConsensusNode['transport']['send'] = nothing,
): Consensus {
  const node = {
    options: { clock, recorder: new NodeRecorder(clock) },
    timers: { electionTimeoutMs: ELECTION_MS, heartbeatMs: 10 },
    raft,
    log,
    transport: { send },
    lease: { stepped: nothing },
    effect: nothing,
    stored: nothing,
    fatal: (error: unknown) => {
      throw error;
    },
  };
  return new Consensus(node as unknown as ConsensusNode);
}

/** Asks a voter on a slow disk for its vote. `meanwhile` runs before the vote is durable. Returns the votes sent. */
async function votesGranted(
  meanwhile: (consensus: Consensus, ask: () => void) => void,
): Promise<number> {
  const clock = new TestClock();
  const writes: (() => void)[] = [];
  const log: Partial<DurableLog> = {
    persist: () => new Promise<void>((resolve) => writes.push(resolve)),
  };
  const votes: NodeId[] = [];
  const consensus = consensusOf(voter(clock.now()), log, clock, (envelopes) => {
    for (const { to, message } of envelopes) {
      if (message.type === 'request-vote-result' && message.granted) votes.push(to);
    }
  });
  const message = {
    type: 'request-vote',
    term: term(5),
    candidate: 2n,
    lastIndex: logIndex(1),
    lastTerm: term(1),
    disrupt: false,
    preVote: false,
  } as const;
  clock.pause(ELECTION_MS);
  const ask = (): void =>
    consensus.step({ kind: 'receive', from: { id: 2n, address: 'n2' }, message });
  ask();
  expect(writes).toHaveLength(1);
  meanwhile(consensus, ask);
  for (const done of writes) done();
  await new Promise((resolve) => setImmediate(resolve));
  await consensus.stop();
  return votes.length;
}

/** The node had voted for another one in this term, and has forgotten it. */
function doubt(consensus: Consensus): void {
  consensus.step({ kind: 'quarantine' });
  const restriction = { term: term(5), lastTerm: term(1), lastIndex: logIndex(1) };
  consensus.step({ kind: 'readmit', restriction });
}

test('a vote is sent once it is durable', async () => {
  expect(await votesGranted(() => undefined)).toBe(1);
});

test('a vote that was being written when a quarantine began is never sent, even if the quarantine ends first', async () => {
  expect(await votesGranted(doubt)).toBe(0);
});

test('a candidate that asks again after the quarantine does not get that vote either', async () => {
  const votes = await votesGranted((consensus, ask) => {
    doubt(consensus);
    ask();
  });
  expect(votes).toBe(0);
});

test.each([
  ['whose leader has spoken meanwhile goes on following it', true, 'follower'],
  ['that heard nothing stands for election', false, 'candidate'],
])('a node that got no CPU time for long, and %s', (_, hasSpoken, role) => {
  let now = 0;
  const timers: (() => void)[] = [];
  const after = (_ms: number, run: () => void): Timer => {
    timers.push(run);
    return { cancel: nothing };
  };
  const raft = voter(now);
  const log: Partial<DurableLog> = { persist: () => new Promise<void>(nothing) };
  const clock = { now: () => now, wallMs: () => now, after };
  const consensus = consensusOf(raft, log, clock);
  const heartbeat = (): void =>
    consensus.step({
      kind: 'receive',
      from: { id: 2n, address: 'n2' },
      message: {
        type: 'append-entries',
        term: term(1),
        previousIndex: logIndex(1),
        previousTerm: term(1),
        commit: logIndex(1),
        entries: [],
      },
    });
  heartbeat();
  now = 10 * ELECTION_MS;
  // Timers come before sockets in a turn of the event loop.
  timers.pop()?.();
  expect(raft.role).toBe('follower');
  if (hasSpoken) heartbeat();
  timers.pop()?.();
  // The leader may have stood still too, so it gets a moment more, but only once, although this timer is late again.
  expect(raft.role).toBe('follower');
  now += ELECTION_MS / 2;
  timers.pop()?.();
  timers.pop()?.();
  expect(raft.role).toBe(role);
});

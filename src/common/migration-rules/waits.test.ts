import { expect, test } from 'vitest';
import { Program } from './manifest.ts';
import { emptyState, type Participant } from './schema-state.ts';
import { type Attempts, NO_ATTEMPTS, type Situation } from './situation.ts';
import { type KnownMember, presenceOf, type Wait, waitsOf, waitText } from './waits.ts';

const checksum = 'a'.repeat(64);
const OLD = new Program({ namespace: 'app', entries: [] });
const DROP = { name: '3', kind: 'contract', checksum } as const;
const ADD = { name: '2', kind: 'expand', checksum } as const;
const MEMBERS: readonly KnownMember[] = ['1', '2', '3'].map((id) => {
  return { id, address: `10.0.0.${id}:9000`, make: 'quorate' };
});

function participant(id: string, more: Partial<Participant> = {}): Participant {
  const common = { boot: 'b', release: '1.0.0', manifest: OLD.digest, seenMs: 0 };
  return { id, kind: 'node', state: 'active', ...common, ...more };
}

function situation(
  controls: Record<string, string> = {},
  attempts: Partial<Attempts> = {},
): Situation {
  const own = { ...NO_ATTEMPTS, error: 'no such table', ...attempts };
  const job = { ...own, done: 0, texts: { [checksum]: own }, trials: {}, isOnlyText: true };
  return {
    state: emptyState('app'),
    participants: [participant('2'), participant('c', { kind: 'client' })],
    programs: new Map([[OLD.digest, OLD]]),
    jobs: new Map([['2', job]]),
    tasks: new Map(),
    controls: new Map(Object.entries(controls)),
    tables: { isDrifted: false },
  };
}

/** `silentMs`: the silence of each participant. */
function presence(members: readonly KnownMember[] | undefined = MEMBERS, silentMs?: number) {
  return presenceOf(members, 1_000, () => silentMs);
}

function brief(waits: readonly Wait[]): string[] {
  return waits.map(
    ({ obstacle, participants, commands }) =>
      `${obstacle} [${participants.map(({ id }) => id)}] ${commands.map((words) => words.join(' ')).join(', ')}`,
  );
}

test('older code is named with the participant that runs it; a node that is not a member does not count', () => {
  expect(brief(waitsOf(situation(), DROP, presence(undefined)))).toEqual(['older-code [2,c] ']);
  expect(brief(waitsOf(situation(), DROP, presence()))).toEqual(['older-code [2,c] ']);
  expect(brief(waitsOf(situation(), DROP, presence(MEMBERS.slice(0, 1))))).toEqual([
    'older-code [c] ',
  ]);
  expect(waitsOf(situation(), ADD, presence())).toEqual([]);
});

test('only a silent node can be excluded; a silent client no longer counts', () => {
  const after = (ms: number) => waitsOf(situation(), DROP, presence(MEMBERS, ms));
  expect(brief(after(4_000))).toEqual(['older-code [2,c] ']);
  expect(brief(after(20_000))).toEqual(['older-code [2,c] exclude 2']);
  expect(brief(after(61_000))).toEqual(['older-code [2] exclude 2']);
  expect(after(61_000).map(waitText)).toEqual([
    '3 is waiting for 10.0.0.2:9000 (release 1.0.0): instances that run older code would break: upgrade them, or exclude an instance that is gone for good. Suggested command: quorate migrate exclude 2',
  ]);
});

test('a hold stops all migrations, a policy only those that break older code', () => {
  const waits = (controls: Record<string, string>, entry: typeof DROP | typeof ADD) =>
    brief(waitsOf(situation(controls), entry, presence()));
  expect(waits({ hold: 'night' }, DROP)).toEqual(['hold [] release', 'older-code [2,c] ']);
  expect(waits({ hold: 'night' }, ADD)).toEqual(['hold [] release']);
  expect(waits({ 'finalize-policy': 'manual' }, DROP)[0]).toBe('finalize [] release 3');
  expect(waits({ 'finalize-policy': 'manual' }, ADD)).toEqual([]);
  for (const released of [
    { finalized: '*' },
    { finalized: '3' },
    { finalized: '4', 'finalized 3': '' },
  ]) {
    expect(waits({ 'finalize-policy': 'manual', ...released }, DROP)).toHaveLength(1);
  }
});

test('after three failures a migration is not tried again; one that took too long is tried again after a pause', () => {
  const waits = (attempts: Partial<Attempts>) =>
    brief(waitsOf(situation({}, attempts), ADD, presence()));
  expect(waits({ attempts: 2 })).toEqual([]);
  expect(waits({ attempts: 3 })).toEqual(['repair [] repair 2']);
  expect(waits({ late: { times: 9, again: 2_000 } })).toEqual(['pause [] repair 2']);
  expect(waits({ late: { times: 9, again: 1_000 } })).toEqual([]);
  // The clock of an earlier leader was wrong.
  expect(waits({ late: { times: 9, again: 1e12 } })).toEqual([]);
});

test('a member that runs unknown software blocks what breaks older code, unless it is excluded', () => {
  const members = [...MEMBERS, { id: '4', address: '10.0.0.4:9000', make: 'unknown' }] as const;
  const upgraded = { ...situation(), participants: [] };
  const [wait] = waitsOf(upgraded, DROP, presence(members));
  expect(wait?.obstacle).toBe('member');
  expect(wait?.why).toMatch(
    /^10\.0\.0\.4:9000 has never been reached .* start that node, or remove it from the cluster/,
  );
  expect(waitsOf(upgraded, ADD, presence(members))).toEqual([]);
  const excluded = [participant('4', { state: 'excluded' })];
  expect(waitsOf({ ...upgraded, participants: excluded }, DROP, presence(members))).toEqual([]);
});

test('a C node, or a member as silent as one, blocks what breaks older code, even if it is excluded', () => {
  const obstacles = (make: KnownMember['make']) => {
    const members = [...MEMBERS, { id: '4', address: '10.0.0.4:9000', make }];
    const excluded = { ...situation(), participants: [participant('4', { state: 'excluded' })] };
    return brief(waitsOf(excluded, DROP, presence(members)));
  };
  expect(obstacles('c')).toEqual(['fence [] override 3']);
  expect(obstacles('silent')).toEqual(['member [] ']);
});

test('a wait for older code states the downtime that the dry run measured', () => {
  const dryRun = (outageMs?: number) =>
    ({ outcome: 'passed', text: '', at: 0, ms: 1, outageMs }) as const;
  const why = (outageMs?: number) => {
    const before = situation();
    const job = before.jobs.get('2');
    const jobs = new Map(job && [['3', { ...job, trials: { [OLD.digest]: dryRun(outageMs) } }]]);
    return waitsOf({ ...before, jobs }, DROP, presence())[0]?.why;
  };
  const before = 'instances that run older code would break: upgrade them';
  const after = (time: string) =>
    `${before} (expect about ${time} of downtime after the last older instance stops, replication included; no migration exceeds its stallMs)`;
  expect([why(), why(1), why(2_100), why(100_000)]).toEqual([
    before,
    after('1 s'),
    after('3 s'),
    after('2 min'),
  ]);
});

import { expect, test } from 'vitest';
import { schemaReadiness } from './instance-readiness.ts';
import { type ManifestEntry, Program } from './manifest.ts';
import { emptyState, type Participant } from './schema-state.ts';
import type { Situation, Trial } from './situation.ts';
import { type KnownMember, presenceOf } from './waits.ts';

const entry = (name: string, kind: ManifestEntry['kind']): ManifestEntry => ({
  name,
  kind,
  checksum: name.repeat(64),
});
const ONE = entry('1', 'expand');
const program = (...entries: ManifestEntry[]) => new Program({ namespace: 'app', entries });
const OLD = program(ONE);
const NEW = program(ONE, entry('2', 'breaking'));
const MEMBERS: readonly KnownMember[] = ['1', '2'].map((id) => {
  return { id, address: `10.0.0.${id}:9000`, make: 'quorate' };
});
const PASSED: Trial = { outcome: 'passed', text: '', at: 0, ms: 1 };
const FAILED: Trial = { ...PASSED, outcome: 'failed', text: 'UNIQUE constraint failed' };

/** Node 1 runs the new code, and node 2 the old one. */
function situation(more: Partial<Situation> = {}): Situation {
  const participant = (id: string, { digest }: Program): Participant => {
    const common = { kind: 'node', boot: 'b', state: 'active', seenMs: 0 } as const;
    return { id, release: digest === OLD.digest ? 'old' : 'new', manifest: digest, ...common };
  };
  return {
    state: { ...emptyState('app'), version: 1 },
    participants: [participant('1', NEW), participant('2', OLD)],
    programs: new Map([OLD, NEW].map((each) => [each.digest, each])),
    jobs: new Map(),
    tasks: new Map(),
    controls: new Map(),
    tables: { isDrifted: false },
    ...more,
  };
}

function judged(
  more: Partial<Situation> = {},
  dryRun?: Trial,
  { members = MEMBERS, code = NEW } = {},
): string {
  const presence = presenceOf(members, 1_000, () => undefined);
  const { state, reason } = schemaReadiness(code, situation(more), presence, dryRun);
  return `${state}: ${reason}`;
}

test('new code waits for older instances only after its migrations succeeded on a copy of the data', () => {
  expect(judged()).toBe(
    'not-ready: 2: a dry run of the migration is in progress on a copy of the data',
  );
  expect(judged({}, PASSED)).toMatch(/^waiting: 2 is waiting for 10.0.0.2:9000 \(release old\)/);
  expect(judged({}, { ...PASSED, outcome: 'unknown', text: 'too large' })).toMatch(
    /^not-ready: .*too large.*skip-dry-run 2$/,
  );
  expect(judged({}, FAILED)).toMatch(
    /^not-ready: 2: the migration would fail.*UNIQUE constraint failed$/,
  );
});

test('new code is not ready if anything other than older instances delays its migration', () => {
  const holds = { controls: new Map([['hold', 'Friday']]) };
  expect(judged(holds, PASSED)).toMatch(
    /^not-ready: .*an operator has put all migrations on hold \(Friday\)/,
  );
  expect(judged({ tables: { isDrifted: true } }, PASSED)).toMatch(/^not-ready: .*accept-drift/);
  const unknown: KnownMember = { id: '3', address: '10.0.0.3:9000', make: 'unknown' };
  expect(judged({}, PASSED, { members: [...MEMBERS, unknown] })).toMatch(/^not-ready: .*10.0.0.3/);
});

test('a C node counts as an older instance', () => {
  const c: KnownMember = { id: '3', address: '10.0.0.3:9000', make: 'c' };
  expect(judged({}, PASSED, { members: [...MEMBERS, c] })).toMatch(/^waiting: .*runs C dqlite/);
});

test('a migration waits only for older instances if they alone have not done its task', () => {
  const task = { name: 'cache', once: 'node' } as const;
  const code = program(ONE, { ...entry('2', 'breaking'), tasks: [task] });
  const known = new Map([OLD, code].map((each) => [each.digest, each]));
  const [own, old] = situation().participants;
  const participants = [{ ...own, manifest: code.digest }, old].flatMap((each) => each ?? []);
  const more = { participants, programs: known };
  const done = new Map([['cache', new Set(['1'])]]);
  expect(judged({ ...more, tasks: done }, PASSED, { code })).toMatch(/^waiting/);
  expect(judged(more, PASSED, { code })).toMatch(/^not-ready: .*the task cache/);
});

test('an unblocked migration is reported as being applied, with the rows that its backfill has done', () => {
  const code = program(ONE, entry('2', 'data'));
  const job = { attempts: 0, error: '', done: 7, texts: undefined, trials: {}, isOnlyText: true };
  expect(judged({}, undefined, { code })).toBe('not-ready: migration 2 is being applied');
  expect(judged({ jobs: new Map([['2', job]]) }, undefined, { code })).toBe(
    'not-ready: migration 2 is being applied: 7 rows so far',
  );
  expect(judged({}, undefined, { code: OLD })).toBe('serving: ');
});

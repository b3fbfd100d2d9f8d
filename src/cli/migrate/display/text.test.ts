import { expect, test } from 'vitest';
import type { SchemaEvent } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';
import {
  type MigrationPlan,
  migrateLine,
  type NamespaceStatus,
  problemsOf,
  type Wait,
  withTargetOptions,
} from '../../../migrations/index.ts';
import { checkExit, planLines } from '../check.ts';
import { verifyText } from '../verify.ts';
import { boardOf } from './board.ts';
import { eventJson, eventText } from './event.ts';
import { statusText } from './status-text.ts';
import { timeText, waitJson, waitLines } from './wait.ts';

const TARGET = { servers: 'a:1,b:2', database: 'app', tls: [] };

const OLD = {
  id: '3',
  kind: 'node',
  release: '1.0.0',
  state: 'active',
  knows: 3,
  sinceMs: Date.UTC(2026, 10, 23),
};

const WAIT: Wait = {
  namespace: 'app',
  migration: '0005_drop',
  obstacle: 'older-code',
  participants: [OLD],
  why: 'their code would break',
  commands: [['exclude', '3']],
};

const STATUS: NamespaceStatus = {
  namespace: 'app',
  version: 4,
  floor: 0,
  phase: 'backfill',
  controls: {},
  applied: [],
  participants: [OLD, { ...OLD, id: '1', knows: 5 }],
  pending: [
    { name: '0004_fill', kind: 'data', blockedBy: [], attempts: 0, error: '', done: 12 },
    { name: '0005_drop', kind: 'contract', blockedBy: ['3'], attempts: 0, error: '', done: 0 },
  ],
};

test('a command can be pasted into a shell, whatever the names are', () => {
  expect(migrateLine(['exclude', '3'], 'app', TARGET)).toBe(
    'quorate migrate exclude 3 -s a:1,b:2 -d app',
  );
  expect(migrateLine(['rerecord', '0001_a'], 'app', { ...TARGET, source: 'm' })).toBe(
    'quorate migrate rerecord 0001_a -m m -s a:1,b:2 -d app',
  );
  expect(migrateLine(['repair', "it's; rm -rf"], 'plugin', TARGET)).toBe(
    "quorate migrate repair 'it'\\''s; rm -rf' -s a:1,b:2 -d app -n plugin",
  );
});

test.each([
  ['held: quorate migrate release', 'held: quorate migrate release AT'],
  ['Then: quorate migrate repair 1.2_x', 'Then: quorate migrate repair 1.2_x AT'],
  [
    'for good, quorate migrate exclude 3, quorate migrate exclude c-1',
    'for good, quorate migrate exclude 3 AT, quorate migrate exclude c-1 AT',
  ],
  [
    'at it with quorate migrate verify, then quorate migrate accept-drift.',
    'at it with quorate migrate verify AT, then quorate migrate accept-drift AT.',
  ],
  [
    'bring it: quorate migrate rerecord 1.2_x=0af',
    'bring it: quorate migrate rerecord 1.2_x=0af AT',
  ],
  ["(quorate migrate repair '2 Ada'\\''s, b')", "(quorate migrate repair '2 Ada'\\''s, b' AT)"],
  ['(quorate migrate status)', '(quorate migrate status AT)'],
])("commands in the server's messages get the user's connection options: %s", (text, expected) => {
  expect(withTargetOptions(text, 'app', TARGET)).toBe(
    expected.replaceAll('AT', '-s a:1,b:2 -d app'),
  );
});

test('the path of the migrations replaces the placeholder in a suggested command', () => {
  const text = 'accept it with quorate migrate rerecord 0001_a -m PATH';
  expect(withTargetOptions(text, 'app', { ...TARGET, source: 'drizzle' })).toBe(
    'accept it with quorate migrate rerecord 0001_a -m drizzle -s a:1,b:2 -d app',
  );
});

test('a blocked migration names the copies that block it, and the command that would unblock it', () => {
  expect(waitLines(WAIT, TARGET)).toEqual([
    '0005_drop is waiting: their code would break',
    '  for node 3 (release 1.0.0)',
    '  $ quorate migrate exclude 3 -s a:1,b:2 -d app',
  ]);
  expect(waitJson(WAIT, TARGET)).toMatchObject({
    migration: '0005_drop',
    obstacle: 'older-code',
    participants: [{ id: '3' }],
    commands: ['quorate migrate exclude 3 -s a:1,b:2 -d app'],
  });
  const gone = { ...OLD, release: '', address: '127.0.0.1:9003', silentMs: 400_000 };
  expect(waitLines({ ...WAIT, participants: [gone] }, TARGET)[1]).toBe(
    '  for 127.0.0.1:9003 (knows migrations up to version 3, no contact for 6 min)',
  );
  const many = Array.from({ length: 25 }, (_, i) => ({ ...OLD, id: String(i) }));
  expect(waitLines({ ...WAIT, participants: many, commands: [] }, TARGET)).toHaveLength(22);
  const hostile = { ...WAIT, participants: [{ ...OLD, release: '\x1b[2J' }] };
  expect(waitLines(hostile, TARGET).join('\n')).not.toContain('\x1b');
});

test('the live display and the status show how to unblock each waiting migration', () => {
  const refusals = new Map([
    ['0005_drop', 'told already'],
    ['0006_x', 'a client of which the tables know nothing'],
  ]);
  expect(boardOf({ statuses: [STATUS], waits: [WAIT] }, TARGET, refusals)).toEqual({
    lines: [
      'namespace app: version 4 of 5, next: 0004_fill, 0005_drop',
      ...waitLines(WAIT, TARGET),
      '0006_x is waiting: a client of which the tables know nothing',
    ],
    progress: ['0004_fill: 12 rows backfilled'],
  });
  const text = statusText(
    STATUS,
    [WAIT, { ...WAIT, namespace: 'other', why: 'elsewhere' }],
    TARGET,
  );
  for (const line of waitLines(WAIT, TARGET)) expect(text).toContain(line);
  expect(text).not.toContain('elsewhere');
  expect(text).toContain('next: 0004_fill, 0005_drop (backfill)');
  expect(text).toContain('0004_fill: 12 rows backfilled');
});

test('a stuck migration of a tenant, for which no instance waits, shows the command that restarts it', () => {
  const linesAfter = (attempts: number): readonly string[] => {
    const pending = [{ ...STATUS.pending[0], attempts, error: 'why' }];
    const statuses = [{ ...STATUS, participants: [], pending }];
    return boardOf({ statuses, waits: [] }, TARGET).lines.slice(1);
  };
  expect(linesAfter(2)).toEqual(['0004_fill failed and will be retried: why']);
  expect(linesAfter(3)).toEqual([
    '0004_fill failed and will not be retried automatically: why',
    '  $ quorate migrate repair 0004_fill -s a:1,b:2 -d app',
  ]);
});

test('a wait counts as a failure if the migration or its dry run has failed', () => {
  const isFailure = (changes: Partial<NamespaceStatus['pending'][number]>): boolean | undefined => {
    const pending = [{ ...STATUS.pending[0], name: WAIT.migration, error: '', ...changes }];
    return problemsOf({ statuses: [{ ...STATUS, pending }], waits: [WAIT] }, TARGET)[0]?.isFailure;
  };
  const trial = { text: '', at: 1, ms: 1 };
  expect(isFailure({ trial: { ...trial, outcome: 'passed' } })).toBe(false);
  expect(isFailure({ trial: { ...trial, outcome: 'failed' } })).toBe(true);
  expect(isFailure({ attempts: 3, error: 'why' })).toBe(true);
});

test('the status has a line for each copy: its version, when it was last heard, and what it waits for', () => {
  const copies = [
    { ...OLD, id: '17023195175901694946', address: '127.0.0.1:9002', silentMs: 150_000 },
    { ...OLD, address: '127.0.0.1:9001', silentMs: 3_000, waitsFor: '0005_x' },
    { ...OLD, address: '127.0.0.1:9003', silentMs: 90_000_000, state: 'excluded' },
    { ...OLD, id: 'job', kind: 'client' },
  ];
  const text = statusText({ ...STATUS, participants: copies }, [], TARGET);
  const lines = text.split('\n').filter((line) => line.includes('1.0.0'));
  const cells = lines.map((line) => line.split('│').map((cell) => cell.trim()));
  expect(cells.map((row) => row.slice(1, 5).join(' | '))).toEqual([
    '127.0.0.1:9001 | 1.0.0 | now | waiting for 0005_x',
    '127.0.0.1:9002 | 1.0.0 | none for 2 min | not responding',
    '127.0.0.1:9003 | 1.0.0 | none for 25 hours | excluded',
    'client job | 1.0.0 | unknown | can serve',
  ]);
});

test('the status lists only the newest clients that are not responding, and counts the others', () => {
  const job = (sinceMs: number) => ({ ...OLD, id: `job${sinceMs}`, kind: 'client', sinceMs });
  const exited = Array.from({ length: 900 }, (_, i) => ({ ...job(i), silentMs: 20_000 }));
  const participants = [...exited, { ...OLD, silentMs: 20_000 }, job(-1)];
  const text = statusText({ ...STATUS, participants }, [], TARGET);
  expect(text.match(/job-?\d+/g)?.join(' ')).toBe('job-1 job895 job896 job897 job898 job899');
  expect(text.match(/│ not responding/g)).toHaveLength(6);
  expect(text).toContain('and 895 more that are not responding');
});

test('events as lines and as JSON', () => {
  const error = new QuorateError('MIGRATION_FAILED', 'no such table: b');
  const about = { namespace: 'app', name: '0002_x' };
  const failed: SchemaEvent = { kind: 'failed', ...about, error };
  expect(eventText(failed, TARGET)).toBe('0002_x failed: MIGRATION_FAILED: no such table: b');
  expect(JSON.parse(JSON.stringify(eventJson(failed)))).toEqual({
    event: 'failed',
    ...about,
    error: { code: 'MIGRATION_FAILED', message: 'no such table: b' },
  });
  const batch: SchemaEvent = { kind: 'batch', ...about, done: 7 };
  expect(eventText(batch, TARGET)).toBeUndefined();
  expect(eventJson(batch)).toEqual({ event: 'batch', ...about, done: 7 });
});

test('check: the worst namespace determines the exit code', () => {
  const fine: MigrationPlan = {
    namespace: 'app',
    verdict: 'fine',
    canServe: false,
    version: 4,
    code: '',
    reason: '',
    pending: [{ name: '0005_drop', kind: 'contract' }],
    waits: [WAIT],
    findings: [],
    checks: [],
    rehearsal: undefined,
    ok: true,
  };
  const waits: MigrationPlan = { ...fine, verdict: 'waits' };
  const refused: MigrationPlan = {
    ...fine,
    ok: false,
    verdict: 'refused',
    version: undefined,
    pending: [],
    waits: [],
    code: 'SCHEMA_TOO_NEW',
    reason: '0005_drop breaks this build',
  };
  expect(checkExit([])).toBe(0);
  expect(checkExit([fine])).toBe(0);
  expect(checkExit([fine, waits])).toBe(3);
  expect(checkExit([refused, waits])).toBe(4);
  expect(planLines(fine, TARGET).slice(0, 3)).toEqual([
    'namespace app: version 4, this build would be able to use the database',
    '  migrations to apply: 0005_drop (contract)',
    '  0005_drop is waiting: their code would break',
  ]);
  const about = { migration: '0005_drop', check: 'no rows', isNext: true, detail: '(1)' };
  const findings = [
    { code: 'D2', level: 'error', migration: '0005_drop', statement: 1, text: 'drops', fix: 'no' },
  ] as const;
  const checks = [
    { ...about, outcome: 'passed' },
    { ...about, outcome: 'failed' },
    { ...about, outcome: 'unknown' },
  ] as const;
  expect(planLines({ ...fine, waits: [], findings, checks }, TARGET).slice(2)).toEqual([
    '  0005_drop would FAIL its check: no rows: (1)',
    '  0005_drop: a check could not be run in advance: no rows: (1)',
    '  error D2 0005_drop, statement 1: drops',
    '    no',
  ]);
  expect(planLines(refused, TARGET)).toEqual([
    'namespace app: this build would be REFUSED',
    '  SCHEMA_TOO_NEW: 0005_drop breaks this build',
  ]);
});

test('verify shows the problems and how to solve them', () => {
  const text = verifyText(
    [
      { check: 'integrity', ok: true, subject: '', text: 'sound', commands: [] },
      { check: 'drift', ok: false, subject: '', text: 'changed', commands: [['accept-drift']] },
    ],
    TARGET,
  );
  expect(text).toMatch(/ok .* integrity .* sound/);
  expect(text).toMatch(/BAD .* drift .* changed/);
  expect(text.split('\n').at(-1)).toBe('$ quorate migrate accept-drift -s a:1,b:2 -d app');
});

test('a time has its zone and no space, so that it can be pasted after restore --at', () => {
  expect(timeText(Date.parse('2026-12-20T14:00:05.900Z'))).toBe('2026-12-20T14:00:05Z');
});

import { expect, test } from 'vitest';
import type { LintFinding, MigrationPlan } from '../../../migrations/index.ts';
import { dryRunLines, findingLines } from './plan-lines.ts';

type Tried = NonNullable<MigrationPlan['rehearsal']>['migrations'][number];

const FINDING: LintFinding = {
  code: 'D1',
  level: 'warn',
  migration: '0002_x',
  statement: 2,
  text: 'table t is dropped',
  fix: 'be sure',
};

const APPLIED: Tried = {
  name: '0002_x',
  kind: 'breaking',
  outcome: 'applied',
  code: '',
  message: '',
  ms: 1.2,
  statements: 1,
  pages: 0,
  entryPages: 3,
  entryBytes: 12_288,
  stallMs: 2,
  stallLimitMs: 10,
  rows: [{ table: 't', before: 2, after: null }],
  violationsBefore: 0,
  violationsAfter: 1,
  fingerprint: 'ab'.repeat(32),
  changes: ['table t dropped'],
  batches: 0,
  changedRows: 0,
  broken: [],
};

const REPORT = { index: 7, namespace: 'app', version: 1, late: undefined, bytesPerMs: 20_000 };

test('a dry run says what foreign keys have done', () => {
  const key = { table: 'person', columns: ['role'], parent: 'role', event: 'DELETE' } as const;
  const keyActions = [
    { ...key, action: 'SET NULL', rows: 2 },
    { ...key, action: 'CASCADE', rows: 1 },
  ] as const;
  const lines = dryRunLines({ ...REPORT, migrations: [{ ...APPLIED, keyActions }] });
  expect(lines).toContain('    person.role: 2 references cleared by ON DELETE SET NULL');
  expect(lines).toContain('    person.role: 1 row deleted by ON DELETE CASCADE');
});

test('findings name migration and statement', () => {
  expect(findingLines([FINDING, { ...FINDING, line: 7 }])).toEqual([
    'warn D1 0002_x, statement 2: table t is dropped',
    '  be sure',
    'warn D1 0002_x, line 7: table t is dropped',
    '  be sure',
  ]);
});

test('the report of a dry run is readable, and contains no control characters', () => {
  const failed: Tried = {
    ...APPLIED,
    name: '0003_y',
    outcome: 'failed',
    code: 'MIGRATION_FAILED',
    message: 'no \u001b[2J',
  };
  const skipped: Tried = { ...APPLIED, name: '0004_z', outcome: 'skipped', message: 'it is code' };
  const lines = dryRunLines({ ...REPORT, migrations: [APPLIED, failed, skipped] });
  expect(lines).toEqual([
    'dry run on a copy of the data at log index 7; the estimates of how long writers are blocked assume replication at 20 MB/s',
    '  0002_x (breaking): 3 pages, 12288 bytes, 2 ms, blocks writers for about 2 ms (stallMs is 10)',
    '    table t dropped',
    '    rows of t: 2 → dropped',
    '    rows that violate a foreign key: 0 → 1',
    '    schema fingerprint abababababababab',
    expect.stringMatching(/^ {2}0003_y \(breaking\): FAILS with MIGRATION_FAILED: no /),
    '  0004_z (breaking): skipped in the dry run: it is code',
  ]);
  expect(lines.join('')).not.toContain('\u001b');
  expect(dryRunLines({ ...REPORT, migrations: [] })).toEqual(['dry run: no migration is pending']);
});

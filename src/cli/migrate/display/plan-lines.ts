import { printable } from '../../../common/base/index.ts';
import { type LintFinding, type MigrationPlan, runsOnline } from '../../../migrations/index.ts';
import type { KeyAction } from '../../../migrations/public.ts';

type DryRun = NonNullable<MigrationPlan['rehearsal']>;
type Tried = DryRun['migrations'][number];

export function findingLines(findings: readonly LintFinding[]): readonly string[] {
  return findings.flatMap(({ code, level, migration, statement, line, text, fix }) => {
    const place = line === undefined ? `statement ${statement}` : `line ${line}`;
    const where = statement === undefined ? migration : `${migration}, ${place}`;
    return [printable(`${level} ${code} ${where}: ${text}`), printable(`  ${fix}`)];
  });
}

export function dryRunLines({ migrations, index, bytesPerMs }: DryRun): readonly string[] {
  if (migrations.length === 0) return ['dry run: no migration is pending'];
  return [
    `dry run on a copy of the data at log index ${index}; the estimates of how long writers are blocked assume replication at ${bytesPerMs / 1000} MB/s`,
    ...migrations.flatMap((each) => triedLines(each).map((line) => printable(`  ${line}`))),
  ];
}

function triedLines(tried: Tried): readonly string[] {
  const { name, kind, outcome, code, message } = tried;
  if (outcome === 'skipped') return [`${name} (${kind}): skipped in the dry run: ${message}`];
  if (outcome === 'failed') return [`${name} (${kind}): FAILS with ${code}: ${message}`];
  const { entryPages, entryBytes, ms, stallMs, stallLimitMs, batches, changedRows } = tried;
  const backfill = batches === 0 ? '' : `, ${changedRows} rows in ${batches} batches`;
  const { violationsBefore, violationsAfter, fingerprint } = tried;
  const violations =
    violationsBefore === violationsAfter
      ? []
      : [`  rows that violate a foreign key: ${violationsBefore} → ${violationsAfter}`];
  return [
    `${name} (${kind}): ${entryPages} pages, ${entryBytes} bytes, ${Math.ceil(ms)} ms, blocks writers for about ${stallMs} ms (stallMs is ${stallLimitMs})${backfill}`,
    ...(runsOnline(tried)
      ? ['  that is too much for one transaction, so it runs online, in batches']
      : []),
    ...tried.changes.map((line) => `  ${line}`),
    ...tried.rows.map(
      ({ table, before, after }) =>
        `  rows of ${table}: ${before ?? 'new table'} → ${after ?? 'dropped'}`,
    ),
    ...(tried.keyActions ?? []).map((each) => `  ${keyActionText(each)}`),
    ...violations,
    `  schema fingerprint ${fingerprint.slice(0, 16)}`,
  ];
}

function keyActionText({ table, columns, event, action, rows }: KeyAction): string {
  const [noun, verb] = {
    CASCADE: event === 'DELETE' ? ['row', 'deleted'] : ['reference', 'updated'],
    'SET NULL': ['reference', 'cleared'],
    'SET DEFAULT': ['reference', 'reset'],
  }[action];
  const key = columns.length === 1 ? columns[0] : `(${columns.join(', ')})`;
  return `${table}.${key}: ${rows} ${noun}${rows === 1 ? '' : 's'} ${verb} by ON ${event} ${action}`;
}

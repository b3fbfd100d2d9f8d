import { LIMITS, PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import {
  brokenText,
  type DryRunReport,
  type MigrationDryRun,
} from '../../common/migration-rules/index.ts';
import { finding, type LintCode, type LintFinding } from '../lint/finding.ts';

/** A migration that writes more than this many pages (16 MiB) in one transaction gets a warning. */
const LARGE_PAGES = 4096;
/** Warn if a migration writes over this share of `singleEntryBytes`, the transaction limit with older Quorate nodes. */
const ENTRY_PART = 0.25;

const FAILURES: Readonly<Record<string, keyof typeof FIXES>> = {
  DANGLING_OBJECT: 'V1',
  MIGRATION_TOO_LARGE: 'S4',
};
const FIXES = {
  V1: 'drop or update the broken view, trigger or foreign key in the same migration',
  S4: 'do the work in batches (batchMigration)',
  C3: 'fix the data in an earlier migration',
};

/**
 * Returns the results of a dry run as lint findings. A failure that has no lint code yields no finding, and appears
 * only in the report.
 */
export function dryRunFindings(report: DryRunReport): LintFinding[] {
  const findings = report.migrations.flatMap(findingsOf);
  if (report.late === undefined || report.late.length === 0) return findings;
  const contracts = report.migrations.filter(({ kind }) => kind === 'contract');
  const text = `the result depends on whether this contract migration runs before or after the later migrations: ${report.late.slice(0, 4).join('; ')}`;
  const fix = 'list the migrations that must run before this one in its option `after`';
  return [...findings, ...contracts.map(({ name }) => finding('O4', 'error', name, text, fix))];
}

function findingsOf(migration: MigrationDryRun): LintFinding[] {
  const { name, outcome, message, stallMs, stallLimitMs, entryPages, batches } = migration;
  const about = (code: LintCode, level: LintFinding['level'], text: string, fix: string) =>
    finding(code, level, name, text, fix);
  if (outcome === 'skipped') return [];
  if (outcome === 'failed') {
    const isOfData = /constraint failed/i.test(message) && 'C3';
    const code = FAILURES[migration.code] ?? isOfData;
    return code ? [about(code, 'error', message, FIXES[code])] : [];
  }
  const { broken = [] } = migration;
  const findings: LintFinding[] = [];
  if (broken.length > 0) {
    const text = `the migration will wait until the older instances have stopped: ${brokenText(name, broken)}`;
    const fix =
      'change these statements in an earlier release, so that the migration can be applied while that release is running';
    findings.push(about('O6', 'warn', text, fix));
  }
  // An applied migration has a message if it does not let older code keep the names of a rename.
  if (message !== '') {
    const fix =
      'no action is needed if you accept downtime between the releases, or if the older instances have already stopped';
    findings.push(
      about(
        'O6',
        'warn',
        `the migration will wait until the older instances have stopped: ${message}`,
        fix,
      ),
    );
  }
  const largest = Math.ceil(entryPages / Math.max(1, batches));
  if (stallMs > stallLimitMs) {
    const text = `the migration would block writers for ${stallMs} ms, but the limit is ${stallLimitMs} ms`;
    findings.push(
      about('S3', 'error', text, "do the work in batches, or raise the migration's stallMs"),
    );
  }
  if (largest * PAGE_SIZE_BYTES > LIMITS.singleEntryBytes * ENTRY_PART) {
    const text =
      `the migration changes ${largest * PAGE_SIZE_BYTES} bytes in one transaction; ` +
      `the limit is ${LIMITS.singleEntryBytes} bytes while a member runs C dqlite or an older version of Quorate`;
    findings.push(
      about(
        'S4',
        'warn',
        text,
        'do the work in batches, because the data may grow beyond the limit',
      ),
    );
  }
  if (batches === 0 && entryPages > LARGE_PAGES) {
    const index = migration.changes.some((line) => /^index .* added$/.test(line));
    const text = `the migration writes ${entryPages} pages in one transaction`;
    const fix =
      'apply the migration when write traffic is low; if it changes rows, do that in batches';
    findings.push(about(index ? 'S2' : 'S1', 'warn', text, fix));
  }
  return findings;
}

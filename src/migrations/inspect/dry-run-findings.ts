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
  V1: 'drop or change it in the same migration',
  S4: 'do it in batches (batchMigration)',
  C3: 'correct the data in a migration before',
};

/**
 * Returns the results of a dry run as lint findings. A failure that has no lint code yields no finding, and appears
 * only in the report.
 */
export function dryRunFindings(report: DryRunReport): LintFinding[] {
  const findings = report.migrations.flatMap(findingsOf);
  if (report.late === undefined || report.late.length === 0) return findings;
  const contracts = report.migrations.filter(({ kind }) => kind === 'contract');
  const text = `it makes a difference whether it comes before or after later migrations: ${report.late.slice(0, 4).join('; ')}`;
  const fix = 'name in `after` the migrations that must come before it';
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
    const text = `it waits until older code is gone: ${brokenText(name, broken)}`;
    const fix = 'change these statements one release before, and it runs beside that release';
    findings.push(about('O6', 'warn', text, fix));
  }
  // An applied migration has a message if it does not let older code keep the names of a rename.
  if (message !== '') {
    const fix = 'nothing, if a pause between the releases is acceptable, or that code is gone';
    findings.push(about('O6', 'warn', `it waits until older code is gone: ${message}`, fix));
  }
  const largest = Math.ceil(entryPages / Math.max(1, batches));
  if (stallMs > stallLimitMs) {
    const text = `writers would wait ${stallMs} ms, and at most ${stallLimitMs} ms are allowed`;
    findings.push(about('S3', 'error', text, 'do it in batches, or allow more (stallMs)'));
  }
  if (largest * PAGE_SIZE_BYTES > LIMITS.singleEntryBytes * ENTRY_PART) {
    const text = `it changes ${largest * PAGE_SIZE_BYTES} bytes, of at most ${LIMITS.singleEntryBytes} while a member runs an older version or C dqlite`;
    findings.push(about('S4', 'warn', text, 'do it in batches: the data may grow'));
  }
  if (batches === 0 && entryPages > LARGE_PAGES) {
    const index = migration.changes.some((line) => /^index .* added$/.test(line));
    const text = `it writes ${entryPages} pages`;
    const fix = 'run it when few write; where it changes rows, do that in batches';
    findings.push(about(index ? 'S2' : 'S1', 'warn', text, fix));
  }
  return findings;
}

import { LIMITS, limitNamed, PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import {
  brokenText,
  type DryRunReport,
  IN_BATCHES,
  isTooSlow,
  type MigrationDryRun,
  notOnlineText,
  runsOnline,
} from '../../common/migration-rules/index.ts';
import { bareText, changeOf, splitStatements, wordsOf } from '../../common/sql/index.ts';
import type { Migrations } from '../define.ts';
import { finding, type LintCode, type LintFinding } from '../lint/finding.ts';
import { countsAsBreaking, lintTried } from '../lint/lint.ts';
import { overtakenContracts } from '../lint/overtaken-contracts.ts';
import { placedStatements } from '../lint/statement-lines.ts';

/** A migration that writes more than this many pages (16 MiB) in one transaction gets a warning. */
const LARGE_PAGES = 4096;
/** Warn if a migration writes over this share of `singleEntryBytes`, the transaction limit with older Quorate nodes. */
const ENTRY_PART = 0.25;

export const TOO_LARGE = `changes more than one transaction may (${limitNamed('transactionBytes')})`;

const FAILURES: Readonly<Record<string, keyof typeof FIXES>> = {
  DANGLING_OBJECT: 'V1',
  MIGRATION_TOO_LARGE: 'S4',
};
const FIXES = {
  V1: 'drop or update the broken view, trigger or foreign key in the same migration',
  S4: IN_BATCHES,
  C3: 'fix the data in an earlier migration',
};

/**
 * Returns the results of a dry run as lint findings. A failure that has no lint code yields no finding, and appears
 * only in the report.
 */
export function dryRunFindings(migrations: Migrations, report: DryRunReport): LintFinding[] {
  return [...report.migrations.flatMap(findingsOf), ...orderFindings(migrations, report)];
}

/** Reports the contracts that later migrations may overtake, if that gives another result. */
function orderFindings(list: Migrations, { migrations, late = [] }: DryRunReport): LintFinding[] {
  if (late.length === 0) return [];
  const text = `the result depends on whether this contract migration runs before or after the later migrations: ${late.slice(0, 4).join('; ')}`;
  // The last step of a column change is a contract too, but it has no SQL to write again, and others must wait for it.
  const isWritten = ({ name, kind }: MigrationDryRun): boolean =>
    kind === 'contract' && !list.step(name)?.origin?.isMade;
  const laterThan = (contract: MigrationDryRun): string =>
    migrations
      .slice(migrations.indexOf(contract) + 1)
      .flatMap((each) => (isWritten(each) ? [] : each.name))
      .join(', ');
  const overtaken = migrations.filter((each) => each.kind === 'contract' && laterThan(each) !== '');
  const written = overtaken.filter(isWritten);
  return (written.length > 0 ? written : overtaken).map((contract) => {
    const fix = isWritten(contract)
      ? `write it for the schema that the later migrations leave, because a rebuild drops the columns and indexes that it does not know, and then list ${laterThan(contract)} in its option \`after\``
      : `release ${laterThan(contract)} only once this step has been applied`;
    return finding('O4', 'error', contract.name, text, fix);
  });
}

const ACCEPT =
  'no action is needed if you accept downtime between the releases, or if the older instances have already stopped';

/** Reports what a migration that was tried does to the schema and to older instances. Unless it `isNew`, it may be long applied. */
export function verdictFindings(
  migrations: Migrations,
  tried: MigrationDryRun,
  isNew = true,
): LintFinding[] {
  const { name, omittedRules = [], unreadable = [], follows = [] } = tried;
  const omitted = omittedRules.map((rule) => {
    const text = `the column change drops "${rule}", which a new column does not inherit`;
    return finding(
      'D4',
      'warn',
      name,
      text,
      `if you still need it, add "${rule}" to the new column's definition`,
    );
  });
  const broken = unreadable.map((table) => {
    const text = `the virtual table ${table} can no longer be read, because a table or column that it uses is renamed or dropped`;
    const fix = `in this or a later migration, drop ${table}, create it again with the new names, and fill it; a full-text index has the command 'rebuild' for that`;
    // A search that selects only rowids still works, so an application may have lived with this.
    return finding('V1', isNew ? 'error' : 'warn', name, text, fix);
  });
  const waits = follows.map(({ why }) => {
    const text = `the migration will wait until the older instances have stopped: ${why}`;
    return finding('O6', 'warn', name, text, ACCEPT);
  });
  return [...compatibilityFindings(migrations, tried), ...waits, ...omitted, ...broken];
}

/** Says why a migration would wait for older instances, or how it affects them although it does not. */
function compatibilityFindings(migrations: Migrations, tried: MigrationDryRun): LintFinding[] {
  const { name, kind, outcome, message, fix = ACCEPT, cautions = [] } = tried;
  if (outcome !== 'applied') return [];
  const advice =
    'make sure that the older release can handle that, or add -- quorate: kind=breaking';
  const findings = cautions.map((text) => finding('C1', 'warn', name, text, advice));
  if (message === '') return findings;
  if (kind === 'breaking' && migrations.program.entry(name)?.auto !== undefined) {
    return [
      finding('O3', 'warn', name, `${countsAsBreaking()}. It is breaking because ${message}`, fix),
    ];
  }
  const text = `the migration will wait until the older instances have stopped: ${message}`;
  return [...findings, finding('O6', 'warn', name, text, ACCEPT)];
}

/**
 * Returns lint's findings and those of a dry run from scratch, that is, on an empty database. `only` are the
 * migrations to report; undefined = all. A failure is always reported, because nothing after it could be checked.
 */
export function findingsFromScratch(
  migrations: Migrations,
  tried: readonly MigrationDryRun[],
  only: ReadonlySet<string> | undefined,
): LintFinding[] {
  const linted = lintTried(migrations, tried, only);
  const names = migrations.program.manifest.entries.map(({ name }) => name);
  const isExplained = (name: string): boolean =>
    linted.some(({ migration, level }) => migration === name && level === 'error');
  const found = tried.flatMap((each) => {
    const isWanted = only?.has(each.name) !== false || !names.includes(each.name);
    if (each.outcome !== 'failed')
      return isWanted ? verdictFindings(migrations, each, only !== undefined) : [];
    return isExplained(each.name)
      ? []
      : failureFinding(migrations, each, isWanted ? 'error' : 'warn');
  });
  const overtaken = overtakenContracts(migrations, tried).filter(
    ({ migration }) => only?.has(migration) !== false,
  );
  const position = new Map(names.map((name, i) => [name, i]));
  const at = ({ migration }: LintFinding): number => position.get(migration) ?? names.length;
  return [...linted, ...found, ...overtaken, ...notTried(migrations, tried)].sort(
    (a, b) => at(a) - at(b),
  );
}

/** Returns only lint's findings, including those for which it needs a dry run to know the schema (D4, D5, V1). */
export function lintFromScratch(
  migrations: Migrations,
  tried: readonly MigrationDryRun[],
  only: ReadonlySet<string> | undefined,
): LintFinding[] {
  // A missing table may come from a function or another namespace, unless the migration itself drops one.
  const dangling = tried
    .filter(({ name, code }) => code === 'DANGLING_OBJECT' && only?.has(name) !== false)
    .filter(({ name }) => dropsTable(migrations, name))
    .map((each) => failureFinding(migrations, each, 'error'));
  return [...lintTried(migrations, tried, only), ...dangling];
}

function dropsTable(migrations: Migrations, name: string): boolean {
  const step = migrations.step(name);
  const statements = step?.step === 'sql' ? splitStatements(step.sql) : [];
  return statements.some((each) => changeOf(wordsOf(each)).kind === 'drop-table');
}

export function failureFinding(
  migrations: Migrations,
  { name, code, message, statement }: MigrationDryRun,
  level: LintFinding['level'],
): LintFinding {
  const step = migrations.step(name);
  const placed = step?.step === 'sql' ? placedStatements(step.sql, step.origin?.text) : [];
  const index =
    statement === undefined
      ? -1
      : placed.findIndex(({ sql }) => bareText(sql) === bareText(statement));
  const text = withoutName(name, message);
  const fix = message.includes('no such table')
    ? 'correct the SQL; if the table is created outside of these migrations, check against a database, with --servers and --dry-run'
    : 'correct the SQL; later migrations are checked once this one succeeds';
  const found =
    code === 'DANGLING_OBJECT'
      ? finding('V1', level, name, text, FIXES.V1)
      : finding('T3', level, name, text, fix);
  return index < 0 ? found : { ...found, statement: index + 1, line: placed[index].line };
}

/** A finding is printed after its migration's name, with which the leader's messages begin too. */
function withoutName(name: string, message: string): string {
  return message.startsWith(`${name}: `) ? message.slice(name.length + 2) : message;
}

/** Says from where on a dry run has checked nothing, unless a failure is the reason. */
function notTried({ program }: Migrations, tried: readonly MigrationDryRun[]): LintFinding[] {
  const fix = 'to run their SQL, check against a database, with --servers and --dry-run';
  const [first] = program.line;
  if (program.base > 0 && program.snapshot === undefined && first !== undefined) {
    const text =
      'the SQL of this and later migrations was not run, because the squashed ones have no snapshot';
    return [finding('T4', 'info', first.name, text, fix)];
  }
  const unfinished = tried.filter(
    ({ outcome, kind }) => outcome !== 'applied' && kind !== 'contract',
  );
  if (unfinished.length < 2 || unfinished[0].outcome === 'failed') return [];
  const text = 'the SQL of later migrations was not run, because this one is a function';
  return [finding('T4', 'info', unfinished[0].name, text, 'test them on a restored backup')];
}

function findingsOf(migration: MigrationDryRun): LintFinding[] {
  const { name, outcome, message, stallMs, stallLimitMs, entryPages, batches } = migration;
  const about = (code: LintCode, level: LintFinding['level'], text: string, fix: string) =>
    finding(code, level, name, text, fix);
  if (outcome === 'skipped') return [];
  if (outcome === 'failed') {
    const isOfData = /constraint failed/i.test(message) && 'C3';
    const code = FAILURES[migration.code] ?? isOfData;
    return code ? [about(code, 'error', withoutName(name, message), FIXES[code])] : [];
  }
  const { broken } = migration;
  const findings: LintFinding[] = [];
  if (broken.length > 0) {
    const text = `the migration will wait until the older instances have stopped: ${brokenText(name, broken)}`;
    const fix =
      'change these statements in an earlier release, so that the migration can be applied while that release is running';
    findings.push(about('O6', 'warn', text, fix));
  }
  // Its batches stay within all limits.
  if (runsOnline(migration)) return findings;
  const largest = Math.ceil(entryPages / Math.max(1, batches));
  if (isTooSlow(migration)) {
    const text = `the migration would block writers for ${stallMs} ms, but the limit is ${stallLimitMs} ms${notOnlineText(migration)}`;
    findings.push(about('S3', 'error', text, `${IN_BATCHES}, or raise the migration's stallMs`));
  }
  if (migration.exceeds === 'transactionBytes') {
    findings.push(
      about('S4', 'error', `the migration ${TOO_LARGE}${notOnlineText(migration)}`, FIXES.S4),
    );
  } else if (largest * PAGE_SIZE_BYTES > LIMITS.singleEntryBytes * ENTRY_PART) {
    const text =
      `the migration changes ${largest * PAGE_SIZE_BYTES} bytes in one transaction; ` +
      `the limit is ${LIMITS.singleEntryBytes} bytes while a member runs C dqlite`;
    findings.push(about('S4', 'warn', text, `the data may grow beyond that, so ${IN_BATCHES}`));
  }
  if (batches === 0 && entryPages > LARGE_PAGES) {
    const index = migration.changes.some((line) => /^index .* added$/.test(line));
    const text = `the migration writes ${entryPages} pages in one transaction`;
    const fix = `apply the migration when write traffic is low; if it changes rows, ${IN_BATCHES}`;
    findings.push(about(index ? 'S2' : 'S1', 'warn', text, fix));
  }
  return findings;
}

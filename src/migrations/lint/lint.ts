import type { MigrationDryRun } from '../../common/migration-rules/public.ts';
import { classify, splitStatements, textKeyFunction } from '../../common/sql/index.ts';
import type { Migrations } from '../define.ts';
import { compareNumbers, numberOf } from '../numbers.ts';
import type { Step } from '../steps.ts';
import { definitionFindings } from './definitions.ts';
import { finding, type LintFinding } from './finding.ts';
import { Review } from './review.ts';

/**
 * Searches the text of migrations for statements that destroy data, break older code or cannot run. It knows
 * the tables only of the migrations that were `tried`. `only` restricts the findings to these migrations.
 */
export function lintTried(
  migrations: Migrations,
  tried: readonly MigrationDryRun[] = [],
  only?: ReadonlySet<string>,
): LintFinding[] {
  const results = new Map(tried.map((each) => [each.name, each]));
  const findings: LintFinding[] = [];
  const withoutStatedKind: Step[] = [];
  let highest: { readonly name: string; readonly number: readonly bigint[] } | undefined;
  const { entries } = migrations.program.manifest;
  const steps = entries.map(({ name }) => migrations.step(name));
  for (const [at, { name }] of entries.entries()) {
    const step = steps[at];
    const told = only?.has(name) !== false;
    const number = isOrdered(step) ? undefined : numberOf(name);
    if (number !== undefined) {
      const late = highest !== undefined && compareNumbers(number, highest.number) <= 0;
      if (late && told) findings.push(outOfOrder(name, highest?.name ?? ''));
      if (!late) highest = { name, number };
    }
    if (step === undefined || !told) continue;
    for (const { code, text, fix } of step.origin?.notices ?? [])
      findings.push(finding(code, code === 'O7' ? 'warn' : 'error', name, text, fix));
    // Users can edit neither generated SQL nor the applied files that `lenientUntil` covers.
    if (step.origin?.isMade || step.origin?.isLenient) continue;
    if (step.kind === undefined) withoutStatedKind.push(step);
    if (step.step === 'sql' && isBlankText(step.sql)) findings.push(empty(name));
    const later = steps.slice(at + 1).filter((each) => each !== undefined);
    const result = results.get(name);
    findings.push(...new Review(step, result?.tables, later).findings());
    if (result !== undefined) findings.push(...definitionFindings(result));
  }
  return [...findings, ...withoutKind(withoutStatedKind), ...firstTextKey(migrations, only)];
}

/** Tells of the tools that lack the text keys, once: at the first migration that stores a call of one in the schema. */
function firstTextKey(
  migrations: Migrations,
  only: ReadonlySet<string> | undefined,
): LintFinding[] {
  for (const { name } of migrations.program.manifest.entries) {
    const step = migrations.step(name);
    const key = step?.step === 'sql' ? storedTextKey(step.sql) : undefined;
    if (key === undefined) continue;
    if (only?.has(name) === false) return [];
    const text = `only Quorate has ${key}(), so plain sqlite3 cannot write to a table that uses it, and tools that replay migrations in their own SQLite, as Prisma does in its shadow database, may fail on this one`;
    const fix =
      'nothing, unless you need such a tool. Then store the key in an ordinary column, and fill it with casefold(), searchKey() or searchWords() from the package';
    return [finding('V4', 'info', name, text, fix)];
  }
  return [];
}

function storedTextKey(script: string): string | undefined {
  if (textKeyFunction(script) === undefined) return undefined;
  const definitions = splitStatements(script).filter((sql) =>
    ['create', 'alter'].includes(classify(sql).kind),
  );
  return textKeyFunction(definitions.join('\n'));
}

/** Whether a migration was loaded from a directory. Loading sorts them, so lint need not check their numbering. */
function isOrdered(step: Step | undefined): boolean {
  return step?.origin !== undefined || (step?.step === 'code' && step.source !== undefined);
}

function outOfOrder(migration: string, before: string): LintFinding {
  const text = `the migration is listed after ${before}, but does not have a higher number`;
  const fix =
    'give the migration the next free number, and keep new migrations at the end of the list';
  return finding('O1', 'error', migration, text, fix);
}

/** Whether the SQL is empty apart from `-- quorate:` options. Any other comment marks it as empty on purpose. */
function isBlankText(sql: string): boolean {
  return sql.replaceAll(/^--[ \t]*quorate:.*$/gim, '').trim() === '';
}

function empty(migration: string): LintFinding {
  const fix =
    'write the statements before the migration is applied, because it cannot be edited afterwards';
  return finding('O5', 'warn', migration, 'the migration has no statements', fix);
}

/**
 * Returns one warning for all migrations that declare no `kind`, and so are assumed to break older code. It gives
 * details only for the newest, since the others are probably applied, and their kind then no longer matters.
 */
function withoutKind(steps: readonly Step[]): LintFinding[] {
  const last = steps.at(-1);
  if (last === undefined) return [];
  const before = steps.length === 1 ? '' : ` (and so do ${steps.length - 1} earlier ones)`;
  const fix =
    last.step === 'sql'
      ? "set kind: 'auto', so that Quorate judges whether older code keeps working"
      : "Quorate cannot judge a function: if older code keeps working after it, set kind: 'expand'";
  return [finding('O3', 'warn', last.name, countsAsBreaking(before), fix)];
}

/** `others` names further migrations to which the same applies. */
export function countsAsBreaking(others = ''): string {
  return `the migration counts as breaking${others}: all older instances must stop before it is applied, which causes downtime`;
}

import {
  type ContractWork,
  type DryRunReport,
  inLine,
  isInconclusive,
  type MigrationClaim,
  type MigrationDryRun,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { dryRunRequest, type PendingList } from '../inspect/dry-run-request.ts';
import { knownEntries } from '../inspect/goal.ts';
import { changeLineOf } from '../schema-client.ts';
import type { Step } from '../steps.ts';
import { DECIDING } from './dry-run-outcome.ts';

/** A migration that is due in a database with the schema `version`. */
export interface DueMigration {
  readonly migrations: Migrations;
  readonly step: Step;
  readonly version: number;
  readonly claim: MigrationClaim;
  readonly others: readonly PendingList[];
  /** The contracts that are not applied yet. */
  readonly contracts: readonly ContractWork[];
  /** Whether the instance runs repeatable SQL that needs no other namespace. */
  readonly repeats: boolean;
  /**
   * True if requests may already be waiting for the migration that lets this code serve. The repeatable SQL then runs
   * in the same transaction, so that none of them finds the new tables without their triggers and views.
   */
  readonly repeatsAtOnce?: boolean | undefined;
  /** Whether the database follows a template, which has applied the migration first. */
  readonly isTenant?: boolean | undefined;
  /** See `replayDigest`; undefined unless the database is a tenant. */
  readonly replay?: string | undefined;
}

/** The migrations that must pass a dry run together with one that is due. */
export interface Release {
  readonly names: readonly string[];
  /** Whether anything that the instance needs can still fail after the one that is due. */
  readonly goesOn: boolean;
  /** Returns the request for their dry run. */
  request(): string;
}

/** Returns the pending migrations that the instance needs, or all once it can serve, as far as they can be tried. */
export function releaseOf(due: DueMigration): Release {
  const { migrations, step, version, others, repeatsAtOnce } = due;
  const { program } = migrations;
  const needed = version < program.min ? program.min : program.max;
  const end = Math.max(needed, ...stepsOfChange(step).map((name) => program.ordinal(name) ?? 0));
  const line = provableSteps(migrations, version, step.name).filter(
    ({ name }) => (program.ordinal(name) ?? 0) <= end,
  );
  const last = line.at(-1);
  const isWhole = last && last.step !== 'code' && program.ordinal(last.name) === program.max;
  const repeats = due.repeats && migrations.repeatable !== '' && isWhole === true;
  const names = [...new Set([step, ...line].map(({ name }) => name))];
  const request = (): string => {
    const contracts = program.manifest.entries.filter((each) => !inLine(each));
    const only = new Set([...names, ...contracts.map(({ name }) => name)]);
    return dryRunRequest(migrations, 'with rows', {
      ...DECIDING,
      guardsDefaults: !due.isTenant,
      only,
      others,
      repeats,
      repeatsAtOnce,
    });
  };
  return { names, goesOn: names.length > 1 || repeats, request };
}

/**
 * Returns the migrations after the schema `version`, without contracts, as far as a dry run can prove anything. It cannot
 * know what a function, a hook or a task does, so the list ends at the first of these. The hook and the tasks before
 * the migration `due` have already run.
 */
export function provableSteps(migrations: Migrations, version: number, due?: string): Step[] {
  const steps: Step[] = [];
  for (const { name, tasks } of knownEntries(migrations).filter(inLine)) {
    if ((migrations.program.ordinal(name) ?? 0) <= version) continue;
    const step = migrations.step(name);
    if (step === undefined) break;
    if (name !== due && (step.hooks?.before ?? tasks) !== undefined) break;
    steps.push(step);
    if (step.step === 'code' || step.hooks?.after !== undefined) break;
  }
  return steps;
}

/** Returns what the instance's other namespaces have yet to apply, given the schema version of each. */
export function pendingElsewhere(
  lists: readonly Migrations[],
  namespace: string,
  versionOf: (namespace: string) => number,
): PendingList[] {
  return lists.flatMap((migrations) => {
    const version = versionOf(migrations.namespace);
    if (migrations.namespace === namespace || version >= migrations.program.max) return [];
    const names = provableSteps(migrations, version).map(({ name }) => name);
    return { migrations, only: new Set(names) };
  });
}

/** Returns the names of a column change's three steps; none for another migration. */
export function stepsOfChange(step: Step): string[] {
  const { name } = step;
  return changeLineOf(step) === undefined ? [] : [name, `${name}.fill`, `${name}.drop`];
}

/** The release ends before a later migration whose failure `isInconclusive`. That one gets its own dry run when it is due. */
export function provenNames(
  { migrations }: DryRunReport,
  { names }: Release,
  step: Step,
): readonly string[] {
  const end = names.indexOf(migrations.find(isInconclusive)?.name ?? step.name);
  return end > 0 ? names.slice(0, end) : names;
}

/** Returns the results that count. */
export function judged(report: DryRunReport, release: Release, step: Step): MigrationDryRun[] {
  const { migrations } = report;
  const names = provenNames(report, release, step);
  // The last step of a column change cannot be judged without a contract that is a function.
  const lacksContract = migrations.some(
    ({ kind, outcome }) => kind === 'contract' && outcome === 'skipped',
  );
  const last = lacksContract ? undefined : stepsOfChange(step).at(-1);
  const wanted = new Set([...names, 'repeatable']);
  return migrations.filter(
    ({ name, outcome }) => wanted.has(name) || (name === last && outcome === 'failed'),
  );
}

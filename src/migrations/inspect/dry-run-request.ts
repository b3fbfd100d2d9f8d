import { type SchemaAccess, schemaAccess } from '../../client/index.ts';
import type { AnyDatabase, CallOptions } from '../../client/public.ts';
import { QuorateError } from '../../common/base/index.ts';
import { canonicalText } from '../../common/migration-rules/index.ts';
import type { DryRunReport, SentStatement } from '../../common/migration-rules/public.ts';
import type { Migrations } from '../define.ts';
import { contractWorkOf, optionsOf, workOf } from '../schema-client.ts';
import { knownEntries } from './goal.ts';

/** A namespace that has pending migrations, with those of them that a dry run can try. */
export interface PendingList {
  readonly migrations: Migrations;
  readonly only: ReadonlySet<string>;
}

interface DryRunOptions {
  /** The statements that running instances send. */
  readonly statements?: readonly SentStatement[];
  /** Runs a function's `checks.before`, and goes on as if the function had changed nothing. */
  readonly passesFunctions?: boolean;
  /** Also runs the repeatable SQL, which is reported like a migration if it fails. */
  readonly repeats?: boolean;
  /** Runs that SQL when a tenant would: right after the last migration that the release needs. */
  readonly repeatsAtOnce?: boolean | undefined;
  /** Counts no rows, tries no other order, and stops at `stallMs`. */
  readonly withoutCounts?: boolean;
  /** Refuses a migration that gives existing rows a wrong JSON default. */
  readonly guardsDefaults?: boolean;
  /** Begins with an empty database, and reports what each migration touches. */
  readonly fromScratch?: boolean;
  /** The migrations to try; default: all. */
  readonly only?: ReadonlySet<string>;
  /** Finds out whether a migration that fails needs one of these namespaces to go first. */
  readonly others?: readonly PendingList[];
}

/** Returns the report of a node that applies these migrations to a copy of its data. Throws QuorateError. */
export function dryRunOf(
  database: AnyDatabase,
  migrations: Migrations,
  call: CallOptions,
  options: DryRunOptions,
): Promise<DryRunReport> {
  const request = dryRunRequest(migrations, 'with rows', options);
  return requestDryRun(schemaAccess(database), request, call);
}

/** Returns the JSON that asks for a dry run. Check queries are about the real rows, so without these they are left out. */
export function dryRunRequest(
  migrations: Migrations,
  data: 'with rows' | 'without rows',
  options: DryRunOptions = {},
): string {
  const { statements = [], repeats, repeatsAtOnce, withoutCounts, fromScratch, others } = options;
  const withoutRows = data === 'without rows';
  return JSON.stringify({
    ...listOf(migrations, withoutRows, options),
    others: others?.map((other) => listOf(other.migrations, withoutRows, other)),
    contracts: migrations.contracts.map(contractWorkOf),
    contractsWithCode: contractsWithCode(migrations),
    statements,
    withoutRows,
    withoutCounts,
    guardsDefaults: options.guardsDefaults,
    fromScratch,
    repeatable: migrations.repeatable || undefined,
    repeats,
    repeatsAtOnce,
  });
}

function contractsWithCode(migrations: Migrations): string[] {
  return knownEntries(migrations).flatMap(({ name, kind, tasks }) => {
    const step = migrations.step(name);
    const hasCode = step?.step === 'code' || (step?.hooks ?? tasks) !== undefined;
    return kind === 'contract' && hasCode ? name : [];
  });
}

function listOf(
  migrations: Migrations,
  withoutRows: boolean,
  { only, passesFunctions }: DryRunOptions,
): { readonly manifest: unknown; readonly steps: readonly object[] } {
  const steps = knownEntries(migrations).flatMap<object>(({ name, renames, auto }) => {
    const step = migrations.step(name);
    if (step === undefined || only?.has(name) === false) return [];
    const options = optionsOf(migrations, withoutRows ? { ...step, checks: undefined } : step);
    if (step.step !== 'code') return { name, ...options, ...workOf(step), renames, auto };
    // A dry run always goes on after a contract.
    if (!passesFunctions || step.kind === 'contract') return [];
    return { name, ...options, sql: 'select 1', after: [] };
  });
  return { manifest: JSON.parse(canonicalText(migrations.program.manifest)), steps };
}

/** Sends what `dryRunRequest` has returned to a node. Throws QuorateError. */
export async function requestDryRun(
  access: SchemaAccess,
  request: string,
  call: CallOptions,
): Promise<DryRunReport> {
  const answer = await access.dryRun(request, { readFrom: 'any', ...call });
  // The report's fields are not validated, because newer Quorate releases only add fields to it.
  const report: DryRunReport | null = JSON.parse(answer);
  if (Array.isArray(report?.migrations)) return report;
  throw new QuorateError('PROTOCOL', "the node's response to a dry run has an unexpected format");
}

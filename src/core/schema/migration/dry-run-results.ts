import { PAGE_SIZE_BYTES } from '../../../common/base/index.ts';
import type {
  ManifestEntry,
  MigrationDryRun,
  Program,
  SchemaState,
} from '../../../common/migration-rules/index.ts';
import type { Catalog } from './catalog.ts';
import { meaningOf } from './schema-difference.ts';

/** Assumed replication speed in bytes per millisecond (20 MB/s). The report states this assumption. */
export const BYTES_PER_MS = 20_000;

export function skipped({ name, kind }: ManifestEntry, message: string): MigrationDryRun {
  const noWork = { ms: 0, statements: 0, pages: 0, entryPages: 0, batches: 0, changedRows: 0 };
  const noDelay = { entryBytes: 0, stallMs: 0, stallLimitMs: 0 };
  const sameRows = { rows: [], violationsBefore: 0, violationsAfter: 0 };
  const nothing = { ...noWork, ...noDelay, ...sameRows, fingerprint: '', changes: [], broken: [] };
  return { name, kind, outcome: 'skipped', code: '', message, ...nothing };
}

/** Returns reports for the migrations that were skipped because an earlier one did not complete. */
export function notReached(
  program: Program,
  { contracts, version }: SchemaState,
  tried: ReadonlyMap<string, MigrationDryRun>,
): MigrationDryRun[] {
  const last = [...tried.values()].findLast(({ outcome }) => outcome !== 'applied');
  if (last === undefined) return [];
  return program.manifest.entries
    .filter(({ name }) => !tried.has(name) && !Object.hasOwn(contracts, name))
    .filter(({ name }) => (program.ordinal(name) ?? Number.POSITIVE_INFINITY) > version)
    .map((entry) => skipped(entry, `the earlier migration ${last.name} failed or was skipped`));
}

/** Whether the order of migrations can vary: a `contract` migration is followed by one of another kind. */
export function canReorder(tried: readonly MigrationDryRun[]): boolean {
  const run = tried.filter(({ outcome }) => outcome !== 'skipped');
  const first = run.findIndex(({ kind }) => kind === 'contract');
  return first >= 0 && run.slice(first).some(({ kind }) => kind !== 'contract');
}

/** Estimates how long a migration's `longest` transaction blocks writers, and says which limit it exceeds. */
export function stallOf(
  longest: { readonly ms: number; readonly pages: number },
  limitMs: number,
  transactionBytes: number,
): Pick<MigrationDryRun, 'stallMs' | 'exceeds'> {
  const bytes = longest.pages * PAGE_SIZE_BYTES;
  const stallMs = Math.ceil(longest.ms + bytes / BYTES_PER_MS);
  if (bytes > transactionBytes) return { stallMs, exceeds: 'transactionBytes' };
  return longest.ms > limitMs ? { stallMs, exceeds: 'stallMs' } : { stallMs };
}

/** Returns the final schema, the row counts and the failures of a dry run, as lines for `differences`. */
export function summaryOf(
  end: { readonly catalog: Catalog; readonly rows: ReadonlyMap<string, number> } | undefined,
  migrations: readonly MigrationDryRun[],
): string[] {
  const sum = end?.catalog.objects.map(meaningOf) ?? [];
  for (const [table, count] of end?.rows ?? []) sum.push(`${table}: ${count} rows`);
  for (const { name, outcome, code } of migrations) {
    if (outcome === 'failed') sum.push(`${name} fails with ${code}`);
  }
  return sum;
}

export function differences(early: readonly string[], late: readonly string[]): string[] {
  const [first, second] = [new Set(early), new Set(late)];
  return [
    ...early
      .filter((line) => !second.has(line))
      .map((line) => `only if the contract migration runs first: ${line}`),
    ...late
      .filter((line) => !first.has(line))
      .map((line) => `only if the contract migration runs last: ${line}`),
  ];
}

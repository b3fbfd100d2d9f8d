import type {
  ManifestEntry,
  MigrationDryRun,
  Program,
  SchemaState,
} from '../../../common/migration-rules/index.ts';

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

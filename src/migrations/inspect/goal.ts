import type { NamespaceReport } from '../../client/index.ts';
import { inLine, type ManifestEntry } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';

export interface Goal {
  /** Name of the last migration to apply. Default: all migrations. */
  readonly to?: string | undefined;
  /** 'expand' applies only backward-compatible migrations, so older code keeps working. 'all' applies every kind. */
  readonly phase: 'expand' | 'all';
  /** For the phase 'expand': the migrations without a stated kind that are known to break older code. */
  readonly breaking?: ReadonlySet<string> | undefined;
}

/** Returns the names of the migrations up to `to` that `phase` permits: all, or only backward-compatible ones. */
export function allowedNames(
  { program }: Migrations,
  { to, phase, breaking }: Goal,
): ReadonlySet<string> {
  const { entries } = program.manifest;
  // Always allow the snapshot (the squashed old migrations): it runs only on an empty database, so it breaks no code.
  const first = program.snapshot === undefined ? [] : [program.snapshot.name];
  const last = to === undefined ? entries.length : entries.findIndex(({ name }) => name === to) + 1;
  const wanted = entries.slice(0, last).filter(({ name, kind, auto }) => {
    if (phase === 'all') return true;
    return auto === undefined ? kind === 'expand' || kind === 'data' : breaking?.has(name) !== true;
  });
  return new Set([...first, ...wanted.map(({ name }) => name)]);
}

/**
 * Returns whether the database, as `report` describes it, has applied the migrations that `goal` asks for. If `goal.to`
 * is unreachable, `barred` names the earlier migration that `goal.phase` forbids applying.
 */
export function goalState(
  migrations: Migrations,
  goal: Goal,
  report: NamespaceReport,
): { readonly reached: boolean; readonly barred?: string | undefined } {
  const allowed = allowedNames(migrations, goal);
  const missing = missingEntries(migrations, report);
  const barred = missing.find((entry) => inLine(entry) && !allowed.has(entry.name))?.name;
  const names = migrations.program.manifest.entries.map(({ name }) => name);
  const isBarred = (name: string): boolean =>
    barred !== undefined && names.indexOf(barred) < names.indexOf(name);
  if (goal.to === undefined) {
    return { reached: missing.every(({ name }) => !allowed.has(name) || isBarred(name)) };
  }
  if (missing.every(({ name }) => name !== goal.to)) return { reached: true };
  return { reached: false, barred: isBarred(goal.to) ? barred : undefined };
}

/** Returns the declared migrations, preceded by the snapshot (the squashed old migrations) if there is one. */
export function knownEntries({ program }: Migrations): readonly ManifestEntry[] {
  const { snapshot, manifest } = program;
  return snapshot === undefined ? manifest.entries : [snapshot, ...manifest.entries];
}

/** Returns the instance's migrations that the database has not applied yet, according to the leader's `report`. */
export function missingEntries(
  migrations: Migrations,
  report: NamespaceReport,
): readonly ManifestEntry[] {
  return knownEntries(migrations).filter(({ name }) => !hasApplied(migrations, report, name));
}

/** Whether a migration of the list is applied, according to the database. */
export function hasApplied(migrations: Migrations, report: NamespaceReport, name: string): boolean {
  const { program } = migrations;
  const ordinal = program.ordinal(name);
  if (ordinal !== undefined) return ordinal <= report.version;
  const entry = program.entry(name);
  // A `contract` (clean-up) migration has no number. It is applied if it is not pending and its prerequisites are
  // applied.
  return (
    entry !== undefined &&
    // The pending list is meaningless (empty) if the database predates the oldest migration that the instance has.
    report.version >= program.base &&
    !report.pending.includes(name) &&
    program.needed(entry).every((needed) => hasApplied(migrations, report, needed))
  );
}

/** Whether the application needs this migration to be applied before it can use the database. */
export function isNeeded({ program }: Migrations, name: string): boolean {
  return (program.ordinal(name) ?? Number.POSITIVE_INFINITY) <= program.min;
}

import { shellCommand } from '../base/index.ts';
import { inLine, type ManifestEntry, type Program } from './manifest.ts';
import type { AppliedMigration, SchemaState } from './schema-state.ts';

const UNDO_ADVICE =
  'On a single development node, as after switching branches, quorate migrate undo reverts the newest applied migration (docs/migrations/development.md)';

/** Why an instance may not use a database, or not yet. */
export interface Incompatibility {
  readonly code:
    | 'SCHEMA_TOO_NEW'
    | 'SCHEMA_TOO_OLD'
    | 'SCHEMA_DIVERGED'
    | 'SCHEMA_EPOCH_GAP'
    | 'MIGRATION_OUT_OF_ORDER';
  readonly message: string;
}

/** The lookups in the history of applied migrations that these rules need. */
export interface History {
  /** Returns the applied migration that led to this schema version, unless it was undone. */
  at(version: number): AppliedMigration | undefined;
  /** Returns the applied clean-up migration (kind `contract`) that has this name, unless it was undone. */
  contract(name: string): AppliedMigration | undefined;
  named(name: string): AppliedMigration | undefined;
}

/**
 * Returns why an instance may not use the database; undefined = it may (docs/reference/migration-rules.md). Three conditions
 * must hold: the instance's list of migrations matches the applied ones, the instance knows every applied migration
 * that breaks older code, and all migrations that the instance needs are applied (MI1).
 */
export function whyIncompatible(
  program: Program,
  state: SchemaState,
  history: History,
): Incompatibility | undefined {
  return whyCannotRegister(program, state, history) ?? tooOld(program, state);
}

/**
 * Returns why an instance may not register with the database; undefined = it may. Unlike `whyIncompatible`, this
 * accepts a database that lacks migrations which the instance needs, because it will then apply them or wait for them.
 * `members` has the addresses of the cluster's members by id.
 */
export function whyCannotRegister(
  program: Program,
  state: SchemaState,
  recorded: History,
  members: ReadonlyMap<string, string> = new Map(),
): Incompatibility | undefined {
  const history = withAddresses(recorded, members);
  const found =
    epochGap(program, state, history) ??
    diverged(program, state, history) ??
    tooNew(program, state, history) ??
    relabelled(program, state, history);
  if (found?.code !== 'SCHEMA_DIVERGED' || members.size !== 1) return found;
  return { code: found.code, message: `${found.message}. ${UNDO_ADVICE}` };
}

/** Returns a history that names the member which has applied a migration by its address, instead of its id. */
function withAddresses(history: History, members: ReadonlyMap<string, string>): History {
  const shown = (applied: AppliedMigration | undefined): AppliedMigration | undefined =>
    applied && { ...applied, by: members.get(applied.by) ?? applied.by };
  return {
    at: (version) => shown(history.at(version)),
    contract: (name) => shown(history.contract(name)),
    named: (name) => shown(history.named(name)),
  };
}

/** Returns an error if the database lacks a migration that was squashed, so that the instance cannot apply it. */
function epochGap(
  program: Program,
  state: SchemaState,
  history: History,
): Incompatibility | undefined {
  if (state.version === 0 || program.base === 0) return undefined;
  const code = 'SCHEMA_EPOCH_GAP';
  if (state.version < program.base) {
    const last = history.at(state.version);
    const message =
      'the database is at schema version ' +
      `${state.version}${last === undefined ? '' : ` (${last.name}, applied ${origin(last)})`}, ` +
      `but this build no longer contains the migrations up to version ${program.base}: deploy ${intermediateRelease(program)} first`;
    return { code, message };
  }
  const { contracts = {} } = program.manifest.base ?? {};
  const open = Object.keys(contracts).find((name) => !Object.hasOwn(state.contracts, name));
  if (open === undefined) return undefined;
  const message =
    `${open} is not applied yet, and this build no longer contains it. Deploy ${intermediateRelease(program)} first, ` +
    'and wait until that release has applied the migration (quorate migrate status)';
  return { code, message };
}

/** Names the release that must be deployed first, because it still contains the squashed migrations. */
function intermediateRelease({ manifest: { base } }: Program): string {
  return base?.release === undefined ? 'an intermediate release' : `release ${base.release}`;
}

function diverged(
  program: Program,
  state: SchemaState,
  history: History,
): Incompatibility | undefined {
  const common = Math.min(state.version, program.max);
  if (common < program.base) return undefined;
  const chain = common === state.version ? state.chain : history.at(common)?.chain;
  // The hash `chain` is undefined if the database skipped this version by starting from a snapshot (squashed
  // migrations). A snapshot counts as a breaking migration, so `tooNew` refuses the instance in that case.
  if (common > 0 && chain !== undefined && program.chain(common) !== chain)
    return firstDifference(program, common, history);
  for (const [name, checksum] of Object.entries(state.contracts)) {
    const own = program.contract(name);
    if (own !== undefined && own !== checksum) return edited(name, history.contract(name));
  }
  return undefined;
}

function firstDifference(program: Program, common: number, history: History): Incompatibility {
  for (let version = program.base + 1; version <= common; version++) {
    const own = program.at(version);
    const applied = history.at(version);
    if (own === undefined || applied === undefined) continue;
    if (own.name === applied.name) {
      if (own.checksum === applied.checksum) continue;
      return edited(own.name, applied);
    }
    const isNew = history.named(own.name) === undefined;
    if (isNew && (program.ordinal(applied.name) ?? 0) > version)
      return insertedBefore(own, applied);
    const message = `migration ${version} is ${own.name} in this build, but ${applied.name} was applied as number ${version} ${origin(applied)}: ${historyRemedy(program, own, applied)}`;
    return { code: 'SCHEMA_DIVERGED', message };
  }
  const message =
    `the database and this build have different migration histories up to version ${program.base}. ` +
    `The checksum of the database's migrations up to that version is ${history.at(program.base)?.chain ?? 'not known'}. ` +
    'If only comments or whitespace were changed before the migrations were squashed, set base.chain in defineMigrations() to this checksum. ' +
    'If this database has applied them in another order, add { version, chain, contracts } with this checksum to base.formerly';
  return { code: 'SCHEMA_DIVERGED', message };
}

/** Returns advice on how to fix the instance's list of migrations so that it matches the history again. */
function historyRemedy(program: Program, own: ManifestEntry, applied: AppliedMigration): string {
  if (own.checksum === applied.checksum)
    return `the migration was renamed, so rename it back to ${applied.name}`;
  return program.entry(applied.name) === undefined
    ? `restore ${applied.name} before ${own.name}, unchanged. After a rollback too, an applied migration stays in the list. ` +
        `If the code of this build cannot work with it, leave ${own.name} out as well, and apply that with quorate migrate up, from a list that has both`
    : `move ${applied.name} back to its original position before ${own.name}`;
}

function edited(name: string, applied: AppliedMigration | undefined): Incompatibility {
  const message =
    `${name} was changed after it was applied${applied === undefined ? '' : ` ${origin(applied)}`}. ` +
    'Restore the original migration, and put the change into a new one. ' +
    'In development, you can instead apply it again (quorate migrate redo). ' +
    `If the edited migration has the same effect and all builds contain it, accept it with ${shellCommand`quorate migrate rerecord ${name} -m PATH`}`;
  return { code: 'SCHEMA_DIVERGED', message };
}

/** Returns the error for a migration inserted before applied ones, as by a late merge. It would never be applied. */
function insertedBefore(own: ManifestEntry, applied: AppliedMigration): Incompatibility {
  const message =
    `${own.name} is not applied, but is listed before ${applied.name}, which was applied ${origin(applied)}: ` +
    'make sure that it undoes nothing of the applied migrations, as a table rebuild can, and move it to the end of the list';
  return { code: 'MIGRATION_OUT_OF_ORDER', message };
}

/**
 * Returns an error if the instance's next migration was already applied with the kind `contract`, but has another kind
 * in this instance, which must not rerun or wait for it. Quorate's client avoids this with `Migrations.asRecorded`.
 */
function relabelled(
  program: Program,
  state: SchemaState,
  history: History,
): Incompatibility | undefined {
  const next = nextInLine(program, state);
  const applied = next === undefined ? undefined : history.named(next.name);
  if (next === undefined || applied === undefined || applied.version > 0) return undefined;
  const message =
    `${next.name} was applied as a contract migration ${origin(applied)}, ` +
    `but its kind is ${next.kind} in this build: change its kind back to contract`;
  return { code: 'SCHEMA_DIVERGED', message };
}

export const TO_UNDO_RELEASE =
  'To return to this build instead, follow docs/migrations/undo-a-release.md';

function tooNew(
  program: Program,
  state: SchemaState,
  history: History,
): Incompatibility | undefined {
  const because = (what: string, applied: AppliedMigration | undefined): Incompatibility => {
    const release = applied?.release ? `release ${applied.release}` : 'the release that applied it';
    const fact = applied ? `${applied.name} was applied ${origin(applied)}` : `${what} was applied`;
    const message = `${fact} and is incompatible with this build, which knows migrations only up to version ${program.max}: deploy ${release} or a newer one. ${TO_UNDO_RELEASE}`;
    return { code: 'SCHEMA_TOO_NEW', message };
  };
  if (state.floor > program.max)
    return because(`migration ${state.floor}`, history.at(state.floor));
  const name = Object.keys(state.contracts).find((each) => program.contract(each) === undefined);
  return name === undefined
    ? undefined
    : because(`contract migration ${name}`, history.contract(name));
}

function tooOld(program: Program, state: SchemaState): Incompatibility | undefined {
  if (state.version >= program.min) return undefined;
  const missing = neededNext(program, state);
  const advice = missing
    ? `apply ${missing} next`
    : `this build no longer contains the migrations up to version ${program.base}, so deploy an intermediate release first`;
  const message = `the database is at schema version ${state.version}, but this build needs version ${program.min}: ${advice}`;
  return { code: 'SCHEMA_TOO_OLD', message };
}

/** Returns the name of the first migration that must still be applied before the instance can serve. */
export function neededNext(program: Program, { version }: SchemaState): string | undefined {
  if (version >= program.min) return undefined;
  return (version < program.base ? program.snapshot : program.at(version + 1))?.name;
}

/** Says who applied a migration, when, and with which release. */
function origin({ by, release, finishedMs }: AppliedMigration): string {
  const time = finishedMs > 0 ? `at ${new Date(finishedMs).toISOString()} ` : '';
  return `${time}by ${by || 'an unknown instance'}${release === '' ? '' : ` of release ${release}`}`;
}

/**
 * Returns the migrations that are due next, in order, even if something blocks them. The list may contain a migration
 * of the kind `contract` that was already applied under another kind. Callers detect that with `History.named`.
 */
export function pending(program: Program, state: SchemaState): readonly ManifestEntry[] {
  const next = nextInLine(program, state);
  const floating = program.manifest.entries.filter(
    (entry) =>
      !inLine(entry) && !Object.hasOwn(state.contracts, entry.name) && isDue(program, state, entry),
  );
  return next === undefined ? floating : [...floating, next];
}

/** Whether all prerequisites of a `contract` migration (one that removes what only older code needs) are applied. */
export function isDue(program: Program, state: SchemaState, contract: ManifestEntry): boolean {
  const { after } = contract;
  // If the oldest migrations were squashed into one, no `contract` migration is due until that one is applied.
  if (state.version < program.base) return false;
  if (after === undefined) return program.lineBefore(contract) <= state.version;
  return after.every((name) => isApplied(program, state, name));
}

/**
 * Returns the migration that leads to the next schema version. In an empty database that may be the snapshot, a single
 * migration that replaces the oldest, squashed ones.
 */
export function nextInLine(program: Program, state: SchemaState): ManifestEntry | undefined {
  return state.version === 0 && program.base > 0 ? program.snapshot : program.at(state.version + 1);
}

/** Whether a migration of the instance is applied. Assumes that the instance's list matches the applied migrations. */
export function isApplied(program: Program, state: SchemaState, name: string): boolean {
  const ordinal = program.ordinal(name);
  return ordinal === undefined ? Object.hasOwn(state.contracts, name) : ordinal <= state.version;
}

/** Whether all older code must have stopped before this migration can run. */
export function breaksOlderCode(entry: ManifestEntry): boolean {
  return entry.kind === 'contract' || entry.kind === 'breaking';
}

/** Whether an instance has this migration with the same checksum, and so keeps working after it is applied. */
export function knowsMigration(program: Program, entry: ManifestEntry): boolean {
  return program.entry(entry.name)?.checksum === entry.checksum;
}

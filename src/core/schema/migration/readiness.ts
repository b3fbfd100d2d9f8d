import { QuorateError } from '../../../common/base/index.ts';
import {
  DRIFT_EVIDENCE,
  driftText,
  isApplied,
  isDue,
  type ManifestEntry,
  nextInLine,
  type Presence,
  type Program,
  pending,
  type SchemaState,
  type Situation,
  type Wait,
  waitsOf,
  waitText,
} from '../../../common/migration-rules/index.ts';
import { changeOfStep } from './column-change/steps.ts';
import type { SchemaStore } from './store.ts';

/** The error code for each reason why a migration may have to wait. */
const CODES: Readonly<Record<Wait['obstacle'], string>> = {
  hold: 'MIGRATION_HELD',
  finalize: 'MIGRATION_HELD',
  pause: 'MIGRATION_HELD',
  repair: 'MIGRATION_STUCK',
  member: 'MIGRATION_BLOCKED',
  fence: 'UNSAFE_MIGRATION',
  'older-code': 'MIGRATION_BLOCKED',
  contract: 'MIGRATION_BLOCKED',
  task: 'MIGRATION_BLOCKED',
  drift: 'DRIFT_DETECTED',
};

/**
 * Checks whether a migration may run now, allowing at most `attemptsMax` attempts; 'applied' = it has already run.
 * Throws if the migration must wait, or if the instance's migrations do not match those already applied (MI12).
 */
export function readiness(
  store: SchemaStore,
  situation: Situation,
  program: Program,
  entry: ManifestEntry,
  presence: Presence,
  attemptsMax: number,
  ignored: readonly Wait['obstacle'][] = [],
): 'applied' | 'ready' {
  const state = store.stateFor(program, presence);
  // The migration may have been applied under a different name.
  if (isApplied(program, state, entry.name) || store.named(entry.name) !== undefined) {
    return 'applied';
  }
  store.checkFormat();
  checkOrder(program, state, entry);
  // An earlier contract may drop an index or a view of the old columns, so a column change ends only after those.
  const [first = entry] = changeOfStep({ store, entry }, 'drop') ? pending(program, state) : [];
  if (first.name !== entry.name) throw outOfOrder(entry, `${first.name} must be applied first`);
  const waits = waitsOf(situation, entry, presence, attemptsMax);
  const wait = waits.find(({ obstacle }) => !ignored.includes(obstacle));
  if (wait === undefined) return 'ready';
  throw wait.obstacle === 'drift' ? driftError(store, waitText(wait)) : waitError(wait);
}

/** Returns DRIFT_DETECTED, with the objects that differ. */
export function driftError({ sql }: SchemaStore, why: string): QuorateError {
  const [[evidence]] = sql.texts(DRIFT_EVIDENCE);
  return new QuorateError('DRIFT_DETECTED', `${why}. ${driftText(evidence)}`);
}

export function waitError(wait: Wait): QuorateError {
  return new QuorateError(CODES[wait.obstacle], waitText(wait));
}

/** Throws MIGRATION_OUT_OF_ORDER if a migration that must run before this one has not been applied yet (MI2). */
function checkOrder(program: Program, state: SchemaState, entry: ManifestEntry): void {
  const ordinal = program.ordinal(entry.name);
  if (ordinal !== undefined && nextInLine(program, state)?.name !== entry.name) {
    const why = `it is migration number ${ordinal}, but the database is at schema version ${state.version}`;
    throw outOfOrder(entry, why);
  }
  if (ordinal !== undefined || isDue(program, state, entry)) return;
  const missing = program.needed(entry).find((name) => !isApplied(program, state, name));
  throw outOfOrder(
    entry,
    `${missing ?? 'the snapshot of the squashed migrations'} must be applied first`,
  );
}

function outOfOrder(entry: ManifestEntry, why: string): QuorateError {
  return new QuorateError('MIGRATION_OUT_OF_ORDER', `${entry.name} cannot be applied now: ${why}`);
}

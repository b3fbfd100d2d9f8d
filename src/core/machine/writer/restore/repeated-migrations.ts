import { QuorateError } from '../../../../common/base/index.ts';
import {
  breaksOlderCode,
  emptyState,
  graceLeftMs,
  isApplied,
  knowsMigration,
  type Participant,
  type Program,
  SILENT_MS,
  waitsOf,
  whyCannotRegister,
} from '../../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { SchemaStore } from '../../../schema/index.ts';
import { forEachTemplate, who } from '../migrations/migration-attempts.ts';
import type { SchemaWork } from '../migrations/schema-work.ts';
import { readLive } from './live-state.ts';

/*
 * A restore takes the history of migrations back too, so a running instance applies again what the source lacks. If that
 * is a breaking migration or a contract, it destroys within seconds what the restore was meant to bring back.
 */

type Work = Omit<SchemaWork, 'connection'>;

const NAMESPACES = 'select ns from __quorate_schema_state';

/** An instance that has a migration which the restore would undo. */
interface Repetition {
  readonly instance: Participant;
  readonly migration: string;
}

/**
 * Throws MIGRATION_WOULD_REPEAT if a running instance would apply such a migration again. One that has lost its
 * connection may have ended, or be about to come back. With `mayWait`, returns after how many ms that is known; 0 = now.
 */
export function refuseRepetition(work: Work, source: InternalSql, mayWait: boolean): number {
  const found = readLive(
    () => work.database.openPrivate(),
    (live) => repetitions({ ...work, connection: live.connection }, live, source),
  );
  let waitMs = 0;
  for (const repetition of found ?? []) {
    const doubtMs = inDoubtForMs(work, repetition.instance);
    if (doubtMs === undefined || (doubtMs > 0 && !mayWait)) throw refusal(work, repetition);
    waitMs = Math.max(waitMs, Math.ceil(doubtMs));
  }
  return waitMs;
}

/** Returns the time that an instance has left to show that it runs; undefined = it has. */
function inDoubtForMs({ participants }: Work, instance: Participant): number | undefined {
  const { id, kind, heartbeats } = instance;
  const presence = participants.presence();
  if (heartbeats) return graceLeftMs(instance, presence);
  // Such a client only waits for a migration, and applies none.
  if (kind === 'client') return 0;
  if (participants.hadRecentContact(id)) return undefined;
  return SILENT_MS - (presence.silentMs(id) ?? 0);
}

function repetitions(work: SchemaWork, live: InternalSql, source: InternalSql): Repetition[] {
  if (!SchemaStore.exist(live)) return [];
  const found: Repetition[] = [];
  const lookAt = (registry: InternalSql): void => {
    for (const [namespace] of live.texts(NAMESPACES)) {
      const { participants, programs } = new SchemaStore(registry, namespace).situation();
      for (const [digest, program] of programs) {
        const instances = participants.filter(({ manifest }) => manifest === digest);
        const migration = instances.length > 0 && firstRepeated(work, program, live, source);
        if (migration) found.push(...instances.map((instance) => ({ instance, migration })));
      }
    }
  };
  lookAt(live);
  forEachTemplate(work, lookAt);
  return found;
}

/** Returns the first breaking migration or contract that is applied now, and that `program` would apply to the source. */
function firstRepeated(
  { participants }: Work,
  program: Program,
  live: InternalSql,
  source: InternalSql,
): string | undefined {
  const { namespace, entries } = program.manifest;
  const history = new SchemaStore(live, namespace);
  const restored = SchemaStore.exist(source) ? new SchemaStore(source, namespace) : undefined;
  const situation = restored?.situation();
  const state = situation?.state ?? emptyState(namespace);
  // An instance that the source locks out applies nothing.
  if (restored && whyCannotRegister(program, state, restored)) return undefined;
  return entries.find(({ name }) => {
    // The history has the kind that the leader has found, if none was stated.
    const applied = isApplied(program, state, name) ? undefined : history.named(name);
    if (!applied || !breaksOlderCode(applied) || !knowsMigration(program, applied)) return false;
    const waits = situation ? waitsOf(situation, applied, participants.presence()) : [];
    return !waits.some(({ obstacle }) => obstacle === 'hold' || obstacle === 'finalize');
  })?.name;
}

function refusal(work: Work, { instance, migration }: Repetition): QuorateError {
  return new QuorateError(
    'MIGRATION_WOULD_REPEAT',
    `the instance ${who(work, instance.id, instance.release)} is running, and would apply the migration ${migration} again right after the database ${work.database.name} is restored. ` +
      'To undo that migration, first stop all instances that have it (docs/migrations/undo-a-release.md). ' +
      'To let it run again, pass repeatMigrations (--repeat-migrations)',
  );
}

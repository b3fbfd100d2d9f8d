import { control, SchemaStore } from '../../../schema/index.ts';
import { note } from './migration-failures.ts';
import { type SchemaWork, write } from './schema-work.ts';

/** Puts migrations on hold if an operator has cancelled one. Any instance would otherwise start it again at once. */
export function holdIfCancelled(work: SchemaWork): void {
  const { state, database, participants } = work;
  if (database.cancelledMigration === undefined) return;
  const { namespace, manifest, name } = database.cancelledMigration;
  write(work, (sql) => {
    if (!SchemaStore.exist(sql)) return;
    const store = new SchemaStore(sql, namespace);
    const entry = SchemaStore.program(sql, manifest)?.entry(name);
    // The cancellation may have come too late.
    if (entry === undefined || store.named(name) !== undefined) return;
    store.job(entry).cancelled();
    const decision = { by: 'quorate cancel', reason: `${name} was cancelled` };
    const hold = { op: 'control', action: 'hold', value: '', namespace, ...decision } as const;
    control(store, hold, participants.presence(), state.clock.wallMs());
  });
  state.sealer.sealAll();
  database.cancelledMigration = undefined;
}

/** Takes back the attempt of a migration that was rolled back through no fault of its own. */
export function excuseIfDisplaced(work: SchemaWork): void {
  const claim = work.database.displacedMigration;
  if (claim === undefined) return;
  work.database.displacedMigration = undefined;
  note(work, claim, (store, entry) => {
    if (store.named(entry.name) === undefined) store.job(entry).cancelled();
  });
}

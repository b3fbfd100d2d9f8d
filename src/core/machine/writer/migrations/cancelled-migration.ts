/*
 * A migration can be interrupted through no fault of its own. Its transaction is then rolled back, so it cannot record
 * what has happened. The database remembers that in memory, and the next schema request records it with these functions.
 * In both cases the attempt does not count towards the number after which a migration is given up.
 */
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
    if (entry === undefined || isApplied(store, name)) return;
    store.job(entry).discountAttempt();
    const decision = { by: 'quorate cancel', reason: `${name} was cancelled` };
    const hold = { op: 'control', action: 'hold', value: '', namespace, ...decision } as const;
    control(store, hold, participants.presence(), state.clock.wallMs());
  });
  state.sealer.sealAll();
  database.cancelledMigration = undefined;
}

/** Discounts the attempt of a migration that was rolled back because another statement crashed SQLite (M40). */
export function excuseIfDisplaced(work: SchemaWork): void {
  const claim = work.database.displacedMigration;
  if (claim === undefined) return;
  work.database.displacedMigration = undefined;
  note(work, claim, (store, entry) => {
    if (!isApplied(store, entry.name)) store.job(entry).discountAttempt();
  });
}

/** An interruption may come too late, when the migration has already committed. */
function isApplied(store: SchemaStore, name: string): boolean {
  return store.named(name) !== undefined;
}

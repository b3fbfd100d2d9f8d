import { ignoreFailure, type Timer } from '../../../../common/base/index.ts';
import { ABANDONED_MS } from '../../../../common/migration-rules/index.ts';
import { InternalSql } from '../../../engine/index.ts';
import { onlineTables } from '../../../schema/index.ts';
import type { MachineDatabase } from '../machine-database.ts';
import type { MachineParts } from '../parts.ts';
import { onlineOf } from './online-attempts.ts';
import { type SchemaWork, write } from './schema-work.ts';

/** Requests from this id on are the leader's own, and get no answer. */
export const FIRST_OWN_REQUEST = 2 ** 52;

/**
 * Removes what online migrations leave: old rows after the switch, and copies that nobody goes on with. The leader does
 * this by itself, since the instance may be gone. Its requests wait for the write lock like any other.
 */
export class Sweeper {
  readonly #state: MachineParts;
  readonly #timers = new WeakMap<MachineDatabase, Timer>();
  /** The epoch and schema cookie at which each database was last looked at. */
  readonly #seen = new WeakMap<MachineDatabase, string>();
  #request = FIRST_OWN_REQUEST;

  constructor(state: MachineParts) {
    this.#state = state;
  }

  /** Call this after each request about the schema. It starts sweeping if the database has such tables. */
  look({ database, connection }: SchemaWork): void {
    const version = `${this.#state.epoch} ${database.store.head.schema}`;
    if (this.#seen.get(database) === version) return;
    this.#seen.set(database, version);
    try {
      if (onlineTables(new InternalSql(connection)).length > 0) this.#schedule(database, 0);
    } catch (error) {
      // The request has met the same error, and reports it.
      ignoreFailure(error);
    }
  }

  /** Does one batch, and then pauses for as long as that took. */
  sweep(work: SchemaWork): object {
    const { clock } = this.#state;
    const startedAt = clock.now();
    const inMs = write(work, (sql) => onlineOf(work).sweep(sql));
    if (inMs === undefined) this.#timers.get(work.database)?.cancel();
    else this.#schedule(work.database, Math.max(1, inMs, clock.now() - startedAt));
    return {};
  }

  #schedule(database: MachineDatabase, inMs: number): void {
    const state = this.#state;
    const { epoch } = state;
    const submit = (): void => {
      if (state.epoch !== epoch || state.databases.get(database.name) !== database) return;
      // The request may fail, as it does if it waits too long.
      this.#schedule(database, ABANDONED_MS);
      state.messages.push({
        kind: 'submit',
        token: '',
        session: 0,
        request: this.#request++,
        database: database.name,
        work: { action: 'schema', json: '{"op":"sweep"}' },
        format: 'extension',
        declaration: '',
        timeoutMs: 0,
        transactionIdleMs: 0,
        transactionTotalMs: 0,
      });
    };
    this.#timers.get(database)?.cancel();
    this.#timers.set(database, state.after(inMs, submit));
  }
}

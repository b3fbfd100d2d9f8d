import {
  type Clock,
  QuorateError,
  type TextKeyTable,
  type Timer,
} from '../../../../common/base/index.ts';
import { callsSearchWords, textKeyFunction } from '../../../../common/sql/index.ts';
import { InternalSql } from '../../../engine/index.ts';
import type { PageStore } from '../../../pages/index.ts';
import type { MachineState } from '../../writer/machine-state.ts';

/*
 * Serves C dqlite: its nodes lack the text keys, and may join after a schema has begun to use them.
 * Such a node cannot tell that itself, so the other members look for such tables and report them.
 */

/** The search starts this long after a change, so that a stream of writes does not cause one each. */
const DELAY_MS = 100;
/** With many databases, the search runs and pauses for this long in turn. */
const SLICE_MS = 5;
const REPORTED_MAX = 10;
const CANDIDATES =
  "select tbl_name, sql from sqlite_schema where sql like '%quorate!_%' escape '!'";

interface SearchedMachine extends Pick<MachineState, 'engine' | 'port' | 'after'> {
  readonly clock: Pick<Clock, 'now'>;
  readonly members: Pick<MachineState['members'], 'lackTextKeys'>;
  readonly databases: ReadonlyMap<string, { readonly store: PageStore }>;
}

interface Finding {
  /** The schema cookie of the version that was searched. */
  readonly schema: number;
  readonly tables: readonly Omit<TextKeyTable, 'database'>[];
}

/** Finds the tables and views that use text keys. It works only while a member lacks them, and reads each schema once. */
export class TextKeySearch {
  readonly #state: SearchedMachine;
  readonly #findings = new WeakMap<PageStore, Finding>();
  #timer: Timer | undefined;
  #reported = '[]';

  constructor(state: SearchedMachine) {
    this.#state = state;
  }

  /** Call this when the members or any database have changed. */
  schedule(delayMs = DELAY_MS): void {
    if (!this.#state.members.lackTextKeys) this.#report([]);
    else this.#timer ??= this.#state.after(delayMs, () => this.#search());
  }

  #search(): void {
    const { databases, clock, members } = this.#state;
    this.#timer = undefined;
    if (!members.lackTextKeys) return;
    const pauseAt = clock.now() + SLICE_MS;
    const found: TextKeyTable[] = [];
    for (const [database, { store }] of databases) {
      const known = this.#findings.get(store);
      const isCurrent = known?.schema === store.published.schema;
      const { tables } = isCurrent ? known : this.#read(store);
      for (const each of tables) found.push({ database, ...each });
      if (found.length >= REPORTED_MAX) break;
      if (isCurrent || clock.now() < pauseAt) continue;
      this.schedule(SLICE_MS);
      // A table that was reported before may still lie ahead.
      if (found.length === 0) return;
      break;
    }
    this.#report(found.slice(0, REPORTED_MAX));
  }

  #read(store: PageStore): Finding {
    const uses = this.#candidates(store).filter(([, sql]) => textKeyFunction(sql) !== undefined);
    const tables = [...new Set(uses.map(([table]) => table))].map((table) => ({
      table,
      usesSearchWords: uses.some(([each, sql]) => each === table && callsSearchWords(sql)),
    }));
    const finding = { schema: store.published.schema, tables };
    this.#findings.set(store, finding);
    return finding;
  }

  /** Returns nothing for a database that SQLite cannot read, which is a fault that its own users are told of. */
  #candidates(store: PageStore): string[][] {
    let database: InternalSql | undefined;
    try {
      database = new InternalSql(this.#state.engine.open(store, { readOnly: true }));
      return database.texts(CANDIDATES);
    } catch (error) {
      if (error instanceof QuorateError) return [];
      throw error;
    } finally {
      database?.connection.close();
    }
  }

  #report(tables: readonly TextKeyTable[]): void {
    const text = tables.length === 0 ? '[]' : JSON.stringify(tables);
    if (text === this.#reported) return;
    this.#reported = text;
    this.#state.port.post({ kind: 'text-keys', tables });
  }
}

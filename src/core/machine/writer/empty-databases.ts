import type { MachineDatabase } from './machine-database.ts';
import type { MachineParts } from './parts.ts';

/** Time between two searches. A new database usually gets its first page much sooner. */
const SEARCH_MS = 10_000;

/**
 * A leader runs a request for a database that does not exist on an empty one, as after a deletion or with a mistyped
 * name. This class removes the empty databases that nobody uses any more, so that they do not pile up.
 */
export class EmptyDatabases {
  readonly #state: MachineParts;
  readonly #onRemoved: (name: string) => void;
  #searchAt: number | undefined;

  constructor(state: MachineParts, onRemoved: (name: string) => void) {
    this.#state = state;
    this.#onRemoved = onRemoved;
  }

  /** Call this whenever the thread has run out of work. */
  removeUnused(): void {
    const { createdEmpty, clock, guard } = this.#state;
    if (createdEmpty.size === 0 || guard.running !== undefined) return;
    const now = clock.now();
    this.#searchAt ??= now + SEARCH_MS;
    if (now < this.#searchAt) return;
    this.#searchAt = undefined;
    const used = this.#namesInUse();
    for (const database of createdEmpty) {
      const { published, closed } = database.store;
      // A snapshot or a restore may have replaced it.
      if (published.pages > 0 || closed) createdEmpty.delete(database);
      else if (!used.has(database.name) && this.#isIdle(database)) this.#remove(database);
    }
  }

  #namesInUse(): Set<string> {
    const names = new Set<string>();
    for (const { submit } of this.#state.jobs.values()) names.add(submit.database);
    for (const { database } of this.#state.allSessions()) if (database) names.add(database.name);
    return names;
  }

  #isIdle(database: MachineDatabase): boolean {
    const { store, owner, inFlight, queuedSeals, deleting } = database;
    const hasChanges = store.speculative || inFlight.length > 0 || queuedSeals > 0 || deleting;
    const isArriving = this.#state.unfinished === database;
    return owner === undefined && !hasChanges && !isArriving && !store.isPinned;
  }

  #remove(database: MachineDatabase): void {
    const { name } = database;
    this.#state.remove(database);
    this.#onRemoved(name);
    this.#state.port.post({ kind: 'forgotten', database: name });
  }
}

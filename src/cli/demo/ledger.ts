import { addToCount, type Outcome, QuorateError } from '../../common/base/index.ts';

/** Records the outcome reported to the clients for each row that they tried to write. Each row is tried once. */
export class Ledger {
  readonly #outcomes = new Map<number, Outcome>();
  readonly errors = new Map<string, number>();
  /** Time at which a write was last acknowledged to a client, in ms of performance.now(). */
  lastAcknowledgedAt = 0;
  longestGapMs = 0;

  async write(ids: readonly number[], run: () => Promise<unknown>): Promise<void> {
    let outcome: Outcome = 'committed';
    try {
      await run();
      const now = performance.now();
      if (this.lastAcknowledgedAt > 0) {
        this.longestGapMs = Math.max(this.longestGapMs, now - this.lastAcknowledgedAt);
      }
      this.lastAcknowledgedAt = now;
    } catch (error) {
      const isOurs = error instanceof QuorateError;
      // If the error does not say whether the write was committed, record the outcome as unknown.
      outcome = (isOurs ? error.outcome : undefined) ?? 'unknown';
      const code = isOurs ? error.code : String(error);
      addToCount(this.errors, code, 1);
    }
    for (const id of ids) this.#outcomes.set(id, outcome);
  }

  count(wanted: Outcome): number {
    return [...this.#outcomes.values()].filter((outcome) => outcome === wanted).length;
  }

  /** Compares the recorded outcomes with the ids in the database. Returns a message for each mismatch. */
  check(stored: ReadonlySet<number>): string[] {
    const broken = [...this.#outcomes].filter(([id, outcome]) => {
      return outcome !== 'unknown' && stored.has(id) !== (outcome === 'committed');
    });
    const invented = [...stored].filter((id) => !this.#outcomes.has(id));
    return [
      ...broken.map(
        ([id, outcome]) =>
          `the write of row ${id} was reported as ${outcome}, but the database shows otherwise`,
      ),
      ...invented.map((id) => `row ${id} is in the database, but no client wrote it`),
    ];
  }
}

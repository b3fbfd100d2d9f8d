import { type Outcome, QuorateError } from '../../../src/common/base/index.ts';
import { isExpected } from '../../sim/index.ts';

/**
 * A leader of C dqlite 1.11 that has just started may prepare a statement before it has applied its log. The statement
 * had no effect. Quorate nodes always report an outcome, so an error without one never comes from them.
 */
function isOfUnappliedLog(error: unknown): boolean {
  if (!(error instanceof QuorateError) || error.code !== 'SQLITE_ERROR') return false;
  return error.outcome === undefined && error.message.startsWith('no such table');
}

/** An acknowledged write. */
interface Acknowledged {
  readonly beganMs: number;
  readonly endedMs: number;
}

/** What writers of one table with unique ids were told. */
export class Ledger {
  readonly acknowledged = new Map<number, Acknowledged>();
  readonly rolledBack = new Set<number>();
  readonly unknown = new Set<number>();
  readonly errors = new Map<string, number>();
  readonly anomalies: string[] = [];
  reads = 0;
  readonly #withCNodes: boolean;
  /** Called for each acknowledgement. */
  onAcknowledge: (() => void) | undefined;
  #lastId = 0;

  /** `withCNodes`: errors that only C nodes report are expected, too. */
  constructor({ withCNodes = false }: { readonly withCNodes?: boolean } = {}) {
    this.#withCNodes = withCNodes;
  }

  nextId(): number {
    return ++this.#lastId;
  }

  acknowledge(id: number, beganMs: number): void {
    this.acknowledged.set(id, { beganMs, endedMs: performance.now() });
    this.onAcknowledge?.();
  }

  /** Records the outcome in an error. `committing`: false if COMMIT was not sent, so that nothing can have happened. */
  fail(id: number, error: unknown, committing = true): void {
    this.count(error);
    const told: Outcome | undefined = error instanceof QuorateError ? error.outcome : 'unknown';
    const outcome = committing ? told : 'rolled-back';
    if (outcome === 'committed') this.acknowledged.set(id, { beganMs: 0, endedMs: 0 });
    else if (outcome === 'rolled-back') this.rolledBack.add(id);
    else this.unknown.add(id);
  }

  /** Counts an error by its code. An error that faults do not explain is an anomaly. */
  count(error: unknown): void {
    const code = error instanceof QuorateError ? error.code : String(error);
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
    if (this.#withCNodes && isOfUnappliedLog(error)) return;
    if (isOfTemporaryFile(error)) return;
    if (!isExpected(error)) this.anomalies.push(`unexpected error: ${describe(error)}`);
  }

  /** Returns the newest acknowledged ids. */
  newest(count: number): number[] {
    return [...this.acknowledged.keys()].slice(-count);
  }

  /** Returns when the first write that began after this moment was acknowledged. */
  firstAfter(ms: number): number | undefined {
    for (const { beganMs, endedMs } of this.acknowledged.values()) {
      if (beganMs >= ms) return endedMs;
    }
    return undefined;
  }

  /** Returns the longest time between two acknowledgements. */
  longestGap(): { readonly ms: number; readonly endedMs: number } {
    let longest = { ms: 0, endedMs: 0 };
    let previousMs: number | undefined;
    for (const { endedMs } of this.acknowledged.values()) {
      if (previousMs !== undefined && endedMs - previousMs > longest.ms) {
        longest = { ms: endedMs - previousMs, endedMs };
      }
      previousMs = endedMs;
    }
    return longest;
  }

  /** Compares the records with what is stored in the end. */
  check(stored: ReadonlySet<number>): string[] {
    const findings: string[] = [];
    for (const id of this.acknowledged.keys()) {
      if (!stored.has(id)) findings.push(`lost write: ${id} was acknowledged and is gone`);
    }
    for (const id of this.rolledBack) {
      if (stored.has(id)) findings.push(`wrong outcome: ${id} was rolled back and is stored`);
    }
    for (const id of stored) {
      if (!this.acknowledged.has(id) && !this.unknown.has(id)) {
        findings.push(`${id} is stored and nobody was told so`);
      }
    }
    return findings;
  }
}

/** Whether a statement found no disk space for a temporary file. VACUUM needs as much as the whole database. */
function isOfTemporaryFile(error: unknown): boolean {
  if (!(error instanceof QuorateError) || error.outcome !== 'rolled-back') return false;
  return error.code === 'SQLITE_FULL' && error.message.includes('ENOSPC');
}

function describe(error: unknown): string {
  if (error instanceof QuorateError)
    return `${error.code} (${error.outcome ?? 'no outcome'}): ${error.message}`;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

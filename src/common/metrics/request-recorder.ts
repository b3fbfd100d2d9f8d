import type { Clock, LockReason } from '../base/index.ts';
import { Latency } from './latency.ts';
import type { RequestMeasurements } from './public.ts';
import { StatementRecorder } from './statement-recorder.ts';

/** Maximum number of error codes with their own counter. This bounds memory if a bug creates many codes. */
const CODES_MAX = 100;

/** Every reason is counted from 0, or Prometheus would miss its first increase. */
export const NO_LOCKS: Readonly<Record<LockReason, number>> = {
  schema: 0,
  'connection-state': 0,
  script: 0,
  size: 0,
  clock: 0,
  'last-retry': 0,
  contention: 0,
  'older-leader': 0,
};

/** Counts the requests of a node when they end. */
export class RequestRecorder {
  readonly commits = new Latency();
  readonly reads = new Latency();
  readonly #failures = new Map<string, number>();
  readonly statements: StatementRecorder;
  readonly concurrent = { commits: 0, conflicts: 0, locks: { ...NO_LOCKS } };

  constructor(clock: Clock) {
    this.statements = new StatementRecorder(clock);
  }

  failed(code: string): void {
    const known = this.#failures.has(code) || this.#failures.size < CODES_MAX ? code : 'OTHER';
    this.#failures.set(known, (this.#failures.get(known) ?? 0) + 1);
  }

  measurements(waitingWriters: number, openDrafts: number): RequestMeasurements {
    return {
      commits: this.commits.histogram(),
      reads: this.reads.histogram(),
      failures: Object.fromEntries(this.#failures),
      waitingWriters,
      concurrent: { ...this.concurrent, locks: { ...this.concurrent.locks }, open: openDrafts },
    };
  }
}

import type { Clock } from '../base/index.ts';
import { Latency } from './latency.ts';
import type { RequestMeasurements } from './public.ts';
import { StatementRecorder } from './statement-recorder.ts';

/** Maximum number of error codes with their own counter. This bounds memory if a bug creates many codes. */
const CODES_MAX = 100;

/** Counts the requests of a node when they end. */
export class RequestRecorder {
  readonly commits = new Latency();
  readonly reads = new Latency();
  readonly #failures = new Map<string, number>();
  readonly statements: StatementRecorder;

  constructor(clock: Clock) {
    this.statements = new StatementRecorder(clock);
  }

  failed(code: string): void {
    const known = this.#failures.has(code) || this.#failures.size < CODES_MAX ? code : 'OTHER';
    this.#failures.set(known, (this.#failures.get(known) ?? 0) + 1);
  }

  measurements(): Omit<RequestMeasurements, 'waitingWriters'> {
    return {
      commits: this.commits.histogram(),
      reads: this.reads.histogram(),
      failures: Object.fromEntries(this.#failures),
    };
  }
}

/**
 * Outcome of an operation, according to its client. `failed`: it had no effect; `unknown`: it may have an effect, even
 * later.
 */
export type Outcome = 'ok' | 'failed' | 'unknown';

/** Properties of every operation in a history. Times are of one clock that all clients share. */
export interface Operation {
  readonly client: number;
  readonly invokedAt: number;
  /** When the client got the answer. */
  readonly completedAt: number;
  readonly outcome: Outcome;
}

/** The promise of src/core/DESIGN.md that each anomaly breaks (ACK, DEF, TX, LIN, RYW, AGE, ONCE, LOCK, TOLD). */
export const BROKEN_BY = {
  'lost write': 'ACK',
  'wrong outcome': 'DEF',
  phantom: 'DEF',
  'duplicated write': 'TX',
  'dirty read': 'TX',
  'dirty error': 'TX',
  'wrong refusal': 'LIN',
  'intermediate read': 'TX',
  'internal inconsistency': 'TX',
  'incompatible order': 'TX',
  'torn transaction': 'TX',
  'lost update': 'TX',
  G0: 'TX',
  G1c: 'TX',
  'G-single': 'TX',
  G2: 'TX',
  'cycle in real time': 'LIN',
  'stale read': 'LIN',
  'not linearizable': 'LIN',
  'own write unseen': 'RYW',
  'non-monotonic session': 'RYW',
  'staler than claimed': 'AGE',
  'write took effect twice': 'ONCE',
  'another answer': 'ONCE',
  'job ran twice': 'ONCE',
  'two holders': 'LOCK',
  'change left out': 'TOLD',
  'change told twice': 'TOLD',
  'copy differs': 'TOLD',
} as const;

export type AnomalyName = keyof typeof BROKEN_BY;

/** A contradiction in a history. */
export interface Anomaly {
  readonly name: AnomalyName;
  readonly detail: string;
}

/** Whether one operation ended before the other began, so that clients may expect this order. */
export function precedes(a: Operation, b: Operation): boolean {
  return a.completedAt < b.invokedAt;
}

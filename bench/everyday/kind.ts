import type { Side } from './drivers.ts';
import type { Rig } from './rig.ts';

/** Work that can be repeated any number of times. Its answer must be the same each time, and on every side. */
export interface Work {
  /** Does the work that is measured, and returns the answer. `number` differs for each call. */
  call(number: number): unknown;
  /** Replaces the answer of that call, outside the measurement. */
  check?(number: number): unknown;
}

export interface Kind {
  /** What one call does at the size N. */
  readonly title: string;
  readonly sizes: readonly [small: number, large: number];
  /** For each of Quorate's sides that is measured, its peer. */
  readonly peers: Readonly<Partial<Record<Side, Side>>>;
  prepare(rig: Rig, side: Side, size: number): Promise<Work>;
}

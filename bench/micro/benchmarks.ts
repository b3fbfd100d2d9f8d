import type { MicroBenchmark } from './benchmark.ts';
import { BYTES } from './bytes.ts';
import { MESSAGES } from './messages.ts';
import { STATEMENTS } from './statements.ts';
import { STORE } from './store.ts';
import { VECTOR_SEARCHES } from './vectors.ts';

/** All benchmarks, in the order in which they run. */
export const MICRO_BENCHMARKS: readonly MicroBenchmark[] = [
  ...BYTES,
  ...MESSAGES,
  ...STORE,
  ...STATEMENTS,
  ...VECTOR_SEARCHES,
];

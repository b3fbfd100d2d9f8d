import type { Contestant } from './contest.ts';
import type { Stage } from './stage.ts';

/** One row of the table. */
export interface Row {
  readonly id: string;
  readonly title: string;
  /** All intended contestants. Those that do not take part are reported as missing. */
  readonly who: readonly string[];
  contestants(stage: Stage): Promise<Contestant[]>;
  /** Called after the last run. If it throws, the row has no results. */
  verify?(stage: Stage): Promise<void>;
  /** Purposes of its own clusters, which end when no later row has the same purpose. */
  readonly purposes?: readonly string[];
}

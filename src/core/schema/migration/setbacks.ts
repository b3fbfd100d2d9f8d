import { GivenUp } from './given-up.ts';
import type { ResumePoint } from './resume-point.ts';

/** Both are more than two rolling restarts, or a series of other migrations, add up to. */
const SETBACKS_MAX = 20;
const SET_BACK_MS_MAX = 300_000;

/** How often an online migration has had to look at its tables from the start, since it last got further than ever. */
export interface Setbacks {
  readonly times: number;
  /** Wall-clock time of the first one. */
  readonly sinceMs: number;
  /** The point that it has to pass. */
  readonly furthest: number;
}

/** Where an online migration stands after a batch. */
export interface CopyPosition {
  /** Grows through all phases, whereas `done` stands still in some, and begins again in others. */
  readonly reached: number;
  /** True once all was copied and compared. Later writes may still be missing. */
  readonly isReady: boolean;
  /** True if the batch has begun to look at the tables from their start, as after a change of the leader or the schema. */
  readonly isFirstBatch?: boolean;
  readonly resume?: ResumePoint | undefined;
}

/**
 * Returns the setbacks after a batch, or undefined if the migration has made up for them. `before` is what the previous
 * batch has recorded, under any leader. Throws GivenUp if the migration is interrupted too often to end (ML5).
 */
export function setbacksAfter(
  name: string,
  before: { readonly reached?: number; readonly setbacks?: Setbacks | undefined },
  batch: CopyPosition,
  nowMs: number,
): Setbacks | undefined {
  const { reached = 0, setbacks = { times: 0, sinceMs: nowMs, furthest: reached } } = before;
  if (batch.isReady || batch.reached > setbacks.furthest) return undefined;
  if (!batch.isFirstBatch) return before.setbacks;
  const times = setbacks.times + 1;
  const ms = nowMs - setbacks.sinceMs;
  if (times < SETBACKS_MAX || ms < SET_BACK_MS_MAX) return { ...setbacks, times };
  throw new GivenUp(
    name,
    `it has got no further for ${Math.round(ms / 1000)} s. The leader or the schema has changed ${times} times since, ` +
      'and the whole table has to be read again after each change. Keep both unchanged while it runs',
  );
}

import type { BackupSchedule } from '../../../src/backups/index.ts';
import { randomBelow } from '../../../src/common/base/index.ts';
import { streamOf } from '../world/world.ts';

/** Replaces the fixed interval of a run, its number of backups to keep, or both. */
export type DrawnSchedule = Partial<Pick<BackupSchedule, 'everyMs' | 'keep'>>;

const SCHEDULES: readonly DrawnSchedule[] = [
  { everyMs: 'auto', keep: '30s' },
  { everyMs: 'auto', keep: '60s' },
  { everyMs: 'auto', keep: '120s' },
  { everyMs: 30_000, keep: '60s' },
  { everyMs: 'auto' },
];

/** Half of the seeds have `auto`, a period to keep, or both. The others get undefined. */
export function drawSchedule(seed: number): DrawnSchedule | undefined {
  return SCHEDULES.at(randomBelow(streamOf(seed, 'backup schedule'), 2 * SCHEDULES.length));
}

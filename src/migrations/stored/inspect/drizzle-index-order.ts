import type { Swap } from '../../../common/migration-rules/index.ts';
import type { Migrations } from '../../define.ts';

/*
 * Serves stored data: releases up to 0.3.0 applied a journal of Drizzle in the order of `idx`. Those databases must
 * still start.
 */

/** Whether that order explains why two migrations are swapped. */
export function isOrderOfIndexes(list: Migrations, swap: Swap): boolean {
  const [overtaken, overtaking] = swap.map((name) => {
    const { when, version } = list.step(name)?.origin ?? {};
    return when === undefined ? Number.NaN : Number(version);
  });
  return overtaking < overtaken;
}

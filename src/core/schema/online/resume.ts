import { digestOf } from '../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { ResumePoint } from '../migration/resume-point.ts';
import { FIRST_ROWS } from './batch-budget.ts';
import { NOTHING_COMPARED } from './comparison.ts';
import type { Shadow } from './shadow.ts';
import { ALL_ROWS } from './table-tree.ts';

/** The version of the resume point, of the digests of leaves and of the journal's steps. Another one is not used. */
const FORMAT = 1;

/** The size of the first batches. */
export const SMALLEST = { scale: 1, rows: FIRST_ROWS };

/**
 * Returns a digest of all that a resume point relies on, besides the rows of the real tables. `written` are the shadows
 * or the staging table that the batches write at present.
 *
 * Only two things change the rows of these without a batch, which would replace the resume point. Freeing deletes the
 * lowest rowids first, and VACUUM may number the rows from 1. Both change the lowest or the highest rowid.
 */
export function evidenceOf(sql: InternalSql, written: readonly Shadow[]): string {
  const facts = written.map(({ name, plan }) => [
    name,
    // The definition says what the bytes of a leaf mean.
    plan.old.definition,
    sql.texts(`select cast((select min(_rowid_) from ${name}) as text),
      cast((select max(_rowid_) from ${name}) as text)`),
  ]);
  return digestOf(JSON.stringify([FORMAT, facts]));
}

/** Returns the `stored` point if it still holds, and otherwise one from which everything is checked again. */
export function resumePointOf(
  sql: InternalSql,
  written: readonly Shadow[],
  stored: ResumePoint | undefined,
): ResumePoint {
  const evidence = evidenceOf(sql, written);
  if (stored?.evidence === evidence) return stored;
  const [[salt]] = sql.texts('select hex(randomblob(16))');
  const firstPass = { table: 0, from: `${ALL_ROWS.low}`, rows: 0 };
  return { evidence, salt, firstPass, steps: 0, compared: NOTHING_COMPARED, ...SMALLEST };
}

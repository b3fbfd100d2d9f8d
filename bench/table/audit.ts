import type { Load } from '../load/order.ts';
import { isOrmWork, ORM_AUDIT } from '../load/orms.ts';
import { isOverlapping, numberIn, OVERLAPPING } from '../load/overlapping.ts';
import type { Contestant } from './contest.ts';

/** Returns the check of a work's invariants; undefined = it has none. `query` gives a result with `rows`. */
export function auditOf(
  work: Load['work'],
  query: (sql: string) => Promise<unknown>,
): Contestant['audit'] {
  if (!isOverlapping(work) && !isOrmWork(work)) return undefined;
  const audit = isOrmWork(work) ? ORM_AUDIT : OVERLAPPING[work].audit;
  const committed = async (): Promise<number> => {
    const result = await query(audit);
    if (numberIn(result, 'broken') !== 0) throw new Error(`the sums of ${work} do not agree`);
    return numberIn(result, 'committed');
  };
  return async () => {
    const before = await committed();
    return async (acknowledged) => {
      const found = (await committed()) - before;
      if (found !== acknowledged)
        throw new Error(
          `${acknowledged} transactions were acknowledged, but the tables show ${found}`,
        );
    };
  };
}

import { expect, test } from 'vitest';
import { auditOf } from './audit.ts';

/** Audits two acknowledged transactions, after which the tables give this row. */
async function auditedWith(after: Record<string, unknown>): Promise<string> {
  const rows = [{ committed: '5', broken: '0' }, after];
  const check = await auditOf('hot-row', async () => ({ rows: [rows.shift()] }))?.();
  await check?.(2);
  return 'passed';
}

test('a run fails if a transaction is lost or repeated, or if its sums are wrong', async () => {
  expect(await auditedWith({ committed: 7, broken: 0 })).toBe('passed');
  await expect(auditedWith({ committed: 6, broken: 0 })).rejects.toThrow('the tables show 1');
  await expect(auditedWith({ committed: 8, broken: 0 })).rejects.toThrow('the tables show 3');
  await expect(auditedWith({ committed: 7, broken: 4 })).rejects.toThrow('do not agree');
});

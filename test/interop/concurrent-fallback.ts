import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect } from 'vitest';
import { sqlite3 } from '../../src/adapters/sqlite3/index.ts';
import type { Database, StatementEvent } from '../../src/index.ts';

/** Checks that each way to ask for a concurrent transaction runs an ordinary one, under a leader that has no others. */
export async function expectOrdinaryTransactions(db: Database): Promise<void> {
  const ADD = 'update counter set n = n + 1';
  await db.executeMultiple('create table counter (n); insert into counter values (0)');
  const reasons: unknown[] = [];
  const note = (event: unknown): number => reasons.push((event as StatementEvent).lockReason);
  subscribe('quorate:statement', note);
  // As drafts, these would conflict.
  const increment = (): Promise<void> =>
    db.transaction(
      async (tx) => {
        const [{ n }] = await tx.query('select n from counter');
        await tx.execute('update counter set n = ?', [Number(n) + 1]);
      },
      { mode: 'concurrent' },
    );
  await Promise.all([increment(), increment()]).finally(() =>
    unsubscribe('quorate:statement', note),
  );
  expect(reasons.filter(Boolean)).toEqual(['older-leader', 'older-leader']);

  const connection = await db.connection();
  for (const end of ['commit', 'rollback']) {
    await connection.execute('begin concurrent');
    await connection.execute(ADD);
    await expect(db.transaction('write', { timeoutMs: 200 })).rejects.toThrow();
    await connection.execute(end);
  }
  await connection.transaction((tx) => tx.execute(ADD), { mode: 'concurrent' });
  await connection.close();

  const driver = new (sqlite3({ database: db }).Database)('quorate');
  const script = `${ADD}; begin concurrent; ${ADD}; commit`;
  expect(await new Promise((resolve) => driver.exec(script, resolve))).toBe(null);
  await new Promise((resolve) => driver.close(resolve));
  expect(await db.query('select n from counter')).toEqual([{ n: 6 }]);
}

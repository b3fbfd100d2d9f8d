import { expect, test } from 'vitest';
import type { SqlReport } from '../../dashboard/public.ts';
import { SqlRuns } from './sql-runs.ts';

test('waiting for the report on a run does not stop it', async () => {
  const runs = new SqlRuns();
  const mayEnd = Promise.withResolvers<void>();
  const running = runs.start('id', async (stop): Promise<SqlReport> => {
    await mayEnd.promise;
    return { statements: [], error: stop.aborted ? 'stopped' : undefined };
  });
  const waiting = runs.report('id');
  mayEnd.resolve();
  expect(await Promise.all([running, waiting])).toEqual(Array(2).fill({ statements: [] }));
  expect(await runs.report('other')).toBeUndefined();
});

import { expect, test } from 'vitest';
import { loadSqlite, sha256, turn } from './platform.ts';
import { runSeed } from './run.ts';

const platform = { module: loadSqlite(), hash: sha256, turn };

test.each([
  ['concurrent', 9400001],
  ['concurrent', 9400002],
  ['replacements', 9400003],
])('M35: the workload %s keeps its promises under faults, seed %i', async (only, seed) => {
  const options = { seed, hours: 0.003, profileName: 'concurrent', profile: { only } } as const;
  const report = await runSeed({ ...platform, ...options });
  expect(report.acknowledged).toBeGreaterThan(0);
});

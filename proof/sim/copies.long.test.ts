import { expect, test } from 'vitest';
import { loadSqlite, sha256, turn } from './platform.ts';
import { runSeed } from './run.ts';

const platform = { module: loadSqlite(), hash: sha256, turn };

test.each([1, 3])(
  'a copy is whole or missing, as its client was told, seed %i (M18)',
  async (seed) => {
    const report = await runSeed({ ...platform, seed, hours: 0.003, profile: { only: 'copies' } });
    expect(report.acknowledged).toBeGreaterThan(5);
  },
);

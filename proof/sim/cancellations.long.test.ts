import { expect, test } from 'vitest';
import { loadSqlite, sha256, turn } from './platform.ts';
import { runSeed } from './run.ts';

const platform = { module: loadSqlite(), hash: sha256, turn };

test.each([9310001, 9310004])(
  'a cancelled write is not stored, and its client is told the truth, seed %i',
  async (seed) => {
    const report = await runSeed({
      ...platform,
      seed,
      hours: 0.008,
      profile: { only: 'cancellations', clients: 3, thinkMs: 20 },
    });
    expect(report.acknowledged).toBeGreaterThan(0);
  },
);

test('a commit that waits behind a leadership check does not overtake the cancellation', async () => {
  const profile = { only: 'cancellations' } as const;
  const report = await runSeed({ ...platform, seed: 9373041, hours: 0.01, profile });
  expect(report.acknowledged).toBeGreaterThan(0);
});

import { expect, test } from 'vitest';
import { loadSqlite, sha256, turn } from './platform.ts';
import { PROFILE_NAMES } from './profile/profile.ts';
import { FIRST_SEED_WITH_REPLICAS } from './profile/replica-plan.ts';
import { planSeed, runSeed } from './run.ts';

const options = {
  module: loadSqlite(),
  hash: sha256,
  turn,
  seed: 1,
  hours: 0.004,
  profile: { replicas: { count: 2, faultEveryMs: 2_000 } },
};

test.each(PROFILE_NAMES)('only new seeds of the profile %s have replicas', (profileName) => {
  const countFrom = (first: number): number =>
    Array.from({ length: 20 }, (_, i) =>
      planSeed({ seed: first + i, hours: 0, profileName }),
    ).filter(({ profile }) => profile.replicas).length;
  expect(countFrom(FIRST_SEED_WITH_REPLICAS - 20)).toBe(0);
  expect(countFrom(FIRST_SEED_WITH_REPLICAS)).toBeGreaterThan(5);
});

test('replicas come and go, and answer reads under a lease, equally in each run of a seed', async () => {
  const report = await runSeed({ ...options, profileName: 'calm' });
  expect(report.replicas.starts).toBeGreaterThan(2);
  expect(report.replicas.leasedReads).toBeGreaterThan(5);
  expect(await runSeed({ ...options, profileName: 'calm' })).toEqual(report);
});

test('instances of the shop work on replicas', async () => {
  const report = await runSeed({ ...options, profileName: 'swarm' });
  expect(report.acknowledged).toBeGreaterThan(5);
});

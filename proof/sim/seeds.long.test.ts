import { describe, expect, test } from 'vitest';
import { encryptedDisk, loadSqlite, sha256, turn } from './platform.ts';
import type { Profile } from './profile/profile.ts';
import { type RunReport, runSeed } from './run.ts';

const platform = { module: loadSqlite(), hash: sha256, turn };

function run(seed: number, hours: number, profile: Partial<Profile> = {}): Promise<RunReport> {
  return runSeed({ ...platform, encryptedDisk, seed, hours, profile });
}

describe('fixed seeds', () => {
  test.each([1, 3, 4, 5, 6, 7, 8, 9])('seed %d', async (seed) => {
    const report = await run(seed, 0.004);
    expect(report.acknowledged).toBeGreaterThan(5);
    expect(report.checks).toBeGreaterThan(100);
  });
});

test.each([1, 2])('large values come back from encrypted disks: seed %d', async (seed) => {
  const profile = { isLikeProduction: true, only: 'large-values', thinkMs: 100 };
  const plan = { seed, hours: 0.001, profileName: 'calm', profile } as const;
  const report = await runSeed({ ...platform, encryptedDisk, ...plan });
  expect(report.acknowledged).toBeGreaterThan(16);
});

test('hosts that are reset to old disks return', async () => {
  const report = await runSeed({ ...platform, seed: 1, hours: 0.005, profileName: 'old-disks' });
  expect(report.faults).toBeGreaterThan(1);
  expect(report.acknowledged).toBeGreaterThan(5);
});

test('a run ends even if a host is killed while others wait for its start', async () => {
  const options = { seed: 5_510_078, hours: 0.008, profileName: 'old-disks' } as const;
  await runSeed({ ...platform, ...options });
});

const DIFFERENT: readonly [string, Partial<Profile>][] = [
  ['changing members', { churnEveryMs: 1500 }],
  ['five nodes that often lose power', { nodes: 5, faultEveryMs: 800, faultWeights: { power: 1 } }],
  ["production's settings", { isLikeProduction: true }],
  ['old disks', { oldDisksEveryMs: 500 }],
  [
    'long queues between threads',
    { ports: { lowestMs: 0, highestMs: 10, holdRate: 0.1, holdMs: 50 }, thinkMs: 50 },
  ],
];

describe('the same seed gives the same run, event by event', () => {
  test.each(DIFFERENT)('%s', async (_, profile) => {
    const first = await run(42, 0.002, profile);
    expect(await run(42, 0.002, profile)).toEqual(first);
    expect((await run(43, 0.002, profile)).traceHash).not.toBe(first.traceHash);
  });
});

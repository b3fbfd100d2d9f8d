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

/** Each of these seeds found a defect when it first ran. Their draws have changed since; the conditions have not. */
describe('seeds that have failed in the past', () => {
  test('seed 4: heartbeats queued metadata writes faster than a slow disk completed them', async () => {
    const slow = { diskLatencyMs: { min: 0.05, max: 80 }, electionTimeoutMs: 800, heartbeatMs: 50 };
    const report = await run(4, 0.003, slow);
    expect(report.acknowledged).toBeGreaterThan(5);
  });

  test('seed 173: a question to a starting member', async () => {
    await run(173, 0.006);
  });

  test('seed 99000463: a client that connects during a failed handover of leadership', async () => {
    const seed = 99_000_463;
    await runSeed({ ...platform, seed, hours: 0.0085, profileName: 'migrations' });
  });

  test.each([
    ['a log that is cut just before what is read from it for a follower', 99_202_600, 'mixed'],
    ['only a snapshot, which was damaged, said where the log began', 99_219_322, 'disk'],
    ['a busy node, taken for a C node, was read past the fence', 99_214_159, 'migrations'],
    ['each lost answer delayed every later probe', 99_214_240, 'mixed'],
    ['a leader that stands still for 6 s finds its transactions idle', 2_870_720_285, 'network'],
    ['a new leader does not know what is committed, and was believed', 910_079, 'two-clusters'],
    ['a program met a damaged page in its transaction', 3_249_920_734, 'beyond-atlas'],
    ['a start was remembered before it was told of earlier ones', 3_249_920_726, 'old-disks'],
  ] as const)('%s: seed %i', async (_what, seed, profileName) => {
    await runSeed({ ...platform, seed, hours: 0.0085, profileName });
  });
});

test('computers that are reset to old disks return', async () => {
  const report = await runSeed({ ...platform, seed: 1, hours: 0.005, profileName: 'old-disks' });
  expect(report.faults).toBeGreaterThan(1);
  expect(report.acknowledged).toBeGreaterThan(5);
});

test('a run ends even if a computer is killed while others wait for its start', async () => {
  const options = { seed: 5_510_078, hours: 0.008, profileName: 'old-disks' } as const;
  await runSeed({ ...platform, ...options });
});

const DIFFERENT: readonly [string, Partial<Profile>][] = [
  ['changing members', { churnEveryMs: 1500 }],
  ['five nodes that often lose power', { nodes: 5, faultEveryMs: 800, faultWeights: { power: 1 } }],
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

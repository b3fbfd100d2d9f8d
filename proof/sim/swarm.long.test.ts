import { expect, test } from 'vitest';
import { THRESHOLDS } from '../../src/common/base/index.ts';
import { loadSqlite, sha256, turn } from './platform.ts';
import { runSeed } from './run.ts';

const options = {
  module: loadSqlite(),
  hash: sha256,
  turn,
  hours: 0.0007,
  profileName: 'swarm',
} as const;

test('ROWS, HELD: the features of a few seeds work together', async () => {
  let acknowledged = 0;
  for (const seed of [9403315, 9403316, 9403317, 9403318]) {
    acknowledged += (await runSeed({ ...options, seed })).acknowledged;
  }
  expect(acknowledged).toBeGreaterThan(10);
});

test('a seed gives the same run again, and leaves the thresholds as they were', async () => {
  const first = await runSeed({ ...options, seed: 9403335 });
  expect(first.crossed.length).toBeGreaterThan(1);
  expect(await runSeed({ ...options, seed: 9403335 })).toEqual(first);
  for (const { value, usual } of Object.values(THRESHOLDS)) expect(value).toBe(usual);
});

test('HELD: a transaction that is rolled back while its first request is queued leaves no stream', async () => {
  const report = await runSeed({ ...options, seed: 155000271, hours: 0.01 });
  expect(report.acknowledged).toBeGreaterThan(10);
});

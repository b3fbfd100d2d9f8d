import { expect, test } from 'vitest';
import { loadSqlite, sha256, turn } from './platform.ts';
import { runSeed } from './run.ts';
import { DATABASE, type World } from './world/world.ts';

const options = {
  module: loadSqlite(),
  hash: sha256,
  turn,
  hours: 0.005,
  profileName: 'online',
} as const;

test.each([
  ['2_index', 1, 9],
  ['2_rebuild', 4, 6],
  ['2_drop', 2, 6],
])('MI17: %s survives a kill in every phase, seed %i', async (name, seed, phases) => {
  const lines: string[] = [];
  const report = await runSeed({ ...options, seed, trace: (line) => lines.push(line) });
  const kills = lines.filter((line) => line.includes(`info ${name}: `));
  const hit = new Set(kills.map((line) => line.split('in the phase ')[1]));
  expect(hit.size).toBeGreaterThanOrEqual(phases);
  expect(report.acknowledged).toBeGreaterThan(10);
});

test.each([
  ['an index', 5],
  ['a rebuild on a slow leader', 10],
  ['a backfill', 11],
])('ML5: %s ends beside fast inserts, seed %i', async (_, seed) => {
  const report = await runSeed({ ...options, profileName: 'catch-up', seed });
  expect(report.acknowledged).toBeGreaterThan(10);
});

test('a change that the journal lacks is noticed', async () => {
  const sabotage = async (world: World): Promise<void> => {
    const sql = 'UPDATE article SET qty = 77 WHERE id BETWEEN -200 AND -190';
    await world.persist(() => world.admin.database(DATABASE).execute(sql));
  };
  await expect(runSeed({ ...options, seed: 2, sabotage })).rejects.toThrow('MI17');
});

test('a migration that does not go online fails its seed', async () => {
  const profile = { transactionBytes: undefined };
  await expect(runSeed({ ...options, seed: 1, profile })).rejects.toThrow('had no kill in');
});

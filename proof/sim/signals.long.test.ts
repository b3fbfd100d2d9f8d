import { expect, test } from 'vitest';
import { loadSqlite, sha256, turn } from './platform.ts';
import type { Scenario, Trial } from './profile/trial.ts';
import { runSeed } from './run.ts';

const platform = { module: loadSqlite(), hash: sha256, turn };

/** Runs a scenario on three voters, and returns the trace. Rejects if a signal was untrue. */
async function run(seed: number, scenario: Scenario, more: Partial<Trial> = {}): Promise<string> {
  const trial: Trial = {
    scenario,
    standBys: 0,
    spares: 0,
    managesRoles: true,
    load: 'light',
    ...more,
  };
  const lines: string[] = [];
  await runSeed({
    ...platform,
    seed,
    hours: 0.01,
    profileName: 'signals',
    profile: { trial, nodes: 3, addresses: 3 + trial.standBys + trial.spares, clients: 0 },
    trace: (line) => lines.push(line),
  });
  return lines.join('\n');
}

const HUNG_LEADER: Scenario = { kind: 'outages', outages: ['hung-leader-disk'] };

test('a leader whose disk hangs is replaced, and no longer counts', async () => {
  expect(await run(1, HUNG_LEADER)).toContain('reads and writes work; 2 of 3 voters are healthy');
});

test('a hung disk is noticed in an idle cluster', async () => {
  expect(await run(2, HUNG_LEADER, { load: 'idle' })).toContain('2 of 3 voters are healthy');
});

test('the next voter can be stopped as soon as a restarted one is ready', async () => {
  expect(await run(3, { kind: 'rolling-restart' })).toContain('because /readyz passes');
});

test('a stall of all disks is reported, but causes no election', async () => {
  const trace = await run(4, { kind: 'delay', delay: 'all-disks-stall' });
  expect(trace).toContain('0 of 3 voters');
});

test('a trial with a vanished host and a stand-by is the same each time', async () => {
  const scenario: Scenario = { kind: 'outages', outages: ['vanished-host'] };
  const trace = await run(5, scenario, { standBys: 1, load: 'idle' });
  expect(trace).toContain('role assigned');
  expect(await run(5, scenario, { standBys: 1, load: 'idle' })).toBe(trace);
});

test.each([6, 7, 8])('the reads of new and demoted spares are current (seed %i)', async (seed) => {
  const trace = await run(seed, { kind: 'rolling-restart' }, { spares: 2, load: 'idle' });
  expect(trace).toContain('until it is a spare');
});

test.each([
  { seed: 9800090, event: 'the spare becomes a voter' },
  { seed: 9800127, event: 'that follower becomes the leader' },
])('a broken link from a spare to a follower is reported when $event', async ({ seed }) => {
  const lines: string[] = [];
  const trace = (line: string): number => lines.push(line);
  await runSeed({ ...platform, seed, hours: 0.01, profileName: 'spares', trace });
  expect(lines.join('\n')).toMatch(/(\S+) is cut off until it is a spare.*split-followers \1/s);
});

test('a spare that reached only the leader reports its broken link once it is a voter', async () => {
  const lines: string[] = [];
  const trace = (line: string): number => lines.push(line);
  await runSeed({ ...platform, seed: 9801084, hours: 0.01, profileName: 'spares', trace });
  expect(lines.join('\n')).toMatch(
    /vanished-host.*split-followers.*3 of 3 voters are healthy\. The cluster CANNOT survive/s,
  );
});

test.each([0, 1])(
  'a drain that waits for /available keeps the majority (%i stand-bys)',
  async (standBys) => {
    const trace = await run(9, { kind: 'drain', outage: 'hung-disk' }, { standBys, load: 'idle' });
    expect(trace).toContain('returns with an empty disk');
  },
);

import { expect, test } from 'vitest';
import { loadSqlite, sha256, turn } from './platform.ts';
import type { FormatPlan } from './profile/profile.ts';
import { type RunReport, runSeed } from './run.ts';
import { ProcessClock, Scheduler } from './twins/scheduler.ts';

const platform = { module: loadSqlite(), hash: sha256, turn };

function run(wallJumpMs: number, formats: FormatPlan): Promise<RunReport> {
  return runSeed({
    ...platform,
    seed: 9,
    hours: 0.001,
    profileName: 'clock',
    profile: { wallJumpMs, formats },
  });
}

test('no event of a run changes when wall clocks jump by years', async () => {
  expect(await run(3e11, 'format 1')).toEqual(await run(0, 'format 1'));
});

test('a jump of a wall clock does not change the clock for durations', () => {
  let offset = 0;
  const clock = new ProcessClock(new Scheduler(), 1, () => offset);
  const before = clock.wallMs();
  offset = -5000;
  expect(clock.wallMs()).toBe(before - 5000);
  expect(clock.now()).toBe(0);
});

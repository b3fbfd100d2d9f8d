import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { IS_FULL_RUN } from '../../../test/support/full-run.ts';
import { FIRST_SEED, IS_SEARCH, runsOr } from '../../../test/support/seeds.ts';
import { loadSqlite, sha256, turn } from '../platform.ts';
import {
  CALL_FAULTS,
  runBackupSeed,
  runThroughDays,
  runWithBusyBackups,
  runWithDamage,
  runWithFaultAtCall,
  runWithOneFault,
} from './backup-runs.ts';
import { RealTools } from './real-tools.ts';

/*
 * More seeds: QUORATE_SEED=FIRST QUORATE_RUNS=COUNT npx vitest run proof/sim/backups -t seeds; add BACKUP_TRACE=1 to see what happens.
 * Every fault at every call, and not one fault at every seventh: QUORATE_RUNS=1 npx vitest run proof/sim/backups -t call
 */
const [first, count] = [FIRST_SEED, runsOr(IS_FULL_RUN ? 6 : 2)];
const CALL_STEP = IS_FULL_RUN ? 7 : 21;
const LIMIT_MS = 3_600_000;
const module = loadSqlite();
const tools = new RealTools(module);
const trace = process.env.BACKUP_TRACE ? (line: string) => console.log(line) : undefined;
const options = { module, hash: sha256, turn, tools, trace };
const recorded = { ...options, hasFixedSchedule: true };

afterAll(() => tools.close());

function failure(run: string): (cause: unknown) => never {
  return (cause) => {
    throw new Error(`${run}: ${cause}`, { cause });
  };
}

test(
  'seeds: backups keep their promises under faults (SAVED, LAG, KEPT, TIDY, GAP, INTACT, WHEN, LINE, NEWEST, FINAL, PERIOD)',
  async () => {
    const quiet: number[] = [];
    const failed: string[] = [];
    const totals = new Map<string, number>();
    let allRestores = 0;
    for (let seed = first; seed < first + count; seed++) {
      const outcome = await runBackupSeed(options, seed).then(
        ({ writes, restores, timedRestores, excused }) => {
          allRestores += restores + timedRestores;
          for (const [why, times] of excused) totals.set(why, (totals.get(why) ?? 0) + times);
          if (Math.min(writes, restores) <= 5) quiet.push(seed);
          return `${writes} writes, ${restores} restores`;
        },
        (error) => {
          failed.push(`seed ${seed}: ${error.stack}`);
          return `FAILED: ${error}`;
        },
      );
      if (IS_SEARCH) process.stdout.write(`seed ${seed}: ${outcome}\n`);
    }
    for (const [why, times] of totals)
      process.stdout.write(`excused ${times} of ${allRestores} restores: ${why}\n`);
    expect(failed).toEqual([]);
    // In a long search, the faults of a rare seed leave little time for writes and restores.
    expect(quiet.slice(Math.floor(count / 20))).toEqual([]);
  },
  LIMIT_MS + count * 60_000,
);

test(
  'backups keep their promises whichever call of the destination fails',
  async () => {
    let n = 1;
    for (let isReached = true; isReached; n += IS_SEARCH ? 1 : CALL_STEP) {
      const faults = IS_SEARCH ? CALL_FAULTS : [CALL_FAULTS[n % CALL_FAULTS.length]];
      for (const fault of faults)
        isReached = await runWithFaultAtCall(options, n, fault).catch(failure(`${fault} at ${n}`));
    }
    expect(n).toBeGreaterThan(50);
  },
  LIMIT_MS,
);

test('a backup that is made during writes replays its log (BASE)', async () => {
  expect(await runWithBusyBackups({ ...options, formats: 'format 2' })).toBeGreaterThan(5);
});

test('a full bucket is reported with its cause, and the backups catch up afterwards', async () => {
  const lines: string[] = [];
  const logged = { ...options, trace: (line: string) => void lines.push(line) };
  const { restores, moments } = await runWithOneFault(logged, 'full');
  expect(restores).toBeGreaterThan(5);
  expect(lines.findLast((line) => /log archiving|backup problem/.test(line))).toContain(
    'has ended',
  );
  // The archiver has remembered when each write was made.
  expect(moments.slice(0, 6)).toEqual(Array(6).fill(true));
});

test('a moment is refused if a restart has lost the times of the writes around it', async () => {
  const { moments } = await runWithOneFault(
    { ...options, formats: 'format 1' },
    'restart-in-outage',
  );
  expect(moments.slice(0, 3)).toEqual([false, false, false]);
  expect(moments).toContain(true);
});

test('with commit times, the moments of an outage are restored exactly after a restart', async () => {
  const { moments } = await runWithOneFault(
    { ...options, formats: 'format 2' },
    'restart-in-outage',
  );
  expect(moments.slice(0, 4)).toEqual([true, true, true, true]);
});

test('an upload that the server has not finished is no backup', async () => {
  expect((await runWithOneFault(options, 'unfinished-upload', 30_000)).restores).toBeGreaterThan(5);
});

test('writes reach the backups within half a minute of a recovery', async () => {
  expect((await runWithOneFault(options, 'recover')).restores).toBeGreaterThan(5);
});

test('after all hosts are reverted, new writes reach the backups, and old ones stay (LINE)', async () => {
  expect((await runWithOneFault(options, 'far-revert')).restores).toBeGreaterThan(5);
});

test('after a boot with slow clocks, a restore has no write from after its time (WHEN)', async () => {
  const { moments } = await runWithOneFault({ ...options, formats: 'format 2' }, 'slow-clock');
  expect(moments.slice(0, 3)).toEqual([false, false, false]);
});

test.each([
  ['a backup whose maker died before recording it is adopted (NEWEST)', 'unrecorded-future-backup'],
  ['a cluster that runs only briefly archives its writes when it stops (FINAL)', 'brief-run'],
  ['a started copy does not take over the backups of an idle cluster (LINE)', 'copy-while-idle'],
] as const)('%s', async (_, fault) => {
  expect((await runWithOneFault(options, fault)).restores).toBeGreaterThan(5);
});

test.each([
  [
    'an up-to-date copy deletes no backup of the cluster that it has displaced (LINE)',
    'fresh-copy-while-idle',
  ],
  [
    'a copy that a recovery has left without archived writes begins a line (LINE)',
    'recovered-copy',
  ],
  ['backups in cold storage are removed like others (TIDY)', 'cold-storage'],
] as const)('%s', async (_, fault) => {
  expect((await runWithOneFault(options, fault, 30_000)).restores).toBeGreaterThan(5);
});

test.each([
  ['two boots with a factory date', [1, 2, 3, -400, 3, -400, 3], [1, 2, 3, 3]],
  ['a factory date every morning', [-400, 1, -400, 2, -400, 3, -400, 4], [1, 2, 3, 4]],
  ['two boots with a date in the future', [1, 2, 900, 2, 900, 3], [2, 900, 900, 3]],
  ['a clock that stays behind', [1, -9, -8, -7, -6], [-9, -8, -7, -6]],
])('the days that retention keeps after %s', async (_, boots, kept) => {
  expect(await runThroughDays(options, boots)).toEqual(kept);
});

test.each([
  ['first log file', 'empty', 1],
  ['first log file', 'delete', 3],
  ['last log file', 'cut', 1],
  ['last log file', 'delete', 1],
  ['database', 'overwrite', 1],
  ['manifest', 'empty', 1],
] as const)(
  'a damaged file is reported and replaced (INTACT): %s, %s',
  async (target, damage, nodes) => {
    const problems = await runWithDamage(options, nodes, target, damage);
    expect(problems.join()).toContain('A new backup will be made');
  },
);

// A change of timing can lead a seed past its bug. So each seed here has a mutant in scripts/suites/mutants/backups.js, and
// a scenario that can be written out is a test of its own instead. A seed that is known to fail is a `test.fails`.
test.each([
  ['all dates are from a slow clock, and the restore says so (WHEN)', 5_100_008],
  [
    'commit times begin under a slow clock that is corrected later, and the restore says so (WHEN)',
    9_701_772,
  ],
  ['a truncated database does not pass for an encrypted one (INTACT)', 9_701_443],
  ['a lone node keeps its line after a kill during an upload (LINE)', 9_702_009],
])(
  'a recorded seed: %s',
  async (_, seed) => {
    expect((await runBackupSeed(recorded, seed)).restores).toBeGreaterThan(5);
  },
  LIMIT_MS,
);

test(
  'a known limit: members that could never compare the archive begin a line without a revert (LINE)',
  async () => {
    await expect(runBackupSeed(recorded, 9_840_235)).rejects.toThrow('without a revert');
  },
  LIMIT_MS,
);

test('a seed with backups gives the same run each time', async () => {
  expect(await runBackupSeed(options, 2)).toEqual(await runBackupSeed(options, 2));
});

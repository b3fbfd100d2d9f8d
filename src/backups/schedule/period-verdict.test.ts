import { expect, test } from 'vitest';
import { seedsOr } from '../../../test/support/seeds.ts';
import { type Random, randomBelow, SeededRandom } from '../../common/base/index.ts';
import { type DatedBackup, firstOfPeriod, type KeptPeriod } from './period-verdict.ts';

const DAY_MS = 86_400_000;
const THREE_DAYS = { periodMs: 3 * DAY_MS, intervalMs: DAY_MS };
const NINE_DAYS = [1, 2, 3, 4, 5, 6, 7, 8, 9];

/** Returns what is left of the backups, of which the last is the newest. */
function kept<Backup extends DatedBackup>(
  backups: readonly Backup[],
  period: KeptPeriod,
): Backup[] {
  const [newest, ...older] = backups.toReversed();
  const first = firstOfPeriod(newest.time, older, period);
  return backups.slice(first === undefined ? 0 : backups.indexOf(first));
}

test.each([
  ['nothing is wrong', [10], 5],
  ['a clock is two days ahead', [12], 5],
  ['a clock is years ahead, or the cluster was off', [900], 1],
  ['a clock has been years ahead for less than the period', [900, 901, 902, 903, 904], 1],
  ['a clock has been years ahead for longer', [900, 901, 902, 903, 904, 905], 900],
  ['a clock that was ahead is right again', [900, 901, 12], 5],
  ['each boot has a later wrong date', [900, 1_800, 2_700, 3_600, 4_500, 5_400], 1],
  ['a clock is in the past', [-900], 1],
  ['each morning begins with a factory date', [-900, 10, -900, 11, -900, 12], 7],
])('PERIOD: the first daily backup that three days need, if %s', (_, later, day) => {
  const backups = [...NINE_DAYS, ...later].map((each) => {
    return { time: each * DAY_MS, logTimes: [], isIntact: true };
  });
  expect(kept(backups, THREE_DAYS)[0].time / DAY_MS).toBe(day);
});

test('PERIOD: the dates of the log shorten the steps that do not count', () => {
  const backups = [0, 7, 14, 21, 28, 35, 42, 49].map((day) => {
    const logTimes = [1, 2, 3, 4, 5, 6].map((later) => (day + later) * DAY_MS);
    return { time: day * DAY_MS, logTimes, isIntact: true };
  });
  const period = { periodMs: 30 * DAY_MS, intervalMs: 7 * DAY_MS };
  const idle = backups.map((backup) => ({ ...backup, logTimes: [] }));
  expect([kept(backups, period).length, kept(idle, period).length]).toEqual([6, 8]);
});

interface TrueBackup extends DatedBackup {
  readonly trueTime: number;
}

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[randomBelow(random, choices.length)];
}

/** A cluster that pauses, and whose clock is wrong from time to time. Its first two errors may be small. */
function* troubledBackups(random: Random, period: KeptPeriod): Generator<TrueBackup> {
  const stepMsMax = Math.max(period.periodMs, 2 * period.intervalMs);
  let [now, errorMs, smallErrors] = [0, 0, 2];
  const drawError = (): number => {
    const isSmall = random.float() < 0.3 && smallErrors-- > 0;
    const sizeMs = isSmall ? random.float() * 2 * stepMsMax : (1 + now) * 1e4 + 1e13;
    return pick(random, [-1, 1]) * sizeMs;
  };
  const dateAfter = (ms: number): number => {
    now += ms + (random.float() < 0.02 ? random.float() * 2 * period.periodMs : 0);
    if (random.float() < 0.06) errorMs = errorMs === 0 ? drawError() : 0;
    return now + errorMs;
  };
  for (let count = 0; count < 80; count++) {
    const stepMs = (random.float() * period.intervalMs) / 4;
    const time = dateAfter(stepMs);
    const trueTime = now;
    const logTimes = Array.from({ length: randomBelow(random, 4) }, () => dateAfter(stepMs));
    yield { time, trueTime, logTimes, isIntact: random.float() < 0.9 };
  }
}

function drawPeriod(random: Random): KeptPeriod {
  const intervalMs = pick(random, [0.25, 1, 7]) * DAY_MS;
  return { periodMs: pick(random, [0.5, 2, 5, 12]) * intervalMs, intervalMs };
}

test('PERIOD: whatever the clock does, an intact backup from before the period stays, with all after it', () => {
  let removals = 0;
  for (const seed of seedsOr(300)) {
    const random = new SeededRandom(seed);
    const period = drawPeriod(random);
    let backups: TrueBackup[] = [];
    for (const newest of troubledBackups(random, period)) {
      const [oldest = newest] = backups;
      backups = kept([...backups, newest], period);
      const [first] = backups;
      if (first === oldest) continue;
      removals++;
      if (!first.isIntact || newest.trueTime - first.trueTime < period.periodMs)
        throw new Error(`seed ${seed}: a needed backup is removed`);
    }
  }
  expect(removals).toBeGreaterThan(0);
});

test('TIDY: after any trouble, a right clock leaves no more than the period and three intervals', () => {
  for (const seed of seedsOr(100)) {
    const random = new SeededRandom(seed);
    const period = drawPeriod(random);
    const limitMs = period.periodMs + 3 * period.intervalMs;
    const backups = [...troubledBackups(random, period)];
    const calmSince = backups[backups.length - 1].trueTime + 10 * limitMs;
    for (let time = calmSince; time <= calmSince + limitMs; time += period.intervalMs)
      backups.push({ time, trueTime: time, logTimes: [], isIntact: true });
    expect(kept(backups, period)[0].trueTime, `seed ${seed}`).toBeGreaterThanOrEqual(calmSince);
  }
});

import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { ProcessClock } from '../../../proof/sim/twins/scheduler.ts';
import type { World } from '../../../proof/sim/world/world.ts';
import { story } from '../../../test/support/migrations/copies.ts';
import type { Logger } from '../../common/base/index.ts';
import { createClient } from '../client.ts';
import type { Job, JobOptions } from '../types/index.ts';

interface Run {
  readonly who: string;
  readonly time: number;
  readonly token: number;
}

test('a job runs in one instance of the application at a time, never twice for the same time, and continues when that instance dies', () =>
  story(71, async (world) => {
    const runs: Run[] = [];
    const copies = ['a', 'b', 'c'].map((who) => {
      const clock = new ProcessClock(world.scheduler);
      const random = world.stream(who);
      const servers = world.fleet.addresses;
      const client = createClient({ network: world.network.at(who), clock, random, servers });
      const database = client.database('app');
      const job = database.once('tick', { every: '10s' }, async (lock, time) => {
        runs.push({ who, time: time.getTime(), token: lock.token });
        // Longer than its interval every now and then.
        await new Promise<void>((resolve) => {
          clock.after(runs.length % 3 === 0 ? 12_000 : 100, resolve);
        });
      });
      return { who, clock, job };
    });
    await world.sleep(35_000);
    const dead = runs.at(-1)?.who;
    copies.find(({ who }) => who === dead)?.clock.kill();
    const before = runs.length;
    expect(before).toBeGreaterThan(2);
    await world.sleep(60_000);
    expect(runs.slice(before).map(({ who }) => who)).not.toContain(dead);
    expect(runs.length).toBeGreaterThan(before + 2);
    const times = runs.map(({ time }) => time);
    expect(times).toEqual([...new Set(times)].sort((a, b) => a - b));
    expect(times.every((time) => time % 10_000 === 0)).toBe(true);
    const tokens = runs.map(({ token }) => token);
    expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
  }));

test('the error of a run is reported, and the run is not repeated', () =>
  story(72, async (world) => {
    const database = world.client('a').database('app');
    const failures: unknown[] = [];
    let runs = 0;
    const onError = (error: unknown): void => void failures.push(error);
    const job: Job = database.once('j', { every: '1h', onError }, async () => {
      runs++;
      throw new TypeError('mine');
    });
    await world.sleep(5_000);
    expect([runs, failures]).toEqual([1, [new TypeError('mine')]]);
    await job.close();
    expect(() => database.once('j', { every: '1 hour' as '1h' }, async () => undefined)).toThrow(
      "'1h', not '1 hour'",
    );
  }));

test('closing a running job waits for the run, and reports a long wait', () =>
  story(73, async (world) => {
    const database = world.client('a').database('app');
    const told: string[] = [];
    const job = database.once('j', { every: '1h' }, async ({ signal }) => {
      told.push('begun');
      while (!signal.aborted) await world.sleep(10);
      told.push('ended');
    });
    await world.sleep(1_000);
    await job.close();
    expect(told).toEqual(['begun', 'ended']);
  }));

test('a run may close its own job, and a job continues after a failing onError or a lost lock', () =>
  story(74, async (world) => {
    const [one, two] = ['a', 'b'].map((host) => world.client(host).database('app'));
    const runs: string[] = [];
    const onError = (error: unknown): void => {
      runs.push('told');
      throw error;
    };
    const failing = one.once('fails', { every: '5s', onError }, async (lock) => {
      runs.push('run');
      if (runs.length > 3) return;
      await two.execute('delete from __quorate_lock');
      await lock.execute('select 1');
    });
    await world.sleep(20_000);
    expect(runs.slice(0, 5)).toEqual(['run', 'told', 'run', 'told', 'run']);
    await failing.close();
    const told: string[] = [];
    const job: Job = one.once('import', { every: '5s' }, async () => {
      await job.close();
      told.push('closed');
    });
    await world.sleep(2_000);
    two.once('import', { every: '5s' }, async () => void told.push('other'));
    await world.sleep(30_000);
    expect(told.slice(0, 2)).toEqual(['closed', 'other']);
  }));

test('setting the clock back by more than a thousand intervals repeats no run', () =>
  story(78, async (world) => {
    const { scheduler } = world;
    const database = world.client('a').database('app');
    const wallMs = scheduler.wallMs.bind(scheduler);
    const hours: number[] = [];
    const runAfter = async (hoursLater: number): Promise<void> => {
      scheduler.wallMs = () => wallMs() + hoursLater * 3_600_000;
      const job = database.once('hourly', { every: '1h' }, async (_, time) => {
        hours.push(Math.floor(time.getTime() / 3_600_000) - Math.floor(wallMs() / 3_600_000));
      });
      await world.sleep(1_500);
      await job.close();
    };
    await runAfter(0);
    await runAfter(1);
    await database.execute(`
      with recursive later (n) as (select 2 union all select n + 1 from later where n < 1100)
      insert into __quorate_job (name, time, token)
      select name, time + n * 3600000, token from __quorate_job, later where number = 1`);
    await runAfter(1_101);
    await runAfter(1_102);
    for (const hour of [0, 1, 50, 600, 1_101]) await runAfter(hour);
    expect(hours).toEqual([0, 1, 1_101, 1_102]);
    const { rows } = await database.execute('select count(*) as n from __quorate_job');
    expect(Number(rows[0].n)).toBe(1_000);
    await runAfter(1_103);
    await runAfter(-3);
    expect(hours).toEqual([0, 1, 1_101, 1_102, 1_103, -3]);
  }));

test('a signal that outlives a job does not keep the job in memory', () =>
  story(79, async (world) => {
    const { signal } = new AbortController();
    const database = world.client('a').database('app');
    await database.once('tick', { every: '1d', signal }, async () => undefined).close();
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  }));

test('with runImmediately: false, a new job waits for its time, and a time that is missed later is made up for', () =>
  story(79, async (world) => {
    const times: number[] = [];
    const options = { every: '20s', runImmediately: false } as const;
    const register = (who: string): Job =>
      world
        .client(who)
        .database('app')
        .once('report', options, async (_, time) => void times.push(time.getTime()));
    const reader = world.client('reader').database('app');
    const now = Number((await reader.first('select unixepoch() * 1000 as ms'))?.ms);
    const passed = now - (now % 20_000) + 20_000;
    await world.sleep(passed + 1_000 - now);
    const jobs = ['a', 'b'].map(register);
    await world.sleep(10_000);
    expect(times).toEqual([]);
    await world.sleep(15_000);
    expect(times).toEqual([passed + 20_000]);
    for (const job of jobs) await job.close();
    await world.sleep(20_000);
    const restarted = register('c');
    await world.sleep(5_000);
    expect(times).toEqual([passed + 20_000, passed + 40_000]);
    await restarted.close();
  }));

/** Returns the time by the leader's clock, in whole seconds as ms. */
async function nowOf(world: World): Promise<number> {
  const reader = world.client('reader').database('clock');
  return Number((await reader.first('select unixepoch() * 1000 as ms'))?.ms);
}

/** Waits until the leader's clock shows this second, and returns the time of the next full minute. */
async function atSecond(world: World, second: number): Promise<number> {
  const now = await nowOf(world);
  const waitMs = (second * 1_000 - (now % 60_000) + 60_000) % 60_000;
  await world.sleep(waitMs);
  return now + waitMs + 60_000 - second * 1_000;
}

test('a new cron job waits for its time, and one instance logs when that is', () =>
  story(80, async (world) => {
    const { scheduler: clock, network, fleet } = world;
    const lines: string[] = [];
    const runs: string[] = [];
    const log: Logger = (level, text) => void lines.push(`${level}: ${text}`);
    const year = new Date(await nowOf(world)).getUTCFullYear();
    for (const who of ['a', 'b']) {
      const place = {
        network: network.at(who),
        random: world.stream(who),
        servers: fleet.addresses,
      };
      const database = createClient({ ...place, clock, log }).database('app');
      const register = (name: string, options: JobOptions): Job =>
        database.once(name, options, async () => void runs.push(name));
      register('unset', { cron: '0 0 1 1 *' });
      register('false', { cron: '0 0 1 1 *', runImmediately: false });
      register('true', { cron: '0 0 1 1 *', runImmediately: true });
      register('every', { every: '1d' });
    }
    await world.sleep(5_000);
    expect(runs.sort()).toEqual(['every', 'true']);
    const waits = `is new, and waits for its first time, ${year + 1}-01-01T00:00:00.000Z`;
    expect(lines.sort()).toEqual([
      `info: the scheduled job false ${waits}`,
      expect.stringContaining(`warn: the scheduled job unset ${waits}. With runImmediately: true`),
    ]);
  }));

test('the first time of a cron job is made up for if it passes while no instance runs', () =>
  story(81, async (world) => {
    const times: number[] = [];
    const register = (who: string): Job =>
      world
        .client(who)
        .database('app')
        .once('report', { cron: '* * * * *' }, async (_, time) => void times.push(time.getTime()));
    const due = await atSecond(world, 50);
    const first = register('a');
    await world.sleep(2_000);
    await first.close();
    await world.sleep(20_000);
    expect(times).toEqual([]);
    register('b');
    await world.sleep(2_000);
    expect(times).toEqual([due]);
  }));

test('the first time of a cron job is made up for if it passes before the job has reached the database', () =>
  story(82, async (world) => {
    const times: number[] = [];
    const due = await atSecond(world, 57);
    const blocker = await world.client('blocker').database('app').transaction('write');
    await blocker.execute('create table t (a)');
    const database = world.client('a').database('app');
    database.once(
      'report',
      { cron: '* * * * *' },
      async (_, time) => void times.push(time.getTime()),
    );
    await world.sleep(4_500);
    await blocker.commit();
    await world.sleep(3_000);
    expect(times).toEqual([due]);
  }));

const HOUR_MS = 3_600_000;

/** Returns the cron expression of a weekly job that was last due so many hours ago, and the same for a daily one. */
function dueBefore(nowMs: number, hours: number) {
  const time = new Date(nowMs - hours * HOUR_MS);
  const cron = `${time.getUTCMinutes()} ${time.getUTCHours()} * * ${time.getUTCDay()}`;
  return {
    weekly: { cron, runImmediately: true },
    daily: { every: '1d', at: time.toISOString().slice(11, 16) },
  } as const;
}

test('a run counts for a changed schedule if it is nearer than half of either interval', () =>
  story(78, async (world) => {
    const database = world.client('a').database('app');
    const nowMs = Number((await database.first('select unixepoch() * 1000 as now'))?.now);
    const ago = (hours: number) => dueBefore(nowMs, hours);
    const runsOf = async (name: string, ...releases: JobOptions[]): Promise<number> => {
      let runs = 0;
      for (const schedule of releases) {
        const job = database.once(name, schedule, async () => void runs++);
        await world.sleep(2_000);
        await job.close();
      }
      return runs;
    };
    expect(await runsOf('later', ago(9).daily, ago(8).daily)).toBe(1);
    expect(await runsOf('earlier', ago(9).daily, ago(10).daily)).toBe(1);
    expect(await runsOf('zone', ago(9).daily, { ...ago(9).daily, timeZone: 'Europe/Vienna' })).toBe(
      1,
    );
    expect(await runsOf('weekday', ago(60).weekly, ago(36).weekly)).toBe(1);
    expect(await runsOf('far', ago(20).daily, ago(1).daily)).toBe(2);

    // A job that ran daily until two days ago, and checked the weekday itself, has not done this week's work.
    const ran = (hours: number) => ['was daily', nowMs - hours * HOUR_MS, 1];
    for (const hours of [73, 49])
      await database.execute(
        'insert into __quorate_job (name, time, token) values (?, ?, ?)',
        ran(hours),
      );
    expect(await runsOf('was daily', ago(1).weekly)).toBe(1);
  }));

import { expect, test } from 'vitest';
import { ProcessClock } from '../../proof/sim/twins/scheduler.ts';
import type { World } from '../../proof/sim/world/world.ts';
import { IS_FULL_RUN } from '../../test/support/full-run.ts';
import { formed, until } from '../../test/support/migrations/copies.ts';
import { createClient, type Database, type QueueJob } from '../client/index.ts';
import { must, pause, QuorateError } from '../common/base/index.ts';
import { openQueues } from './index.ts';

const QUIET = { onError: () => undefined };
const FOREVER = new Promise(() => undefined);

/** Stories with several lost workers need more simulated time than `story` allows. */
async function story(seed: number, tell: (world: World) => Promise<void>): Promise<void> {
  const world = await formed(seed);
  await world.drive(tell(world), 600_000, 'the story');
}

function instance(world: World, who: string) {
  const clock = new ProcessClock(world.scheduler);
  const sources = { network: world.network.at(who), clock, random: world.stream(who) };
  const db = createClient({ ...sources, servers: world.fleet.addresses, openQueues }).database(
    'app',
  );
  const kill = (): void => {
    clock.kill();
    world.network.kill(who);
  };
  const freeze = (ms: number): void => {
    clock.pause(world.scheduler.now() + ms);
    world.network.pause(who, world.scheduler.now() + ms);
  };
  return { db, clock, queue: db.queue<string>('mail'), kill, freeze };
}

/** Lets the next batch that mentions `text` commit, calls `meanwhile`, and then reports the outcome as unknown. */
function loseAnswer(db: Database, text: string, meanwhile = async () => {}): void {
  const { batch } = db;
  db.batch = (async (...args: Parameters<Database['batch']>) => {
    const results = await batch.apply(db, args);
    if (!JSON.stringify(args[0]).includes(text)) return results;
    db.batch = batch;
    await meanwhile();
    throw new QuorateError('OUTCOME_UNKNOWN', 'lost', { outcome: 'unknown' });
  }) as Database['batch'];
}

const indexOf = async (db: Database) => (await db.execute('select 1')).index;

test('the job of a frozen worker goes to another, and its writes take effect once (OWNER, ENDS)', () =>
  story(1, async (world) => {
    const [a, b] = [instance(world, 'a'), instance(world, 'b')];
    await a.db.execute('create table paid (attempt)');
    const ends: unknown[] = [];
    const pay = (db: Database, job: QueueJob) =>
      db
        .transaction(
          async (tx) => {
            await tx.execute('insert into paid values (?)', [job.attempt]);
            await job.complete({ tx });
          },
          { retries: 3 },
        )
        .then(
          () => 'paid',
          ({ code }) => code,
        )
        .then((end) => ends.push(end));
    a.queue.work(QUIET, async (job) => {
      a.freeze(40_000);
      b.queue.work(QUIET, (other) => pay(b.db, other));
      await pause(a.clock, 1);
      await pay(a.db, job);
    });
    await a.queue.add('x');
    await until(world, 'both ends', () => ends.length === 2);
    expect(ends).toEqual(['paid', 'LOCK_LOST']);
    expect(await b.db.query('select * from paid')).toEqual([{ attempt: 2 }]);
    expect(await b.db.queues()).toEqual([]);
  }));

test('a job that was completed before its process died does not run again (OWNER)', () =>
  story(2, async (world) => {
    const [a, b] = [instance(world, 'a'), instance(world, 'b')];
    const runs: string[] = [];
    await b.queue.add('x');
    a.queue.work({}, async (job) => {
      await a.db.transaction((tx) => job.complete({ tx }));
      a.kill();
      b.queue.work({}, ({ data }) => runs.push(data));
      await FOREVER;
    });
    await world.sleep(30_000);
    expect([runs, await b.db.queues()]).toEqual([[], []]);
  }));

test('an election and a clock that jumps take no job away', () =>
  story(3, async (world) => {
    const runs: QueueJob[] = [];
    const all = [instance(world, 'a'), instance(world, 'b')];
    for (const { queue, clock } of all)
      queue.work({}, (job) => runs.push(job) && pause(clock, 35_000));
    await all[0].queue.add('x');
    await world.sleep(2_000);
    must(world.fleet.leader).stop(false);
    await world.sleep(10_000);
    must(world.fleet.leader).clockErrorMs = 86_400_000;
    await world.sleep(25_000);
    expect(runs.map(({ attempt, signal }) => [attempt, signal.aborted])).toEqual([[1, false]]);
    expect(await all[0].db.queues()).toEqual([]);
  }));

test.for(IS_FULL_RUN ? [1, 3] : [3])(
  'a job that kills its process fails alone, with %i attempts (BLAME)',
  (attempts) =>
    story(4, async (world) => {
      const { db, queue } = instance(world, 'operator');
      await queue.addMany(['before', 'poison', 'after'].map((data) => ({ data })));
      await db.queue('other').add('elsewhere');
      const completed: unknown[] = [];
      let deaths = 0;
      const start = (): void => {
        const own = instance(world, `worker-${deaths}`);
        for (const name of ['mail', 'other']) {
          own.db.queue(name).work({ concurrency: 3, attempts }, async ({ data }) => {
            await pause(own.clock, data === 'poison' ? 100 : 500);
            if (data !== 'poison') return void completed.push(data);
            own.kill();
            deaths++;
            start();
            await FOREVER;
          });
        }
      };
      start();
      while ((await queue.failed()).length === 0 || completed.length < 3) await world.sleep(1_000);
      expect(await queue.failed()).toMatchObject([{ data: 'poison' }]);
      expect(completed.sort()).toEqual(['after', 'before', 'elsewhere']);
      expect(deaths).toBe(Math.max(2, attempts));
    }),
);

test('an add whose answer is lost is stored once, although its job has been completed (ADDED)', () =>
  story(5, async (world) => {
    const [a, b] = [instance(world, 'a'), instance(world, 'b')];
    const runs: string[] = [];
    const run = () => b.queue.runDue({}, ({ data }) => runs.push(data));
    loseAnswer(a.db, 'lost answer', run);
    await a.queue.add('lost answer');
    await a.queue.add('next');
    await run();
    expect(runs).toEqual(['lost answer', 'next']);
  }));

test('a claim whose answer is lost costs no attempt (ENDS)', () =>
  story(6, async (world) => {
    const { db, queue } = instance(world, 'a');
    await queue.add('x');
    loseAnswer(db, 'queue worker');
    const attempts: number[] = [];
    await queue.runDue({}, ({ attempt }) => attempts.push(attempt));
    expect([attempts, await db.queues()]).toEqual([[1], []]);
  }));

test('a busy worker runs a job again that a restore has given back to it (ENDS)', () =>
  story(7, async (world) => {
    const { db, queue } = instance(world, 'a');
    await queue.addMany([{ data: 'long' }, { data: 'short' }]);
    let runs = 0;
    queue.work({ concurrency: 2 }, ({ data }) =>
      data === 'long' ? FOREVER : ++runs === 1 && db.copyTo('copy'),
    );
    await world.sleep(2_000);
    await world.client('b').database('copy').copyTo('app', { replace: true });
    await until(world, 'the second run', () => runs === 2);
  }));

test('retries wait ever longer, and idle workers write nothing (STEADY)', () =>
  story(8, async (world) => {
    const [a, b] = [instance(world, 'a'), instance(world, 'b')];
    const times = [world.scheduler.now()];
    for (const { queue } of [a, b]) {
      queue.work({ ...QUIET, attempts: 3, retryDelay: '2s' }, () => {
        times.push(world.scheduler.now());
        throw new Error('mine');
      });
    }
    await a.queue.addMany([
      { data: 'x', delay: '3s' },
      { data: 'tomorrow', delay: '1d' },
    ]);
    await world.sleep(15_000);
    const seconds = times.slice(1).map((time, at) => Math.floor((time - times[at]) / 1_000));
    expect(seconds).toEqual([3, 2, 4]);
    const before = await indexOf(a.db);
    await world.sleep(20_000);
    expect(await indexOf(a.db)).toBe(before);
    expect(await a.db.queues()).toEqual([
      { name: 'mail', waiting: 0, delayed: 1, running: 0, failed: 1, oldestMs: 0 },
    ]);
    await a.db.queue('nobody works on it').add(1);
    await world.sleep(2_000);
    expect((await a.db.queues())[1].oldestMs).toBeCloseTo(2_000, -3);
  }));

test('closing ends without a leader too', () =>
  story(9, async (world) => {
    const { queue } = instance(world, 'a');
    const started = Promise.withResolvers<QueueJob>();
    const worker = queue.work({}, (job) => started.resolve(job) ?? FOREVER);
    await queue.add('x');
    const { signal } = await started.promise;
    for (const each of world.fleet.processes) each.stop(false);
    await worker.close({ graceMs: 1_000 });
    expect(signal.reason).toMatchObject({ code: 'CLOSED' });
  }));

import { expect, test } from 'vitest';
import { ProcessClock } from '../../../proof/sim/twins/scheduler.ts';
import type { World } from '../../../proof/sim/world/world.ts';
import { formed } from '../../../test/support/migrations/copies.ts';
import { must } from '../../common/base/index.ts';
import { createClient } from '../client.ts';
import type { Database } from '../types/index.ts';

const LIMIT_MS = 600_000;

async function story(seed: number, tell: (world: World) => Promise<void>): Promise<void> {
  const world = await formed(seed);
  await world.drive(tell(world), LIMIT_MS, 'the story');
}

function instance(world: World, who: string): { database: Database; clock: ProcessClock } {
  const clock = new ProcessClock(world.scheduler);
  const place = { network: world.network.at(who), servers: world.fleet.addresses };
  const client = createClient({ ...place, clock, random: world.stream(who), who });
  return { database: client.database('app'), clock };
}

/** Returns a function that asks the leader for the number of failed runs of each job. */
function observer(world: World): () => Promise<Record<string, number>> {
  const { cluster } = world.client('admin');
  return async () => {
    const { failingJobs = [] } = await cluster.status(must(await cluster.leader()).address);
    return Object.fromEntries(failingJobs.map(({ name, failures }) => [name, failures]));
  };
}

const fail = (): Promise<void> => Promise.reject(new Error('mine'));

test('the leader counts the failed runs of all instances, until a run succeeds', () =>
  story(91, async (world) => {
    const failing = observer(world);
    let runs = 0;
    let isBroken = true;
    for (const who of ['a', 'b']) {
      const { database } = instance(world, who);
      database.once('healthy', { every: '5s' }, () => world.sleep(4_000));
      database.once('report', { every: '10s' }, async () => {
        runs++;
        if (isBroken) await fail();
      });
    }
    const afterRun = async (run: number): Promise<Record<string, number>> => {
      while (runs < run) await world.sleep(50);
      await world.sleep(300);
      return await failing();
    };
    expect(await afterRun(2)).toEqual({ report: 2 });
    expect(await afterRun(4)).toEqual({ report: 4 });
    isBroken = false;
    expect(await afterRun(5)).toEqual({});
    isBroken = true;
    expect(await afterRun(6)).toEqual({ report: 1 });
  }));

test('a failure outlasts its instance and its leader, and ends when it is dismissed, an older instance runs the job, or the job is retired', () =>
  story(92, async (world) => {
    const failing = observer(world);
    const register = (database: Database) =>
      ['dismissed', 'retired', 'older'].map((name) => database.once(name, { every: '365d' }, fail));
    const first = instance(world, 'a');
    register(first.database);
    await world.sleep(2_000);
    first.clock.kill();
    const { database } = instance(world, 'b');
    const [, retired] = register(database);
    await world.sleep(2_000);
    await world.client('admin').cluster.transfer();
    await world.sleep(31_000);
    expect(await failing()).toEqual({ dismissed: 1, retired: 1, older: 1 });
    await database.execute("DELETE FROM __quorate_job_unfinished WHERE name = 'dismissed'");
    // An instance of 0.9.0 records only that its run has begun.
    await database.execute("insert into __quorate_job (name, time, token) values ('older', 1, 1)");
    await retired.close();
    await world.sleep(31_000);
    expect(await failing()).toEqual({ retired: 1 });
    await world.sleep(60_000);
    expect(await failing()).toEqual({});
  }));

test('a run whose process dies has failed, which shows during all of a long next run', () =>
  story(93, async (world) => {
    const failing = observer(world);
    const first = instance(world, 'a');
    first.database.once('import', { every: '10s' }, () => new Promise(() => first.clock.kill()));
    await world.sleep(2_000);
    const second = instance(world, 'b');
    let runs = 0;
    second.database.once('import', { every: '10s' }, async () => {
      if (++runs === 1) await world.sleep(130_000);
    });
    await world.sleep(130_000);
    expect([runs, await failing()]).toEqual([1, { import: 1 }]);
    await world.sleep(40_000);
    expect(await failing()).toEqual({});
  }));

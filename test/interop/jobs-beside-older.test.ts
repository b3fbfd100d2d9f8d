// Instances and nodes of release 0.9.0 share scheduled jobs with this one. Delete this in 0.11.0.
import { beforeAll, expect, test } from 'vitest';
import { connect, type Database } from '../../src/index.ts';
import { exerciseQueue } from '../support/queue/exercise.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { type BuiltRelease, buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

const SOON = { timeout: 60_000 };
const QUIET = { log: () => undefined };
const OFTEN = { every: '1s', onError: () => undefined } as const;
const root = directoryForFile('older-jobs');
let older: BuiltRelease['library'];

beforeAll(async () => {
  older = (await buildRelease(PREVIOUS_RELEASE, root)).library;
}, 600_000);

/** Runs the job `report` until it has begun so many times. */
async function run(database: Pick<Database, 'once'>, times: number, fails: boolean): Promise<void> {
  let runs = 0;
  await using _job = database.once('report', OFTEN, async () => {
    runs++;
    if (fails) throw new Error('mine');
  });
  await expect.poll(() => runs, SOON).toBeGreaterThanOrEqual(times);
}

test('a queue works with an older leader, which also copies its jobs', async () => {
  await using node = await older.startNode({ temporary: true, ...QUIET });
  await using current = connect({ servers: [node.address], database: 'app' });
  await exerciseQueue(current);
  await current.queue('mail').add('kept');
  await current.copyTo('copy');
  await using copy = connect({ servers: [node.address], database: 'copy' });
  expect(await copy.queues()).toMatchObject([{ name: 'mail', waiting: 1 }]);
});

test('an older instance does not run a cron job that waits for its first time', async () => {
  await using node = await older.startNode({ temporary: true, ...QUIET });
  const place = { servers: [node.address], database: 'app' };
  const logged = Promise.withResolvers<unknown>();
  await using current = connect({ ...place, log: logged.resolve });
  let runs = 0;
  const yearly = ['yearly', { cron: '0 0 1 1 *' }, async () => void runs++] as const;
  current.once(...yearly);
  await logged.promise;
  node.database('app').once(...yearly);
  // An older leader is told of no failure, or it would end the connection and with it this temporary table.
  await using open = await current.connection();
  await open.execute('create temp table kept (a)');
  await run(current, 3, true);
  await open.execute('select * from kept');
  await run(node.database('app'), 2, false);
  expect(runs).toBe(0);
});

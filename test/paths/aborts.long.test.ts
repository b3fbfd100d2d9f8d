// Aborts each kind of write at every step of the simulator, also after a lost connection (DEF).
import { expect, test } from 'vitest';
import { ABORTABLE_WRITES, Aborts, INSERT } from '../../proof/sim/workloads/aborts.ts';
import { AdapterDatabase } from '../../src/adapters/connection/index.ts';
import { IS_SEARCH } from '../support/seeds.ts';
import { Stack } from './stack.ts';

const FOLLOWER = 1;
/** The connection is lost at every fourth step, and in the nightly run at every step. */
const STRIDE = IS_SEARCH ? 1 : 4;
const WRITES: typeof ABORTABLE_WRITES = {
  ...ABORTABLE_WRITES,
  'a settled statement': (database, id, options) =>
    new AdapterDatabase(database, true).execute(INSERT, [id], options),
  'a settled statement with rows': (database, id, options) =>
    new AdapterDatabase(database, true).execute(`${INSERT} RETURNING id`, [id], options),
};
const PLACES = [
  { name: 'on the leader', paths: [], pipelined: false },
  { name: 'in a pipeline', paths: ['application-transaction'], pipelined: true },
] as const;
const CASES = PLACES.flatMap((place) =>
  Object.entries(WRITES).map(([name, write]) => [name, place.name, write, place] as const),
);

test.each(CASES)('%s %s tells the truth', async (_name, _where, write, { paths, pipelined }) => {
  const stack = await Stack.start(1, false);
  stack.force(paths);
  const database = stack.clients[FOLLOWER].database('shop', { pipelined });
  const workload = new Aborts();
  await stack.run(database.execute(workload.tables));

  /** Returns whether the write has lasted until its abort. */
  async function isAborted(disconnectAt: number, abortAt: number): Promise<boolean> {
    // This reconnects, and waits until the previous write has released the write lock.
    await stack.run(database.execute('DELETE FROM aborted WHERE false'));
    const caller = new AbortController();
    const writing = workload.write(write, database, caller.signal);
    await stack.run(writing, (step) => {
      if (step === disconnectAt) stack.resetConnection(FOLLOWER);
      if (step === abortAt) caller.abort();
    });
    return caller.signal.aborted;
  }

  const never = Number.POSITIVE_INFINITY;
  // The first write creates the internal tables.
  await isAborted(never, never);
  expect(await stack.run(workload.write(write, database, AbortSignal.abort()))).toBe('failed');
  for (let step = 0; await isAborted(never, step); step++) {
    if (step % STRIDE !== 0) continue;
    let abortAt = step;
    while (await isAborted(step, abortAt)) abortAt++;
  }
  await stack.run(stack.sleep(1_000).then(() => workload.check(database)));
  expect(workload.acknowledged).toBeGreaterThan(1);
  await stack.close();
});

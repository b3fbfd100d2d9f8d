import { expect } from 'vitest';
import type { Database } from '../../../src/client/index.ts';

/** Uses the ordinary calls of a queue in an empty database, for tests of other servers and kinds of client. Leaves no job. */
export async function exerciseQueue(db: Database): Promise<void> {
  const queue = db.queue<string>('mail');
  await db.execute('create table sent (text)');
  const worker = queue.work({ attempts: 2, retryDelay: 1, onError: () => undefined }, (job) =>
    db.transaction(async (tx) => {
      await tx.execute('insert into sent values (?)', [job.data]);
      await job.complete({ tx });
      if (job.data === 'bad') throw new Error('mine');
    }),
  );
  await db.transaction((tx) => queue.add('in a transaction', { tx, key: 'k' }));
  await queue.addMany([{ data: 'bad' }, { data: 'later', delay: 20 }]);
  await expect
    .poll(() => db.queues(), { timeout: 60_000 })
    .toMatchObject([{ waiting: 0, delayed: 0, running: 0, failed: 1 }]);
  await worker.close();
  const sent = await db.query('select text from sent order by text');
  expect(sent.map(({ text }) => text)).toEqual(['in a transaction', 'later']);
  const [failed] = await queue.failed();
  expect(failed).toMatchObject({ data: 'bad', attempts: 2 });
  expect(await queue.retryFailed([failed.id])).toBe(1);
  expect(await queue.clear()).toBe(1);
}

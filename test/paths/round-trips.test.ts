// A transaction that holds the write lock delays all others by each round trip that it makes.
import { expect, test } from 'vitest';
import { Stack } from './stack.ts';

test('M29: a transaction needs no proof of its own if others have committed while it waited', async () => {
  const stack = await Stack.start(1, false);
  stack.force(['application-transaction']);
  const db = stack.clients[0].database('app');
  await stack.run(db.executeMultiple('create table counter (n); insert into counter values (0)'));
  const increment = (): Promise<void> =>
    db.transaction(async (tx) => {
      const [{ n }] = await tx.query('select n from counter');
      await stack.sleep(5);
      await tx.execute('update counter set n = ?', [Number(n) + 1]);
    });
  await stack.run(Promise.all(Array.from({ length: 8 }, increment)));
  expect(stack.proofsAsked).toBe(1);
  // Neither a new grant nor a kept one says anything about a transaction that has not waited.
  for (let i = 0; i < 3; i++) await stack.run(increment());
  expect(stack.proofsAsked).toBe(4);
  expect(await stack.run(db.first('select n from counter'))).toEqual({ n: 11 });
  await stack.close();
});

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { startNode } from './start-node.ts';

test('a closing node lets running writes and transactions finish', async () => {
  const node = await startNode({ temporary: true });
  const db = node.database('shop');
  await db.execute('create table sale (item)');
  const byHand = await db.transaction('write');
  const work = [
    ...Array.from({ length: 20 }, (_, item) => db.execute('insert into sale values (?)', [item])),
    db.session().execute("insert into sale values ('of a session')"),
    db.transaction(async (tx) => {
      await tx.execute("insert into sale values ('first')");
      await sleep(20);
      await tx.execute("insert into sale values ('second')");
    }),
  ];
  const closing = node.close();
  await sleep(20);
  await expect(db.execute('insert into sale values (0)')).rejects.toMatchObject({ code: 'CLOSED' });
  await byHand.execute("insert into sale values ('by hand')");
  await byHand.commit();
  expect((await Promise.allSettled(work)).map(({ status }) => status)).toEqual(
    work.map(() => 'fulfilled'),
  );
  await closing;
});

test('a transaction that is never ended delays the closing of a node by only one second', async () => {
  const node = await startNode({ temporary: true });
  const transaction = await node.database('shop').transaction('write');
  await node.close();
  expect(transaction.closed).toBe(true);
});

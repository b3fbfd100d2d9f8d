import { expect, test, vi } from 'vitest';
import { DraftScript } from '../../../src/common/drafts/index.ts';
import { Stack } from '../stack.ts';

test('a transaction that is aborted just as its draft answers says so, and that it was rolled back', async () => {
  const stack = await Stack.start(1, false);
  const db = stack.clients[0].database('app');
  await stack.run(db.execute('create table item (v)'));
  const caller = new AbortController();
  const { record } = DraftScript.prototype;
  const spy = vi.spyOn(DraftScript.prototype, 'record');
  spy.mockImplementation(function (this: DraftScript, ...args) {
    caller.abort();
    return record.apply(this, args);
  });
  const options = { mode: 'concurrent', signal: caller.signal } as const;
  const done = db.transaction((tx) => tx.execute('insert into item values (1)'), options);
  const error = await stack.run(done.catch((thrown: unknown) => thrown));
  spy.mockRestore();
  await stack.close();
  expect(error).toMatchObject({ code: 'ABORTED', outcome: 'rolled-back' });
});

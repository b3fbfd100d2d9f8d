import { expect, test, vi } from 'vitest';
import { Call } from '../../../src/client/call.ts';
import { DraftScript } from '../../../src/common/drafts/index.ts';
import { Stack } from '../stack.ts';

test.each(['ABORTED', 'TIMEOUT'])(
  'a transaction that ends with %s just as its draft answers says so, and that it was rolled back',
  async (code) => {
    const stack = await Stack.start(1, false);
    const db = stack.clients[0].database('app');
    await stack.run(db.execute('create table item (v)'));
    const caller = new AbortController();
    const listen = vi.spyOn(Call.prototype, 'listen');
    const { record } = DraftScript.prototype;
    vi.spyOn(DraftScript.prototype, 'record').mockImplementation(function (
      this: DraftScript,
      ...args
    ) {
      // The limit of the whole transaction, to which it listens, expires before that of the statement.
      const at = listen.mock.calls.findIndex(([listener]) => 'rolledBack' in listener);
      if (code === 'TIMEOUT') (listen.mock.contexts[at] as Call).expire();
      else caller.abort();
      return record.apply(this, args);
    });
    const options = { mode: 'concurrent', signal: caller.signal } as const;
    const done = db.transaction((tx) => tx.execute('insert into item values (1)'), options);
    const error = await stack.run(done.catch((thrown: unknown) => thrown));
    vi.restoreAllMocks();
    await stack.close();
    expect(error).toMatchObject({ code, outcome: 'rolled-back' });
  },
);

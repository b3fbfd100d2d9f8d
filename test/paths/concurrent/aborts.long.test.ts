import { expect, test, vi } from 'vitest';
import { Call } from '../../../src/client/call.ts';
import { DraftScript } from '../../../src/common/drafts/index.ts';
import { Tickets } from '../../../src/core/machine/writer/tickets.ts';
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

test.each([
  ['rollback', 'first'],
  ['rollback', 'second'],
  ['close', 'first'],
  ['close', 'second'],
] as const)(
  'after %s(), a transaction whose %s statement waits for the write lock does not keep it',
  async (end, place) => {
    const stack = await Stack.start(1, false);
    const db = stack.clients[1].database('app');
    const scenario = async (): Promise<void> => {
      await db.execute('create table item (v)');
      const earlier = await stack.clients[0].database('app').transaction('write');
      const transaction = await db.transaction('concurrent', { idleMs: 30_000 });
      if (place === 'second') await transaction.execute('insert into item values (1)');
      const waiting = transaction.execute('create table other (v)').catch((error) => error);
      await stack.sleep(50);
      await transaction[end]();
      await earlier.commit();
      expect(await waiting).toMatchObject({ code: 'TX_CLOSED' });
      await db.execute('insert into item values (2)', [], { timeoutMs: 1_000 });
      expect(await db.query('select v from item')).toEqual([{ v: 2 }]);
    };
    await stack.run(scenario()).finally(() => stack.close());
  },
);

test.each(['mode', 'connection'])(
  'HELD: a transaction that is aborted at any moment gives its ticket back, by %s',
  async (way) => {
    const stack = await Stack.start(1, false);
    const db = stack.clients[1].database('app');
    await stack.run(db.execute('create table item (id integer primary key autoincrement)'));
    const issue = vi.spyOn(Tickets.prototype, 'issue');
    const add = async (signal?: AbortSignal): Promise<void> => {
      const connection = way === 'mode' ? undefined : await db.connection();
      await (connection ?? db)
        .transaction((tx) => tx.first('insert into item default values returning id'), {
          mode: 'concurrent',
          signal,
        })
        .finally(() => connection?.close());
    };
    // A conflict makes later transactions take tickets.
    await stack.run(Promise.allSettled([add(), add()]));
    for (let moment = 0, hasCommitted = false; !hasCommitted; moment++) {
      const caller = new AbortController();
      const [end] = await stack.run(Promise.allSettled([add(caller.signal)]), (step) => {
        if (step === moment) caller.abort();
      });
      hasCommitted = end.status === 'fulfilled' && !caller.signal.aborted;
      await stack.run(stack.sleep(20));
      const [tickets] = issue.mock.contexts as Tickets[];
      expect(tickets?.size ?? 0, `at moment ${moment}`).toBe(0);
    }
    expect(issue).toHaveBeenCalled();
    vi.restoreAllMocks();
    await stack.close();
  },
);

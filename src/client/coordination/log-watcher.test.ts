import { expect, test } from 'vitest';
import { Scheduler } from '../../../proof/sim/twins/scheduler.ts';
import { Deadlines, type LogIndex, logIndex } from '../../common/base/index.ts';
import { Call } from '../call.ts';
import type { Link, RunResponse } from '../links/link.ts';
import { LogWatcher } from './log-watcher.ts';

test('all waiters share one request at the node, and its answer wakes them', async () => {
  const asked: LogIndex[] = [];
  let answer = (_: Pick<RunResponse, 'index'>): void => undefined;
  const run: Link['run'] = ({ minimumIndex }) => {
    asked.push(minimumIndex);
    return new Promise((resolve) => {
      answer = resolve as typeof answer;
    });
  };
  const deadlines = new Deadlines(new Scheduler());
  const news = new LogWatcher(deadlines, {
    run: (_task, _call, attempt) => attempt({ run } as Link),
  });
  const call = new Call(deadlines, 60_000);
  const waiting = ['a', 'a', 'b'].map((database) => news.after(0, database, call));
  answer({ index: logIndex(7) });
  expect(await Promise.all(waiting)).toEqual([7, 7, 7]);
  // A waiter that has seen less looks at once.
  expect(await news.after(5, 'a', call)).toBe(7);
  expect(asked).toEqual([1]);
  void news.after(7, 'a', call);
  expect(asked).toEqual([1, 8]);
});

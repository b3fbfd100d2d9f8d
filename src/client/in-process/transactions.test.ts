import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { Deadlines, logIndex } from '../../common/base/index.ts';
import { Call } from '../call.ts';
import type { LinkStream, Place, Run, RunEnd } from '../links/link.ts';
import type { InProcessNode, LocalTransaction } from './node.ts';
import { InProcessTransactions } from './transactions.ts';

const LENT = JSON.stringify({ turn: 1, epoch: 1, sequence: 1, counters: ['0', '0', '0'] });
const BEGIN = { kind: 'statement', statements: [{ sql: 'begin immediate' }] } as unknown as Run;

test('a cancelled BEGIN whose follower is catching up leaves no transaction behind', async () => {
  const ended: boolean[] = [];
  const transaction: Partial<LocalTransaction> = { end: (isAccepted) => ended.push(isAccepted) };
  let catchUp: (followed: Awaited<ReturnType<InProcessNode['follow']>>) => void = () => undefined;
  const node: Partial<InProcessNode> = {
    address: '127.0.0.1:9002',
    follow: () =>
      new Promise((resolve) => {
        catchUp = resolve;
      }),
  };
  const leader: Partial<LinkStream> = {
    run: async (run) => {
      run.rows?.()(0, ['lent'], [[LENT]], () => undefined);
      return { index: logIndex(7), inTransaction: true } as RunEnd;
    },
  };
  const place: Partial<Place> = {
    protocol: 'extension',
    address: '127.0.0.1:9001',
    openStream: () => ({ ...leader, place }) as LinkStream,
  };
  const options = { database: 'app', readOnly: false, idleMs: 0 };
  const transactions = new InProcessTransactions(node as InProcessNode);
  const call = new Call(new Deadlines(new TestClock()), 100);
  const begun = transactions.openStream(place as Place, options).run(BEGIN, call);
  await nextTurn();
  call.expire();
  await expect(begun).rejects.toThrow('no result within 100 ms');
  catchUp({ transaction: transaction as LocalTransaction, isProven: true });
  await nextTurn();
  expect(ended).toEqual([false]);
});

import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { Deadlines, logIndex, pause } from '../../common/base/index.ts';
import { type Grant, NO_RESULT } from '../../common/wire/index.ts';
import { Call } from '../call.ts';
import type { Endpoint, LinkStream, RunRequest, RunResponse } from '../links/link.ts';
import { InProcessTransactions } from './in-process-transactions.ts';
import type { InProcessNode, LocalTransaction } from './node.ts';

const IDLE_MS = 700;
const GRANT = { loanNumber: 1, epoch: 1, sequence: 1, idleMs: IDLE_MS } as Grant;
const runOf = (sql: string): RunRequest =>
  ({ kind: 'statement', statements: [{ sql }] }) as unknown as RunRequest;
const BEGIN = runOf('begin immediate');

/** Opens a stream from a follower to a leader that grants the write lock. `hear` gets each request that is sent, and may delay its answer. */
function openOnFollower(
  follower: Partial<InProcessNode>,
  hear: (run: RunRequest) => unknown = () => undefined,
): LinkStream {
  const node: Partial<InProcessNode> = {
    address: '127.0.0.1:9002',
    catchUp: (_grant, index, done) => done(index),
    ...follower,
  };
  const leader: Partial<LinkStream> = {
    run: async (run) => {
      await hear(run);
      const grant = run.borrows === true ? GRANT : undefined;
      return { index: logIndex(7), inTransaction: true, grant } as RunResponse;
    },
    close: () => undefined,
  };
  const place: Partial<Endpoint> = {
    protocol: 'extension',
    address: '127.0.0.1:9001',
    openStream: () => ({ ...leader, endpoint: place }) as LinkStream,
  };
  const options = { database: 'app', readOnly: false, idleMs: 0 };
  return new InProcessTransactions(node as InProcessNode, new TestClock()).openStream(
    place as Endpoint,
    options,
  );
}

test('a cancelled BEGIN whose follower is catching up leaves no transaction behind', async () => {
  const follow = vi.fn();
  const catchUp = vi.fn<InProcessNode['catchUp']>();
  const stream = openOnFollower({ follow, catchUp });
  const call = new Call(new Deadlines(new TestClock()), 100);
  const begun = stream.run(BEGIN, call);
  await nextTurn();
  call.expire();
  await expect(begun).rejects.toThrow('no result within 100 ms');
  const [[, index, done]] = catchUp.mock.calls;
  done(index);
  await nextTurn();
  expect(follow).not.toHaveBeenCalled();
});

test.each([[[50]], [[170, 690]], [[690]]])(
  'a follower with pauses of %j ms is never silent for as long as the idle limit of its leader',
  async (pauses) => {
    const clock = new TestClock();
    const deadlines = new Deadlines(clock);
    const taken = { columns: [], columnTypes: [], rows: [] };
    const transaction: Partial<LocalTransaction> = {
      run: () => ({ taken, result: { ...NO_RESULT, rowsAffected: 1 } }),
      end: () => undefined,
    };
    const heardAt: number[] = [];
    const stream = openOnFollower({ follow: () => transaction as LocalTransaction }, () =>
      heardAt.push(clock.now()),
    );
    const send = (run: RunRequest) => clock.until(stream.run(run, new Call(deadlines, 60_000)));
    await send(BEGIN);
    const beganAt = clock.now();
    for (let i = 0; i < 40; i++) {
      await clock.until(pause(clock, pauses[i % pauses.length]));
      await send(runOf('insert into t values (1)'));
    }
    const gaps = [...heardAt.slice(1), clock.now()].map((at, i) => at - heardAt[i]);
    expect(Math.max(...gaps)).toBeLessThan(IDLE_MS);
    expect(heardAt.length).toBeLessThanOrEqual(2 + (20 * (clock.now() - beganAt)) / IDLE_MS);
    // A transaction that has really stopped is not kept alive.
    await clock.until(pause(clock, IDLE_MS));
    const count = heardAt.length;
    await clock.until(pause(clock, 10 * IDLE_MS));
    expect(heardAt).toHaveLength(count);
    stream.close();
  },
);

test("a follower's transaction sends no keep-alive for the time that it has waited for the write lock", async () => {
  const clock = new TestClock();
  const deadlines = new Deadlines(clock);
  const taken = { columns: [], columnTypes: [], rows: [] };
  const transaction: Partial<LocalTransaction> = {
    run: () => ({ taken, result: { ...NO_RESULT, rowsAffected: 1 } }),
    end: () => undefined,
  };
  const heard: RunRequest[] = [];
  const stream = openOnFollower({ follow: () => transaction as LocalTransaction }, (run) => {
    heard.push(run);
    return pause(clock, 10 * IDLE_MS);
  });
  for (const run of [BEGIN, runOf('insert into t values (1)')])
    await clock.until(stream.run(run, new Call(deadlines, 60_000)));
  expect(heard).toHaveLength(1);
  stream.close();
});

test('drafts that begin together let the event loop run between them', async () => {
  const clock = new TestClock();
  const transactions = new InProcessTransactions({} as InProcessNode, clock);
  const call = new Call(new Deadlines(clock), 60_000);
  let begun = 0;
  const begin = async (): Promise<void> => {
    await transactions.takeTurn(call);
    clock.pause(3);
    begun++;
  };
  const all = Promise.all(Array.from({ length: 50 }, begin));
  await nextTurn();
  expect(begun).toBeLessThan(5);
  await clock.until(all);
  expect(begun).toBe(50);
});

test('the event loop gets its turn sooner after a write to a virtual table', async () => {
  const clock = new TestClock();
  const transactions = new InProcessTransactions({} as InProcessNode, clock);
  const call = new Call(new Deadlines(clock), 100);
  const last = { taken: { columns: [], columnTypes: [], rows: [] }, result: NO_RESULT };
  await clock.until(Promise.resolve(transactions.giveWay(call, last)));
  clock.pause(2);
  expect(transactions.giveWay(call, last)).toBeUndefined();
  expect(transactions.giveWay(call, { ...last, writesVirtualTable: true })).toBeDefined();
});

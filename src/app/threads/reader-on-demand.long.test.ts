import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel, type Worker } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { statementWork, submission } from '../../../test/support/machine/world.ts';
import { LIMITS, logIndex } from '../../common/base/index.ts';
import { localPorts, ThreadPort } from '../../common/platform/index.ts';
import {
  type DirectoryMessage,
  type FromMachine,
  type FromReader,
  Machine,
  packRequest,
  type ToMachine,
  unpackAnswer,
} from '../../core/machine/index.ts';
import { engineOptions, shippedFile, sqliteSettings, startThread } from '../../host/index.ts';
import { READER_IDLE_MS, ReaderOnDemand } from './reader-on-demand.ts';

/** A real reader thread beside a state machine that has the database of `submission`, with one table. */
async function readerBesideMachine() {
  const sqlite = sqliteSettings();
  const directory = new MessageChannel();
  const [toMachine, machineEnd] = localPorts<ToMachine, FromMachine>();
  const readers = [new ThreadPort<DirectoryMessage, never>(directory.port1)];
  const machine = new Machine({ ...engineOptions(sqlite), port: machineEnd, readers });
  await new Promise<void>((resolve) => {
    toMachine.onMessage((message) => {
      if (message.kind !== 'seal') return;
      const { epoch, database, sequence, isLast } = message;
      toMachine.post({ kind: 'publish', epoch, database, sequence, isLast, index: logIndex(1) });
      resolve();
    });
    toMachine.post({ kind: 'lead', epoch: 1 });
    toMachine.post(submission(1, statementWork('CREATE TABLE t AS SELECT 1')));
  });
  const clock = new TestClock();
  const threads: Worker[] = [];
  const code = shippedFile('reader-thread.cjs').toString();
  const reader = new ReaderOnDemand({
    directory: directory.port2,
    packing: { pack: packRequest, unpack: unpackAnswer },
    clock,
    start: (port) => {
      const files = { dir: 'unused' };
      const workerData = { sqlite, limits: LIMITS, files, memoryBytes: 2 ** 26, port };
      threads.push(startThread({ code }, { workerData, transferList: [port] }));
      return threads[threads.length - 1];
    },
    failed: (error) => expect.unreachable(error.message),
  });
  onTestFinished(async () => {
    await reader.close();
    machine.close();
  });
  let request = 0;
  const run = (sql: string, session = 0): Promise<FromReader> =>
    new Promise((resolve) => {
      reader.onMessage(resolve);
      reader.post({ ...submission(++request, statementWork(sql)), session });
    });
  return { reader, clock, threads, run };
}

const DONE = { end: { kind: 'done' } };

test('an idle reader thread ends, and the next one knows the same databases', async () => {
  const { clock, threads, run } = await readerBesideMachine();
  for (let round = 0; round < 3; round++) {
    expect(await run('SELECT * FROM t')).toMatchObject(DONE);
    clock.advance(2 * READER_IDLE_MS);
    await once(threads[round], 'exit');
  }
});

test('a request that comes while the thread is about to end is answered', async () => {
  const { clock, threads, run } = await readerBesideMachine();
  await run('SELECT 1');
  const agreed = once(threads[0], 'message');
  clock.advance(2 * READER_IDLE_MS);
  await agreed;
  expect(await run('SELECT * FROM t')).toMatchObject(DONE);
  expect(threads).toHaveLength(2);
});

test('a reader that has an open transaction stays', async () => {
  const { clock, threads, run } = await readerBesideMachine();
  await run('BEGIN', 7);
  clock.advance(2 * READER_IDLE_MS);
  await sleep(200);
  expect(await run('SELECT * FROM t', 7)).toMatchObject({ state: { transaction: 'read' } });
  expect(threads).toHaveLength(1);
});

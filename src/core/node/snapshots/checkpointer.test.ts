import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { TestClock } from '../../../../test/fakes/test-clock.ts';
import { withMeter } from '../../../../test/support/node/with-meter.ts';
import { LIMITS, logIndex, SeededRandom } from '../../../common/base/index.ts';
import { openLog } from '../../log/index.ts';
import type { ToMachine } from '../../machine/index.ts';
import { MachineCalls } from '../machine-calls.ts';
import { Checkpointer } from './checkpointer.ts';

/** A machine that has applied the first entry, and has no pages. */
function machineCalls(): MachineCalls {
  const calls: MachineCalls = new MachineCalls({
    post(message: ToMachine) {
      if (message.kind === 'cut') {
        const none = { databases: [], retainedPlaces: new Int32Array() };
        const cut = { kind: 'cut', id: message.id, index: logIndex(1), ...none } as const;
        queueMicrotask(() => calls.reply(cut));
      } else if (message.kind === 'read-changes') {
        const { id } = message;
        queueMicrotask(() => calls.reply({ kind: 'cut-changes', id, changes: [] }));
      }
    },
    onMessage: () => undefined,
    drain: () => undefined,
    close: () => undefined,
  });
  return calls;
}

/** A checkpointer on a simulated disk, for which a checkpoint is due after 10 bytes of log. */
async function setUp() {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const { log } = await openLog(disk.mount());
  const configuration = { members: [{ id: 1n, address: '10.0.0.1:9001', role: 'voter' }] } as const;
  const entry = await log.bootstrap(configuration);
  log.committed = { index: 1, entry };
  log.applied = 1;
  const clock = new TestClock();
  const failures: unknown[] = [];
  const queue = { appliedBytes: 0 };
  const durability = { stored: 0 };
  const node = {
    limits: LIMITS,
    options: { clock, snapshot: { checkpointBytes: 10 } },
    calls: machineCalls(),
    log,
    raft: {
      durability,
      stateAt: (index: number) => {
        return { index, term: entry.term, configurationIndex: index, configuration };
      },
    },
    logFormat: { store: () => Promise.resolve() },
    cluster: {
      store: async () => {
        durability.stored = 1;
      },
    },
    localData: { applyQueue: queue },
    notice: { log: (_: string, { reason }: { reason: string }) => failures.push(reason) },
  };
  const checkpointer = new Checkpointer(withMeter(node), { isRunning: false });
  return { disk, log, clock, failures, queue, checkpointer };
}

it('a checkpoint begins before the log is durable, and after a full disk the next waits for a while', async () => {
  const { disk, log, clock, failures, queue, checkpointer } = await setUp();
  const commit = async (times: number): Promise<void> => {
    for (let i = 0; i < times; i++) {
      queue.appliedBytes += 10;
      clock.advance(1_000);
      checkpointer.check();
      for (let turns = 0; turns < 20; turns++)
        await new Promise((resolve) => setImmediate(resolve));
    }
  };
  disk.setCapacity(0);
  await commit(20);
  expect(failures).toEqual([expect.stringContaining('space')]);
  disk.setCapacity(Number.POSITIVE_INFINITY);
  await commit(60);
  expect(failures).toHaveLength(1);
  expect(disk.names()).toContain('quorate-checkpoint');
  await log.close();
});

it('a planned stop lets a running checkpoint finish, although nothing has changed since it began', async () => {
  const { disk, log, queue, checkpointer } = await setUp();
  queue.appliedBytes += 10;
  checkpointer.check();
  await checkpointer.prepareRestart();
  await checkpointer.cancel();
  expect(disk.names()).toContain('quorate-checkpoint');
  await log.close();
});

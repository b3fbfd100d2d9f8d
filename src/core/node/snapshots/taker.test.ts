import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { ProcessClock, Scheduler } from '../../../../proof/sim/twins/scheduler.ts';
import { withMeter } from '../../../../test/support/node/with-meter.ts';
import {
  type Configuration,
  type Entry,
  LIMITS,
  logIndex,
  SeededRandom,
  term,
} from '../../../common/base/index.ts';
import { NodeRecorder } from '../../../common/metrics/index.ts';
import { type DurableLog, openLog } from '../../log/index.ts';
import type { FromMachine, ToMachine } from '../../machine/index.ts';
import type { RaftEvent } from '../../raft/index.ts';
import { MachineCalls } from '../machine-calls.ts';
import type { SnapshotThresholds } from '../options.ts';
import { SnapshotTaker } from './taker.ts';

const CONFIGURATION: Configuration = {
  members: [{ id: 1n, address: '10.0.0.1:9001', role: 'voter' }],
};
function command(fill: number): Entry {
  return { term: term(1), type: 'command', data: new Uint8Array(8).fill(fill) };
}

/** A machine that has applied entries up to `applied`, perhaps more than the log has stored. */
function machineCalls(applied: number): MachineCalls {
  const calls: MachineCalls = new MachineCalls({
    post(message: ToMachine) {
      const answer = answerTo(message);
      if (answer !== undefined) queueMicrotask(() => calls.reply(answer));
    },
    onMessage: () => undefined,
    drain: () => undefined,
    close: () => undefined,
  });
  return calls;

  function answerTo(message: ToMachine) {
    if (message.kind === 'cut') {
      const index = logIndex(applied);
      const none = { databases: [], retainedPlaces: new Int32Array() };
      return { kind: 'cut', id: message.id, index, ...none } as const satisfies FromMachine;
    }
    if (message.kind === 'read-cut') {
      return { kind: 'cut-changes', id: message.id, changes: [] } as const;
    }
    return undefined;
  }
}

/** The log has five entries, and the machine has applied eight: the other members committed the last three. */
async function ahead(thresholds: Partial<SnapshotThresholds> = {}) {
  const { log } = await openLog(new SimulatedDisk({ random: new SeededRandom(1) }).mount());
  await log.bootstrap(CONFIGURATION);
  await append(log, 2, 5);
  log.applied = 0;
  const queue = { appliedBytes: 0 };
  const clock = new ProcessClock(new Scheduler());
  let taken = 0;
  let kept = 0;
  const failures: unknown[] = [];
  const node = {
    limits: LIMITS,
    options: { clock, recorder: new NodeRecorder(clock), snapshot: { entries: 1, ...thresholds } },
    calls: machineCalls(8),
    log,
    raft: {
      stateAt: (index: number) => {
        return {
          index,
          term: term(1),
          configurationIndex: logIndex(1),
          configuration: CONFIGURATION,
        };
      },
      durability: {
        get stored() {
          return log.lastIndex;
        },
      },
    },
    localData: { applyQueue: queue },
    logFormat: { store: () => Promise.resolve() },
    cluster: { store: () => Promise.resolve() },
    counters: { snapshotsTaken: 0 },
    consensus: {
      step: ({ snapshot, trailing }: Extract<RaftEvent, { kind: 'snapshot-taken' }>) => {
        taken = snapshot.index;
        kept = trailing;
      },
    },
    emit: () => undefined,
    notice: { log: (what: string) => failures.push(what) },
    fatal: (error: unknown) => failures.push(error),
  };
  const taker = new SnapshotTaker(withMeter(node), {
    missedEntries: () => 0,
    archivedTo: () => Number.POSITIVE_INFINITY,
    isSending: () => false,
    shrunk: () => undefined,
  });
  log.applied = 8;
  queue.appliedBytes = 8 * 8;
  taker.check();
  await turn();
  return { log, taker, failures, taken: () => taken, kept: () => kept };
}

async function append(log: DurableLog, first: number, last: number): Promise<void> {
  const entries = Array.from({ length: last - first + 1 }, (_, at) => command(first + at));
  await log.persist([{ kind: 'append', first: logIndex(first), entries }]);
}

function turn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

it('a snapshot waits until the applied entries are on disk, even if entries were removed meanwhile (S19)', async () => {
  const { log, taker, failures, taken } = await ahead();
  await log.persist([{ kind: 'truncate', from: logIndex(4) }]);
  await append(log, 4, 7);
  taker.stored();
  await turn();
  expect(taken()).toBe(0);
  await append(log, 8, 8);
  taker.stored();
  await turn();
  await turn();
  expect(failures).toEqual([]);
  expect(taken()).toBe(8);
  expect(log.snapshot?.index).toBe(8);
  await log.close();
});

it('a snapshot that waits for a full disk is cancelled when the leader sends one', async () => {
  const { log, taker, failures, taken } = await ahead();
  await taker.cancel();
  expect(taken()).toBe(0);
  expect(failures).toEqual([]);
  expect(log.snapshot).toBeUndefined();
  await log.close();
});

it.each([
  ['entries', { entries: 1 }],
  ['bytes', { entries: 1000, logBytes: 8 }],
])('is taken after so many %s, and leaves no more of the log than its bytes', async (_, due) => {
  const { log, taker, taken, kept } = await ahead({ ...due, trailingBytes: 20 });
  await append(log, 6, 8);
  taker.stored();
  await turn();
  await turn();
  expect(taken()).toBe(8);
  expect(kept()).toBe(2);
  await log.close();
});

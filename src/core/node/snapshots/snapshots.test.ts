import { expect, test } from 'vitest';
import { TestClock } from '../../../../test/fakes/test-clock.ts';
import { LIMITS, logIndex, term } from '../../../common/base/index.ts';
import { NodeRecorder } from '../../../common/metrics/index.ts';
import { Snapshots } from './snapshots.ts';

test('the sender of a snapshot does not wait for a node that cannot begin to receive it', async () => {
  const clock = new TestClock();
  const steps: unknown[] = [];
  const node = {
    limits: LIMITS,
    options: { clock, recorder: new NodeRecorder(clock) },
    raft: { log: { lastIndex: logIndex(0) } },
    log: {},
    localData: { applyQueue: { resume: () => undefined } },
    leader: undefined,
    cluster: { store: () => Promise.reject(new Error('no room')) },
    notice: { log: () => true },
    consensus: { step: (event: unknown) => steps.push(event) },
  };
  const snapshots = new Snapshots(node as unknown as ConstructorParameters<typeof Snapshots>[0]);
  const configuration = { members: [] };
  const info = {
    index: logIndex(9),
    term: term(1),
    configurationIndex: logIndex(1),
    configuration,
  };
  snapshots.install(info, 1_000);
  const receiver = snapshots.takeReceiver();
  await expect(receiver?.content.write(new Uint8Array(10))).rejects.toThrow('no room');
  expect(await receiver?.isInstalled).toBe(false);
  expect(steps).toEqual([{ kind: 'install-finished', ok: false }]);
});

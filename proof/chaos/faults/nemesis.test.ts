import { expect, it } from 'vitest';
import { SeededRandom } from '../../../src/common/base/index.ts';
import { Fleet } from '../cluster/fleet.ts';
import { pause } from '../waiting.ts';
import { Calm } from './calm.ts';
import type { FaultContext } from './fault.ts';
import { Nemesis } from './nemesis.ts';

const context: FaultContext = {
  fleet: Object.create(Fleet.prototype),
  random: new SeededRandom(1),
  calm: new Calm(),
  note: () => undefined,
  leaderHit: () => undefined,
};

it('no fault begins during a calm, and faults go on after it even if its recovery has failed', async () => {
  let begun = 0;
  const begin = async () => void begun++;
  const nemesis = new Nemesis(context, [['none', begin]], { quietMs: [0, 0], faultMs: [0, 0] });
  const recovery = pause(20).then(() => Promise.reject(new Error(`${begun} faults began`)));
  const calm = context.calm.during(recovery);
  nemesis.start();
  await expect(calm).rejects.toThrow('0 faults began');
  await expect.poll(() => begun).toBeGreaterThan(0);
  await nemesis.stop();
});

it('a fault that cannot be undone does not end the run, and is reported at the end of the faults', async () => {
  let cures = 0;
  const cure = async (): Promise<void> => {
    cures++;
    throw new Error('it does not come back');
  };
  const faults = [['leave', async () => cure]] as const;
  const nemesis = new Nemesis(context, faults, { quietMs: [0, 0], faultMs: [0, 0] });
  nemesis.start();
  // An unhandled rejection would end the process here.
  while (cures === 0) await new Promise((resolve) => setTimeout(resolve, 1));
  await new Promise((resolve) => setTimeout(resolve, 1));
  await expect(nemesis.stop()).rejects.toThrow('it does not come back');
  expect(cures).toBe(1);
});

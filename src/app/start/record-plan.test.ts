import { expect, test } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { SeededRandom } from '../../common/base/index.ts';
import { writeIdentity } from '../../host/index.ts';
import { recordPlan } from './record-plan.ts';
import { planStart, type StartPlan } from './start-plan.ts';

const join = ['127.0.0.1:9001', '127.0.0.1:9002'];
const options = { dir: 'data', address: join[0], peers: join, join };
const facts = {
  hasLog: false,
  hasEntries: false,
  members: [],
  hasInitialMembers: false,
  isRestored: false,
  isNewlyRestored: false,
  isRecovered: false,
};
const FORMER = { id: 7n, address: join[0] };

/** Returns the plans of a second start, after the first has died at each of its disk calls in turn. */
async function plansAfterKills(wasMember: boolean): Promise<readonly StartPlan[]> {
  const plans: StartPlan[] = [];
  for (const kind of ['crash-after', 'kill-after'] as const) {
    for (let call = 0, wasKilled = true; wasKilled; call++) {
      const disk = new SimulatedDisk({ random: new SeededRandom(call) });
      const view = disk.mount();
      if (wasMember) await writeIdentity(view, FORMER);
      const plan = await planStart(view, options, facts, () => 8n);
      let left = call;
      disk.setFault(() => (left-- === 0 ? { kind } : undefined));
      await recordPlan(view, plan, facts, join).catch(() => undefined);
      wasKilled = left < 0;
      disk.setFault(undefined);
      plans.push(await planStart(disk.mount(), options, facts, () => 9n));
    }
  }
  expect(plans.length).toBeGreaterThan(40);
  return plans;
}

test('a new node that is killed at any disk call of its first start is still new', async () => {
  for (const plan of await plansAfterKills(false)) {
    expect([plan.mode, plan.formerId]).toEqual(['join', undefined]);
  }
});

test('M15: a member without its log never returns to its id, wherever its start is killed', async () => {
  for (const { mode, identity } of await plansAfterKills(true)) {
    expect(mode).toBe('join');
    expect(identity.id).not.toBe(FORMER.id);
  }
});

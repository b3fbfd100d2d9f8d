import { expect, test } from 'vitest';
import { CALM_NETWORK, SimulatedNetwork } from '../../../proof/sim/twins/network.ts';
import { Scheduler } from '../../../proof/sim/twins/scheduler.ts';
import { Deadlines, must, SeededRandom } from '../../common/base/index.ts';
import { LeaderTracker } from './leader-tracker.ts';

test('a call whose attempts keep failing tries every server in each round', () => {
  const [scheduler, random] = [new Scheduler(), new SeededRandom(1)];
  const network = new SimulatedNetwork(scheduler, random, CALM_NETWORK).at('client');
  const servers = ['a:1', 'b:1', 'c:1'];
  const tracker = new LeaderTracker(
    { network, deadlines: new Deadlines(scheduler) },
    random,
    servers,
  );
  const failed: string[] = [];
  for (let round = 0; round < 5; round++) {
    for (const _ of servers) failed.push(must(tracker.pick(failed)));
    expect(failed.slice(-servers.length).toSorted()).toEqual(servers);
  }
});

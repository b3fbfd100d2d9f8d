import { must } from '../../../src/common/base/index.ts';
import { routesOf } from '../twins/bottlenecks.ts';
import type { Deployment } from './deployment.ts';

const POLL_MS = 500;

/** Keeps a member away until the leader has given its role to another. It returns as a spare with an old replica. */
export async function demoteOne({ world, pick }: Deployment): Promise<void> {
  const { admin, fleet, network } = world;
  const replicas = async (): Promise<bigint[]> => {
    const members = await world.persist(() => admin.cluster.members());
    return members.filter(({ role }) => role !== 'spare').map(({ id }) => id);
  };
  const member = must(fleet.find(pick(...(await replicas()))));
  const restarts = pick(true, false);
  world.say(`${member.address} is ${restarts ? 'down' : 'cut off'} until it is a spare`);
  if (restarts) member.stop(pick(false, true));
  else network.blackhole(routesOf(member.address));
  while ((await replicas()).includes(member.id)) await world.sleep(POLL_MS);
  if (restarts) await member.start('resume');
  else network.heal();
}

import type { Outage } from '../profile/trial.ts';
import { routesOf } from '../twins/bottlenecks.ts';
import type { SimulatedProcess } from '../world/process.ts';
import type { Deployment } from './deployment.ts';

/** Begins an outage of one of the intact members, and returns that member. It lasts until the repair. */
export function beginOutage(
  deployment: Deployment,
  outage: Outage,
  intact: readonly SimulatedProcess[],
): SimulatedProcess {
  const { world, pick } = deployment;
  const leader = intact.find(({ node }) => node?.isLeader()) ?? pick(...intact);
  const followers = intact.filter((member) => member !== leader);
  const follower = pick(...followers);
  const strike = (victim: SimulatedProcess, detail = ''): SimulatedProcess => {
    world.say(`fault: ${outage} ${victim.address} ${detail}`);
    return victim;
  };
  const sever = (one: SimulatedProcess, other: SimulatedProcess): SimulatedProcess => {
    world.network.blackhole((from, to) => from === one.address && to === other.address);
    return strike(one, `does not reach ${other.address}`);
  };
  const victim = outage === 'hung-leader-disk' ? leader : pick(leader, follower, follower);
  switch (outage) {
    case 'hung-leader-disk':
    case 'hung-disk': {
      const scope = pick('all', 'syncs', 'next-sync');
      victim.disk.hang(scope);
      return strike(victim, scope);
    }
    case 'vanished-host':
      victim.vanish();
      return strike(victim);
    case 'unplugged-host':
      world.network.blackhole(routesOf(victim.address));
      return strike(victim);
    case 'one-way-host': {
      const isMute = pick(true, false);
      // Clients and the operator may still reach a host that the other members cannot.
      const { addresses } = world.fleet;
      const sparesClients = pick(true, false);
      world.network.blackhole((from, to) => {
        const [own, other] = isMute ? [from, to] : [to, from];
        return own === victim.address && (!sparesClients || addresses.includes(other));
      });
      return strike(
        victim,
        `is ${isMute ? 'mute' : 'deaf'} to ${sparesClients ? 'members' : 'all'}`,
      );
    }
    case 'one-way-link':
      return victim === leader ? sever(leader, follower) : sever(follower, leader);
    case 'split-followers':
      return sever(follower, followers.find((other) => other !== follower) ?? leader);
    case 'narrow-link': {
      const bytesPerMs = pick(30, 250);
      world.network.narrow(routesOf(victim.address), bytesPerMs);
      return strike(victim, `${bytesPerMs} bytes per ms`);
    }
  }
}

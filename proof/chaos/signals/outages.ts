import { must } from '../../../src/common/base/index.ts';
import type { Fleet } from '../cluster/fleet.ts';
import type { Machine } from '../cluster/machine.ts';
import { FREE, type LinkRule } from '../links/relay.ts';

const CUT: LinkRule = { ...FREE, cut: true };
/** 2 Mbit/s. */
export const NARROW: LinkRule = { ...FREE, bytesPerSecond: 250_000 };
const SLOW_DISK_MS = 200;

/** The three voters, by their roles before the outage. */
export interface Voters {
  readonly fleet: Fleet;
  readonly leader: Machine;
  readonly follower: Machine;
  /** The other follower. */
  readonly third: Machine;
}

/** A fault that gives no error and closes no connection. */
export interface Outage {
  /** True if no majority stays intact and connected. */
  readonly stopsWrites?: boolean;
  /** True if it must cause no election, and leave some instance in the load balancer. */
  readonly keepsLeader?: boolean;
  /** Returns the machines that it harms. */
  begin(voters: Voters): readonly Machine[];
}

function stall(machines: readonly Machine[], ms?: number): readonly Machine[] {
  for (const { stallingDisk } of machines) must(stallingDisk).stall(ms);
  return machines;
}

/** Nobody hears of the host any more, not even of the end of a connection. */
function vanish({ fleet }: Voters, machine: Machine): readonly Machine[] {
  for (const place of [...fleet.machines.map(({ name }) => name), ...fleet.clients])
    fleet.links.setBoth(place, machine.name, CUT);
  machine.process.pause();
  return [machine];
}

/** Sets the rules for what a machine receives from its peers, and sends to them. Clients still reach it. */
export function restrict(
  { fleet }: Voters,
  machine: Machine,
  incoming: LinkRule,
  outgoing: LinkRule,
): readonly Machine[] {
  for (const { name } of fleet.machines.filter((peer) => peer !== machine)) {
    fleet.links.set(name, machine.name, incoming);
    fleet.links.set(machine.name, name, outgoing);
  }
  return [machine];
}

function cutOneWay({ fleet }: Voters, from: Machine, to: Machine): readonly Machine[] {
  fleet.links.set(from.name, to.name, CUT);
  return [from, to];
}

export const OUTAGES: Readonly<Record<string, Outage>> = {
  'hung-leader-disk': { begin: ({ leader }) => stall([leader]) },
  'hung-follower-disk': { keepsLeader: true, begin: ({ follower }) => stall([follower]) },
  'two-hung-disks': { stopsWrites: true, begin: ({ follower, third }) => stall([follower, third]) },
  'all-disks-hung': {
    stopsWrites: true,
    keepsLeader: true,
    begin: ({ fleet }) => stall(fleet.machines),
  },
  'slow-disks': { keepsLeader: true, begin: ({ fleet }) => stall(fleet.machines, SLOW_DISK_MS) },
  'vanished-leader': { begin: (voters) => vanish(voters, voters.leader) },
  'vanished-follower': { keepsLeader: true, begin: (voters) => vanish(voters, voters.follower) },
  'deaf-leader': { begin: (voters) => restrict(voters, voters.leader, CUT, FREE) },
  'mute-leader': { begin: (voters) => restrict(voters, voters.leader, FREE, CUT) },
  'deaf-follower': { begin: (voters) => restrict(voters, voters.follower, CUT, FREE) },
  'mute-follower': { begin: (voters) => restrict(voters, voters.follower, FREE, CUT) },
  'one-way-from-leader': { begin: (voters) => cutOneWay(voters, voters.follower, voters.leader) },
  'one-way-to-leader': { begin: (voters) => cutOneWay(voters, voters.leader, voters.follower) },
  'one-way-between-followers': {
    begin: (voters) => cutOneWay(voters, voters.follower, voters.third),
  },
  'narrow-leader': { begin: (voters) => restrict(voters, voters.leader, NARROW, NARROW) },
  'narrow-follower': { begin: (voters) => restrict(voters, voters.follower, NARROW, NARROW) },
};

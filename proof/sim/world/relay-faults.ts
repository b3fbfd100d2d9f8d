import { type Network, type Random, randomBelow } from '../../../src/common/base/index.ts';
import { around } from '../profile/fault-plan.ts';
import { isFaultless, type Profile } from '../profile/profile.ts';
import { endsAtByte } from '../twins/ends-at-byte.ts';
import type { SimulatedNetwork } from '../twins/network.ts';
import type { Scheduler } from '../twins/scheduler.ts';
import { betweenMagnitudes } from '../twins/statement-times.ts';
import type { Fleet } from './fleet.ts';
import { type Cuts, cutOrBlackhole, isolate } from './partitions.ts';

const DURATION_MS = { least: 300, most: 14_000 };
/** From the first byte of the relay's own Hello to a long conversation. */
const BYTES_MAX = 100_000;
/** Share of the deaths that are those of the relay's process, and not only of its connection. */
const PROCESS_SHARE = 0.2;
const LEADER_SHARE = 0.7;

interface RelayWorld {
  readonly profile: Profile;
  readonly scheduler: Scheduler;
  readonly network: SimulatedNetwork;
  readonly fleet: Fleet;
  stream(purpose: string): Random;
  say(text: string): void;
}

/** Links that fail between one client and one node, so that the client needs a relay; and relays that die at any byte. */
export class RelayFaults {
  readonly #world: RelayWorld;
  readonly #random: Random;
  readonly #hosts = new Set<string>();
  /** When the last fault of each host's links ends. */
  readonly #faultyUntil = new Map<string, number>();
  #isOn = false;
  /** Number of connections that nodes have opened as relays. */
  connections = 0;

  constructor(world: RelayWorld) {
    this.#world = world;
    this.#random = world.stream('relays');
  }

  /** Lets the links of a client's host fail too. */
  add(host: string): void {
    if (this.#hosts.has(host)) return;
    this.#hosts.add(host);
    if (this.#isOn) this.#strikeLater(host, this.#world.stream(`links of ${host}`));
  }

  begin(): void {
    const { profile } = this.#world;
    // A trial of the health signals must know all faults.
    this.#isOn = profile.trial === undefined && !isFaultless(profile);
    for (const host of this.#hosts) this.#strikeLater(host, this.#world.stream(`links of ${host}`));
  }

  /** The caller heals the network. */
  end(): void {
    this.#isOn = false;
  }

  /** Whether a link of the host has had a fault at any time since `sinceMs`. */
  hasStruck(host: string, sinceMs: number): boolean {
    return (this.#faultyUntil.get(host) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  #strikeLater(host: string, random: Random): void {
    const { scheduler, profile, network } = this.#world;
    const everyMs = profile.relays?.faultEveryMs ?? Number.POSITIVE_INFINITY;
    if (!this.#isOn || everyMs === Number.POSITIVE_INFINITY) return;
    scheduler.after(around(random, everyMs), () => {
      if (!this.#isOn) return;
      const cuts = this.#drawCuts(host, random);
      const durationMs = betweenMagnitudes(random, DURATION_MS.least, DURATION_MS.most);
      const mend = cutOrBlackhole(network, random, cuts);
      this.#faultyUntil.set(host, scheduler.now() + durationMs);
      const links = cuts.map((cut) => cut.join('>')).join(' ');
      this.#world.say(`fault of the links ${links} for ${durationMs.toFixed()} ms`);
      scheduler.after(durationMs, () => {
        mend();
        this.#strikeLater(host, random);
      });
    });
  }

  /** One node in one direction or both, or all nodes but one, as behind a forwarded port. */
  #drawCuts(host: string, random: Random): Cuts {
    const { addresses, leader } = this.#world.fleet;
    const any = addresses[randomBelow(random, addresses.length)];
    const node = leader !== undefined && random.float() < LEADER_SHARE ? leader.address : any;
    const others = addresses.filter((address) => address !== any);
    const shapes: Cuts[] = [
      [[host, node]],
      [[node, host]],
      isolate([node], host),
      isolate(others, host),
    ];
    return shapes[randomBelow(random, shapes.length)];
  }

  /** Returns the network on which the node at `address` relays. */
  networkOf(address: string): Pick<Network, 'dial'> {
    // Raft's messages are safe to repeat, but those of a client are not, and TCP repeats none.
    const network = this.#world.network.at(address, { mayRepeat: false });
    return {
      dial: async (member, timeoutMs) => {
        const connection = await network.dial(member, timeoutMs);
        const random = this.#random;
        this.connections++;
        if (!this.#isOn || random.float() >= (this.#world.profile.relays?.deathShare ?? 0))
          return connection;
        const bytes = Math.ceil(betweenMagnitudes(random, 1, BYTES_MAX));
        return endsAtByte(connection, bytes, () => {
          this.#world.say(`the relay ${address} dies after ${bytes} bytes`);
          this.#world.scheduler.after(0, () => {
            if (random.float() < PROCESS_SHARE) this.#kill(address);
            connection.destroy();
          });
        });
      },
    };
  }

  /** Only in runs that have such faults anyway. */
  #kill(address: string): void {
    const { fleet, profile, scheduler } = this.#world;
    const relay = fleet.processes.find((each) => each.address === address && each.running);
    if (!this.#isOn || profile.faultWeights.kill === undefined) return;
    if (relay === undefined || !fleet.mayLose(relay)) return;
    relay.stop(false);
    scheduler.after(around(this.#random, profile.downMs), () => {
      if (!relay.running && !relay.damaged) void relay.start('resume');
    });
  }
}

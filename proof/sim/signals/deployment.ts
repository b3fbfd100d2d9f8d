import type { Client, Database } from '../../../src/client/index.ts';
import { must, type Random, randomBelow } from '../../../src/common/base/index.ts';
import {
  askMembers,
  assessCluster,
  type ClusterHealth,
  withLeaderContacts,
} from '../../../src/health/index.ts';
import type { Pick, Trial } from '../profile/trial.ts';
import type { SimulatedProcess, StartedNode } from '../world/process.ts';
import type { World } from '../world/world.ts';
import { Instance } from './instance.ts';
import { PROBED_DATABASE, PROBED_TABLE, probeMs, WRITE } from './probes.ts';

/** A cluster with an application on each node, as an operator sees and handles it. */
export class Deployment {
  readonly world: World;
  readonly random: Random;
  /** An application on another host, whose connections are older than the faults. */
  readonly remote: Database;
  readonly trial: Trial;
  /** The time within which a read or a write must succeed. A fault that slows disks down raises it. */
  probeMs = probeMs();
  readonly #instances: Instance[] = [];
  readonly pick: Pick = (...choices) => choices[randomBelow(this.random, choices.length)];

  constructor(world: World, trial: Trial) {
    this.trial = trial;
    this.world = world;
    this.random = world.stream('deployment');
    this.remote = world.client('remote').database(PROBED_DATABASE);
  }

  /** Adds stand-bys, spares and applications to the voters that the world has formed. */
  async start(): Promise<void> {
    const { fleet, churn } = this.world;
    for (const [i, address] of fleet.vacant().entries()) {
      const member = fleet.create(address);
      await member.start('wait');
      await churn.join(member, i < this.trial.standBys ? 'stand-by' : 'spare');
    }
    await this.remote.execute(PROBED_TABLE);
    await this.remote.execute(WRITE);
    for (const member of fleet.processes) {
      member.onStarted = (started) => this.runInstance(member, started);
      member.onStarted(must(member.started));
    }
  }

  /** Runs an application in the process of a node that has just started. */
  runInstance(member: SimulatedProcess, started: StartedNode): void {
    this.#instances.push(new Instance(this.world, this.trial, member, started));
  }

  get instances(): readonly Instance[] {
    return this.#instances.filter(({ isRunning }) => isRunning);
  }

  /** The voters according to the running node that knows most. */
  get voters(): readonly SimulatedProcess[] {
    const { fleet } = this.world;
    const [{ members }] = fleet.processes
      .flatMap(({ node }) => node?.status() ?? [])
      .sort((one, other) => other.commit - one.commit);
    return members.filter(({ role }) => role === 'voter').map(({ id }) => must(fleet.find(id)));
  }

  /** Returns how many of these members could fail before the rest are no majority; negative = they are none. */
  marginOf(members: readonly SimulatedProcess[]): number {
    const { voters } = this;
    const majority = Math.floor(voters.length / 2) + 1;
    return members.filter((member) => voters.includes(member)).length - majority;
  }

  /** The verdict of `quorate status`. */
  status(): Promise<ClusterHealth> {
    const { addresses } = this.world.fleet;
    return this.withNewClient(async ({ cluster }) => {
      const replies = await askMembers(cluster, addresses, async () => undefined);
      return assessCluster(await withLeaderContacts(cluster, replies, this.world.scheduler));
    });
  }

  async withNewClient<T>(use: (client: Client) => Promise<T>): Promise<T> {
    const client = this.world.client('operator');
    const result = await use(client);
    await client.close();
    return result;
  }

  /** Ends all faults, and starts the nodes that are down. */
  async repair(): Promise<void> {
    const { network, fleet } = this.world;
    this.world.say('everything is repaired');
    network.heal();
    for (const { disk } of fleet.processes) disk.relieve();
    for (const member of fleet.processes) if (!member.running) await member.start('resume');
  }
}

import { type Cluster, createClient } from '../../../src/client/index.ts';
import {
  type NodeId,
  QuorateError,
  type Random,
  randomBelow,
} from '../../../src/common/base/index.ts';
import { type PeerAnswer, PeerBootstrap, peerAnswerOf } from '../../../src/core/node/index.ts';
import { Violation } from '../invariants/violation.ts';
import { drawPartition } from './partitions.ts';
import type { SimulatedProcess, StartedNode } from './process.ts';
import type { World } from './world.ts';

const CALL = { timeoutMs: 2_000 };
const RETRY_MS = 200;
/** Mean times between two faults. Bootstrapping takes about half a second, so the short ones hit all its steps. */
const FAULT_EVERY_MS = [50, 200, 800] as const;
const FAULTS = 25;
/** Time in which the nodes must have formed their cluster once faults have ended. */
const SETTLE_MS = 30_000;

/** 'refused': the founder lost its disk after it had been accepted, so no cluster may be created any more. */
export type PeersOutcome = 'created' | 'refused';

/**
 * Machines that all start with the same peer list, again and again, while they are killed, wiped and partitioned. M27:
 * as long as one disk is left that has seen a cluster, no second one is created.
 */
export class Peers {
  readonly #world: World;
  readonly #random: Random;
  #founder: NodeId | undefined;
  /** Machines that existed when the cluster was created, or have stored its log. */
  readonly #witnesses = new Set<SimulatedProcess>();

  constructor(world: World) {
    this.#world = world;
    this.#random = world.stream('peers');
  }

  async run(): Promise<PeersOutcome> {
    const { fleet, network } = this.#world;
    const everyMs = this.#pick(FAULT_EVERY_MS);
    for (const address of fleet.addresses) this.#startEmpty(address);
    for (let i = 0; i < FAULTS; i++) {
      await this.#world.advance(this.#random.float() * 2 * everyMs);
      this.#fault();
    }
    network.heal();
    for (const machine of fleet.processes) machine.disarm();
    await this.#world.advance(RETRY_MS);
    this.#restartAll();
    await this.#world.advance(SETTLE_MS / 6);
    return await this.#world.drive(this.#outcome(), SETTLE_MS, 'the peers to bootstrap');
  }

  async #outcome(): Promise<PeersOutcome> {
    const { fleet } = this.#world;
    for (; ; await this.#world.sleep(RETRY_MS)) {
      const states = fleet.processes.flatMap(({ node }) => node?.status() ?? []);
      if (states.some(({ stored }) => stored > 0)) return 'created';
      const accepted = states.flatMap(({ bootstrap }) => bootstrap?.founder ?? []);
      const hasLostCluster = this.#founder !== undefined && fleet.find(this.#founder) === undefined;
      if (hasLostCluster || accepted.some((id) => fleet.find(id) === undefined)) return 'refused';
    }
  }

  #fault(): void {
    const { fleet, network } = this.#world;
    const machine = this.#pick(fleet.processes);
    const kinds = ['wipe', 'wipe', 'crash', 'crash-in-call', 'partition', 'repair', 'repair'];
    const kind = this.#pick(kinds);
    this.#world.say(`fault: ${kind} (${machine.address})`);
    if (kind === 'wipe') this.#wipe(machine);
    else if (kind === 'crash') machine.stop(this.#random.float() < 0.5);
    else if (kind === 'crash-in-call' && machine.running) {
      const fault = { kind: this.#pick(['crash-before', 'crash-after'] as const) };
      machine.failCall(randomBelow(this.#random, 12), fault, () => undefined);
    } else if (kind === 'partition') {
      for (const [from, to] of drawPartition(this.#random, fleet.addresses)) network.cut(from, to);
    } else if (kind === 'repair') {
      network.heal();
      this.#restartAll();
    }
  }

  /** Spares the last witness: without any trace of the first cluster, nobody could tell that a second one is wrong. */
  #wipe(machine: SimulatedProcess): void {
    const { fleet } = this.#world;
    for (const each of fleet.processes) {
      if ((each.node?.status().stored ?? 0) > 0) this.#witnesses.add(each);
    }
    if (this.#witnesses.size === 1 && this.#witnesses.has(machine)) return;
    this.#witnesses.delete(machine);
    fleet.scrap(machine);
    this.#startEmpty(machine.address);
  }

  #restartAll(): void {
    for (const machine of this.#world.fleet.processes) {
      if (!machine.running) void machine.start('resume');
    }
  }

  #startEmpty(address: string): void {
    const machine = this.#world.fleet.create(address);
    machine.onStarted = (started) => {
      this.#bootstrapAndJoin(machine, started).catch((error: unknown) => this.#world.fail(error));
    };
    void machine.start('wait');
  }

  async #bootstrapAndJoin(machine: SimulatedProcess, started: StartedNode): Promise<void> {
    const { node, clock } = started;
    const peers = this.#world.fleet.addresses;
    const { cluster } = createClient({ ...started, servers: peers });
    const create = async (): Promise<void> => {
      this.#creates(machine);
      node.bootstrap();
    };
    const ask = (address: string): Promise<PeerAnswer> =>
      cluster
        .status(address, CALL)
        .then(peerAnswerOf, (error: unknown) => ({ kind: 'silent', reason: String(error) }));
    await new PeerBootstrap({ ...started, peers, ask, create }).ended;
    while (!(await join(cluster, machine))) {
      await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
    }
  }

  #creates({ id }: SimulatedProcess): void {
    if (this.#founder !== undefined && this.#founder !== id) {
      throw new Violation('M27', `${id} creates a cluster, after ${this.#founder} has created one`);
    }
    if (this.#founder === undefined) {
      for (const machine of this.#world.fleet.processes) this.#witnesses.add(machine);
    }
    this.#founder = id;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[randomBelow(this.#random, choices.length)];
  }
}

/** Takes one step towards being a voter, in place of any member with the same address. Returns true when done. */
async function join(cluster: Cluster, { id, address }: SimulatedProcess): Promise<boolean> {
  try {
    const member = (await cluster.members(CALL)).find((each) => each.address === address);
    if (member === undefined) await cluster.add(id, address, CALL);
    else if (member.id !== id) await cluster.remove(member.id, CALL);
    else if (member.role !== 'voter') await cluster.assign(id, 'voter', CALL);
    else return true;
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
  }
  return false;
}

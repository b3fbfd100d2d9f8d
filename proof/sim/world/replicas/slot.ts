import { must, type NodeId, type Random } from '../../../../src/common/base/index.ts';
import type { Fleet } from '../fleet.ts';
import type { SimulatedProcess } from '../process.ts';
import type { ProgramHost } from '../program.ts';
import type { ReplicaWorld } from './replica-world.ts';
import { readSteadily } from './steady-reader.ts';

const NEW_ADDRESS_SHARE = 0.7;
/** Share of the replicas that have a steady reader. */
const BUSY_SHARE = 0.75;

/** One replica after another, each with a new id and an empty disk. Its programs go on with the next one. */
export class ReplicaSlot implements ProgramHost {
  /** The address under which the programs know their own node, wherever that listens. */
  readonly address: string;
  starts = 0;
  readonly #name: string;
  readonly #database: string;
  readonly #world: ReplicaWorld;
  readonly #fleet: Fleet;
  readonly #random: Random;
  #machine: SimulatedProcess | undefined;
  #earlierLeasedReads = 0;

  constructor(world: ReplicaWorld, fleet: Fleet, name: string, database: string) {
    this.#database = database;
    this.address = `${name}:9000`;
    this.#name = name;
    this.#world = world;
    this.#fleet = fleet;
    this.#random = world.stream(name);
  }

  /** The newest replica, which may have ended. */
  get machine(): SimulatedProcess {
    return must(this.#machine);
  }

  get id(): NodeId {
    return this.machine.id;
  }

  get node(): ProgramHost['node'] {
    return this.machine.node;
  }

  get published(): ProgramHost['published'] {
    return this.machine.published;
  }

  get formats(): ProgramHost['formats'] {
    return this.machine.formats;
  }

  /** The reads that its replicas have answered under a lease, by their own counters. */
  get leasedReads(): number {
    return this.#earlierLeasedReads + (this.node?.status().counters.leasedReads ?? 0);
  }

  async start(): Promise<void> {
    const world = this.#world;
    const isMoved = ++this.starts === 1 || this.#random.float() < NEW_ADDRESS_SHARE;
    const address = isMoved ? `${this.#name}-${this.starts}:9000` : this.machine.address;
    const machine = this.#fleet.create(address);
    this.#machine = machine;
    machine.replica = { of: world.fleet.addresses, network: world.clientNetwork(address) };
    await machine.start('wait');
    if (this.#random.float() >= BUSY_SHARE) return;
    readSteadily(must(machine.started), address, this.#database).catch((error: unknown) =>
      world.fail(error),
    );
  }

  /** Ends the replica as `close` does. */
  async close(): Promise<void> {
    await this.node?.releaseLease();
    await this.node?.unsubscribe();
    this.kill(false);
  }

  /** With `power`, its connections stay half open. */
  kill(power: boolean): void {
    this.#earlierLeasedReads = this.leasedReads;
    this.#fleet.scrap(this.machine, power);
  }
}

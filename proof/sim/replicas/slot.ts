import { must, type NodeId, type Random } from '../../../src/common/base/index.ts';
import type { Fleet } from '../world/fleet.ts';
import type { SimulatedProcess } from '../world/process.ts';
import type { ProgramHost } from '../world/program.ts';
import type { World } from '../world/world.ts';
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
  readonly #world: World;
  readonly #fleet: Fleet;
  readonly #random: Random;
  #process: SimulatedProcess | undefined;
  #earlierLeasedReads = 0;

  constructor(world: World, fleet: Fleet, name: string, database: string) {
    this.#database = database;
    this.address = `${name}:9000`;
    this.#name = name;
    this.#world = world;
    this.#fleet = fleet;
    this.#random = world.stream(name);
  }

  /** The newest replica, which may have ended. */
  get process(): SimulatedProcess {
    return must(this.#process);
  }

  get id(): NodeId {
    return this.process.id;
  }

  get node(): ProgramHost['node'] {
    return this.process.node;
  }

  get published(): ProgramHost['published'] {
    return this.process.published;
  }

  get formats(): ProgramHost['formats'] {
    return this.process.formats;
  }

  /** The reads that its replicas have answered under a lease, by their own counters. */
  get leasedReads(): number {
    return this.#earlierLeasedReads + (this.node?.status().counters.leasedReads ?? 0);
  }

  async start(): Promise<void> {
    const world = this.#world;
    const isMoved = ++this.starts === 1 || this.#random.float() < NEW_ADDRESS_SHARE;
    const address = isMoved ? `${this.#name}-${this.starts}:9000` : this.process.address;
    const process = this.#fleet.create(address);
    this.#process = process;
    process.replica = { of: world.fleet.addresses, network: world.clientNetwork(address) };
    await process.start('wait');
    if (this.#random.float() >= BUSY_SHARE) return;
    readSteadily(must(process.started), address, this.#database).catch((error: unknown) =>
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
    this.#fleet.scrap(this.process, power);
  }
}

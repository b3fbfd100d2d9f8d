import type { Client } from '../../../src/client/index.ts';
import { type Random, randomBelow } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/invariants.ts';
import { expectQuorateError } from '../workloads/index.ts';
import { Churn } from './churn.ts';
import type { Fleet } from './fleet.ts';
import type { SimulatedProcess } from './process.ts';
import type { World } from './world.ts';

const SIZE = 3;
/** Mean time between two changes of the owner of an address. */
const EVERY_MS = 1500;
const WRITE_EVERY_MS = 300;
const CALL_MS = 3_000;
const DATABASE = 'theirs';

/**
 * Another cluster at the addresses of the first one. Machines of the first one stop, nodes that found or join the
 * second one get their addresses, and all of them return and stop again. So either side sometimes has the higher term,
 * the longer log or the better majority. Both must serve only their own clients, and each has its own invariants.
 */
export class SecondCluster {
  readonly #world: World;
  readonly #fleet: Fleet;
  readonly #random: Random;
  readonly #client: Client;
  readonly #churn: Churn;
  /** Most machines of the first cluster that may be without their address at a time. */
  readonly #displacedMost: number;
  readonly #attempted = new Set<number>();
  readonly #acknowledged = new Set<number>();
  #joining: Promise<void> = Promise.resolve();
  #stopped = false;
  #done: readonly Promise<void>[] = [];
  /** Number of changes of an address's owner. */
  changes = 0;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.stream('second cluster');
    this.#fleet = world.otherFleet;
    const { length } = world.fleet.addresses;
    const few = Math.floor((length - 1) / 2);
    this.#displacedMost = this.#random.float() < 0.5 ? few : length;
    this.#client = world.client('second-admin', { fleet: this.#fleet });
    this.#churn = new Churn({
      fleet: this.#fleet,
      admin: this.#client,
      scheduler: world.scheduler,
      profile: world.profile,
      stream: (purpose) => world.stream(`second ${purpose}`),
      say: (text) => world.say(text),
    });
  }

  start(): void {
    this.#done = [this.#exchange(), this.#write()];
  }

  /** Runs all nodes of the second cluster once more and checks their data; then removes their machines. */
  async end(): Promise<void> {
    this.#stopped = true;
    await this.#done[0];
    for (const node of this.#fleet.processes) if (!node.running) await this.#takeAddress(node);
    await Promise.all([...this.#done, this.#joining]);
    if (this.#fleet.processes.length > 0) await this.#prove();
    await this.#client.close();
    for (const node of this.#fleet.processes) this.#giveBack(node);
  }

  async #exchange(): Promise<void> {
    for (;;) {
      await this.#world.sleep(this.#random.float() * 2 * EVERY_MS);
      if (this.#stopped) return;
      const { addresses } = this.#world.fleet;
      const address = addresses[randomBelow(this.#random, addresses.length)];
      const node = this.#fleet.processes.find((each) => each.address === address);
      if (node?.running === true) {
        const machine = this.#giveBack(node);
        void machine?.start('resume');
      } else if (this.#displaced() < this.#displacedMost) await this.#place(address, node);
      else continue;
      this.changes++;
    }
  }

  #displaced(): number {
    return this.#world.fleet.processes.filter(({ displaced }) => displaced).length;
  }

  /** Brings back a node that had this address before, or lets a new one found or join the second cluster. */
  async #place(address: string, known: SimulatedProcess | undefined): Promise<void> {
    const { length } = this.#fleet.processes;
    if (known !== undefined) await this.#takeAddress(known);
    else if (length < SIZE) {
      const node = this.#fleet.create(address);
      await this.#takeAddress(node, length === 0 ? 'bootstrap' : 'wait');
      if (length > 0) {
        this.#joining = this.#joining.then(() => this.#churn.join(node, 'voter'));
      }
    }
  }

  async #takeAddress(
    node: SimulatedProcess,
    mode: 'bootstrap' | 'wait' | 'resume' = 'resume',
  ): Promise<void> {
    const machine = this.#machineAt(node.address);
    if (machine?.running === true) machine.stop(this.#random.float() < 0.5);
    if (machine !== undefined) machine.displaced = true;
    this.#world.say(`${node.address} goes to node ${node.id} of the second cluster`);
    await node.start(mode);
  }

  #giveBack(node: SimulatedProcess): SimulatedProcess | undefined {
    node.stop(this.#random.float() < 0.5);
    const machine = this.#machineAt(node.address);
    if (machine !== undefined) machine.displaced = false;
    this.#world.say(`${node.address} goes back`);
    return machine;
  }

  #machineAt(address: string): SimulatedProcess | undefined {
    return this.#world.fleet.processes.find((machine) => machine.address === address);
  }

  async #write(): Promise<void> {
    const database = this.#client.database(DATABASE, { timeoutMs: CALL_MS });
    while (!this.#stopped) {
      await this.#world.sleep(this.#random.float() * 2 * WRITE_EVERY_MS);
      if (this.#fleet.processes.length === 0) continue;
      const id = this.#attempted.size;
      this.#attempted.add(id);
      try {
        await database.execute('CREATE TABLE IF NOT EXISTS rows (id INTEGER PRIMARY KEY)');
        await database.execute('INSERT INTO rows VALUES (?)', [id]);
        this.#acknowledged.add(id);
      } catch (error) {
        expectQuorateError(error);
      }
    }
  }

  /** ACK: the cluster has every acknowledged row, and none that nobody wrote. */
  async #prove(): Promise<void> {
    this.#fleet.checkName();
    const database = this.#client.database(DATABASE, { timeoutMs: CALL_MS });
    const found = await this.#world.persist(async () => {
      await database.execute('CREATE TABLE IF NOT EXISTS rows (id INTEGER PRIMARY KEY)');
      return database.query<{ id: number }>('SELECT id FROM rows');
    });
    const ids = new Set(found.map(({ id }) => id));
    const lost = [...this.#acknowledged].filter((id) => !ids.has(id));
    const foreign = [...ids].filter((id) => !this.#attempted.has(id));
    if (lost.length + foreign.length > 0) {
      throw new Violation(
        'ACK',
        `the second cluster lacks ${lost.join()} and has ${foreign.join()}`,
      );
    }
  }
}

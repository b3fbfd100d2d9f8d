import { createClient } from '../../../src/client/index.ts';
import { type Random, randomBelow } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError } from '../workloads/index.ts';
import { configureStart, type StartSettings } from './configured-start.ts';
import type { SimulatedProcess } from './process.ts';
import { DATABASE, type World } from './world.ts';

/** The settings of the node at position `i` of `all`, for each way in which the manual starts a cluster. */
export const WAYS = {
  'all with the same peers': (all) => ({ peers: all }),
  'a single node that others join': (all, i) => (i === 0 ? {} : { join: [all[0]] }),
  'a single peer that grows': (all, i) => ({ peers: all.slice(0, i + 1) }),
  'manual roles': (_, i) => ({ roles: 'manual', id: BigInt(i + 1), start: i ? 'wait' : 'auto' }),
} satisfies Record<string, (all: readonly string[], i: number) => StartSettings>;

export type Way = keyof typeof WAYS;

const TABLE = 'CREATE TABLE IF NOT EXISTS sale (id INTEGER PRIMARY KEY)';
const CALL = { timeoutMs: 2_000 };
const RETRY_MS = 200;
const PROMOTION_MS = 4_000;
/** A member that is down for this long has lost its role to another, if there is one. */
const DEMOTION_MS = 20_000;
const DOWNTIMES_MS = [0, 100, 3_000, DEMOTION_MS] as const;
const WRITING_MS = 5_000;
const CUT_OFF_MS = 5_000;
/** Time in which a node that has created a second cluster must stop, once a member reaches it. */
const NOTICE_MS = 4_000;
const RUN_MS = 600_000;

/**
 * Starts a cluster in one of the `WAYS`, gives a member a new disk, and restarts it with its old settings. Clients of all
 * addresses write meanwhile. ACK: while another member can reach that node, every acknowledged write is in the cluster.
 */
export class NewDisk {
  readonly #world: World;
  readonly #random: Random;
  readonly #way: Way;
  readonly #acknowledged: number[] = [];
  #lastWrite = 0;
  #refusals = 0;

  constructor(world: World, way: Way) {
    this.#world = world;
    this.#random = world.stream('new disk');
    this.#way = way;
  }

  /** Resolves to whether the node with the new disk has refused to run. */
  run(): Promise<boolean> {
    return this.#world.drive(this.#run(), RUN_MS, 'the cluster to replace a disk');
  }

  async #run(): Promise<boolean> {
    const world = this.#world;
    const { fleet } = world;
    await this.#form();
    await this.#write(1_000);
    const victim = this.#pick([fleet.processes[0], this.#pick(fleet.processes)]);
    await this.#prepare(victim);
    const others = fleet.processes.filter((machine) => machine !== victim);
    const roles = await world.persist(() => world.admin.cluster.members(CALL));
    const voters = roles.filter(({ role }) => role === 'voter');
    const losesMajority = voters.length < 3 && voters.some(({ id }) => id === victim.id);
    // Without this one, the others may have no leader. One with the log always stays.
    const absent = others.length > 1 ? this.#pick([undefined, undefined, others[1]]) : undefined;
    const before = this.#acknowledged.length;

    world.say(`${victim.address} loses its disk`);
    victim.stop(this.#pick([false, true]));
    absent?.stop(false);
    await world.sleep(this.#pick(DOWNTIMES_MS));
    const replacement = await this.#restartEmpty(victim, others);
    await this.#write(WRITING_MS);
    await absent?.start('resume');

    if (losesMajority) {
      if (this.#acknowledged.length > before)
        throw new Violation('ACK', 'a write was acknowledged, although the majority is lost');
    } else {
      await this.#checkWrites(others);
      if (this.#refusals > 0) await this.#followAdvice(replacement);
    }
    return this.#refusals > 0;
  }

  async #form(): Promise<void> {
    const world = this.#world;
    const { fleet, admin } = world;
    for (const address of fleet.addresses) {
      const machine = fleet.create(address);
      this.#configure(machine, this.#settingsOf(address));
      await machine.start('wait');
      if (this.#way === 'manual roles') await world.churn.join(machine, 'voter');
      else if (this.#way !== 'all with the same peers') await this.#untilMember(machine);
    }
    await world.sleep(PROMOTION_MS);
    await world.persist(() => admin.database(DATABASE).execute(TABLE));
  }

  /** Draws what the member is when it loses its disk: as it was, the leader, another voter, or a spare that runs. */
  async #prepare(victim: SimulatedProcess): Promise<void> {
    const world = this.#world;
    const { fleet, admin } = world;
    const state = this.#pick(['as it is', 'follower', 'returned']);
    if (state === 'follower' && fleet.leader === victim) {
      await victim.node?.handover();
    } else if (state === 'returned') {
      victim.stop(false);
      await world.sleep(DEMOTION_MS);
      await victim.start('resume');
    }
    await world.persist(() => admin.cluster.members(CALL));
    await world.sleep(3_000 + this.#random.float() * 3_000);
  }

  /** Sometimes no member reaches the node at first. No client writes then, since such writes can be lost. */
  async #restartEmpty(
    victim: SimulatedProcess,
    others: readonly SimulatedProcess[],
  ): Promise<SimulatedProcess> {
    const world = this.#world;
    const { fleet, otherFleet, network } = world;
    const { address } = victim;
    const settings = this.#settingsOf(address);
    if (settings.start === 'wait') {
      await victim.startEmpty();
      return victim;
    }
    fleet.scrap(victim);
    // If it creates a cluster, the invariants of the first one must not end the run before a write is lost.
    const mayCreate = address === fleet.addresses[0] && this.#way !== 'all with the same peers';
    const machine = (mayCreate ? otherFleet : fleet).create(address, settings.id);
    this.#configure(machine, settings);
    const isCutOff = this.#random.float() < 0.3;
    for (const other of isCutOff ? others : []) network.cut(other.address, address);
    void machine.start('wait');
    if (!isCutOff) return machine;
    await world.sleep(CUT_OFF_MS);
    network.heal();
    await world.sleep(NOTICE_MS + world.profile.electionTimeoutMs);
    // Its service manager starts it again, and the members may be out of reach by then.
    if (!machine.running) {
      for (const other of others) network.cut(other.address, address);
      await machine.start('resume');
      if (machine.running) throw new Violation('ACK', 'a second cluster serves after a restart');
      network.heal();
    }
    return machine;
  }

  /** Writes through one address after another, each time with a new client. */
  async #write(durationMs: number): Promise<void> {
    const world = this.#world;
    const { scheduler, fleet } = world;
    const network = world.network.at('writer');
    for (const end = scheduler.now() + durationMs; scheduler.now() < end;) {
      const id = ++this.#lastWrite;
      const servers = [fleet.addresses[id % fleet.addresses.length]];
      const client = createClient({ network, clock: scheduler, random: this.#random, servers });
      await client
        .database(DATABASE, { timeoutMs: 500 })
        .batch([TABLE, `INSERT INTO sale VALUES (${id})`])
        .then(() => this.#acknowledged.push(id), expectQuorateError);
      await client.close();
      await world.sleep(RETRY_MS / 2);
    }
  }

  async #checkWrites(others: readonly SimulatedProcess[]): Promise<void> {
    const servers = others.map(({ address }) => address);
    const database = this.#world.client('last admin', { servers }).database(DATABASE, CALL);
    const rows = await this.#world.persist(() => database.query('SELECT id FROM sale'));
    const stored = new Set(rows.map(({ id }) => id));
    const lost = this.#acknowledged.filter((id) => !stored.has(id));
    if (lost.length === 0) return;
    const all = this.#acknowledged.length;
    throw new Violation('ACK', `${lost.length} of ${all} acknowledged writes are lost`);
  }

  /** Starts the node on an empty directory with all peers, as its refusal says. */
  async #followAdvice(refused: SimulatedProcess): Promise<void> {
    const { fleet, otherFleet } = this.#world;
    otherFleet.scrap(refused);
    const machine = fleet.create(refused.address);
    const { roles } = this.#settingsOf(refused.address);
    this.#configure(machine, { roles, peers: fleet.addresses });
    await machine.start('wait');
    await this.#untilMember(machine);
  }

  async #untilMember(machine: SimulatedProcess): Promise<void> {
    const { fleet } = this.#world;
    while (!fleet.leader?.node?.status().members.some(({ id }) => id === machine.id))
      await this.#world.sleep(RETRY_MS);
  }

  /** There are no stand-bys beside three voters, so that a fourth member is a spare. */
  #settingsOf(address: string): StartSettings {
    const { addresses } = this.#world.fleet;
    const roles = { standbys: addresses.length > 3 ? 0 : 1 };
    return { roles, ...WAYS[this.#way](addresses, addresses.indexOf(address)) };
  }

  #configure(machine: SimulatedProcess, settings: StartSettings): void {
    configureStart(machine, settings);
    machine.isRefusal = (error) => {
      const isRefusal = String(error).includes('is the address of a member of the cluster');
      if (isRefusal) this.#refusals++;
      return isRefusal;
    };
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[randomBelow(this.#random, choices.length)];
  }
}

import { storedTokens } from '../../../src/app/index.ts';
import { type Client, createClient, type DatabaseDigest } from '../../../src/client/index.ts';
import {
  type HashFactory,
  hangUp,
  LIMITS,
  type LogLevel,
  type Network,
  type NodeId,
  QuorateError,
  randomBelow,
  SeededRandom,
  utf8,
} from '../../../src/common/base/index.ts';
import { crc32 } from '../../../src/common/wire/index.ts';
import { SchemaWitness } from '../checkers/index.ts';
import { Invariants, Violation } from '../invariants/invariants.ts';
import { isPatient, type Profile } from '../profile/profile.ts';
import type { DiskView } from '../twins/disk.ts';
import { SimulatedNetwork } from '../twins/network.ts';
import { Scheduler } from '../twins/scheduler.ts';
import { NO_SLOW_STATEMENTS, type SlowStatements } from '../twins/statement-times.ts';
import { TraceHash } from '../twins/trace-hash.ts';
import {
  createTables,
  expectQuorateError,
  Mix,
  type ParticipantHost,
  UPGRADES_SUBJECT,
} from '../workloads/index.ts';
import { Churn } from './churn.ts';
import { Fleet } from './fleet.ts';
import { LogFormats } from './log-formats.ts';
import type { NodeCode } from './node-code.ts';
import { OlderMembers } from './older-members.ts';
import type { DefectSource, Environment, SimulatedProcess } from './process.ts';
import { HostingProgram } from './program.ts';
import { RelayFaults } from './relay-faults.ts';
import { Replicas } from './replicas/replicas.ts';
import type { ReplicaSlot } from './replicas/slot.ts';

/** The database of all runs. */
export const DATABASE = 'sim';
/** Ids of the second cluster's nodes are above this one. */
const OTHER_LAST_ID = 1000n;
const SETUP_MS = 60_000;
const CALL_MS = 30_000;
const AGREE_PAUSE_MS_MAX = 4_000;
const DIAL_MS = 1_000;
const RETRY_MS = 100;
/** Time limit for migrations once faults have ended. */
const MIGRATIONS_MS = 45_000;
/** When one earlier member is upgraded, in a run with concurrent transactions. */
const UPGRADE_MS = 8_000;
/** Pages per entry. With few, nearly every transaction takes several entries. */
const ENTRY_PAGES = [1, 2, 5, LIMITS.entryPages] as const;
/** How long a wall clock keeps one offset. */
const WALL_JUMP_EVERY_MS = 1500;

/** The platform functions that a world needs. None of them decides what happens. */
export interface Platform {
  /** SQLite, compiled. */
  readonly module: WebAssembly.Module;
  readonly hash: HashFactory;
  /** Lets promises settle between two events. */
  readonly turn: () => Promise<void>;
  /** Creates encrypted disks; missing = no disk is encrypted. */
  readonly encryptedDisk?: (seed: number) => DiskView;
  /** The code of the previous release. With it, every run with migrations or concurrent transactions begins with members that run it. */
  readonly olderCode?: NodeCode | undefined;
  readonly defects?: DefectSource | undefined;
}

/** How a client reaches its cluster. By default it knows all addresses of the first one, and has all rights. */
interface ClientPlace {
  readonly servers?: readonly string[];
  readonly fleet?: Fleet;
  readonly program?: HostingProgram;
  /** The replica that the program embeds. */
  readonly slot?: ReplicaSlot | undefined;
  readonly token?: string | undefined;
}

/** Simulated time, network and machines, all from one seed, and the loop in which time passes. */
export class World {
  readonly scheduler = new Scheduler();
  readonly invariants = new Invariants();
  readonly trace = new TraceHash();
  readonly statistics = { writes: 0 };
  /** Random numbers for the code that drives the world. */
  readonly random: SeededRandom;
  readonly #seed: number;
  readonly network: SimulatedNetwork;
  readonly fleet: Fleet;
  readonly profile: Profile;
  /** Cluster administration, from a host of its own. */
  readonly admin: Client;
  readonly churn: Churn;
  /** Machines of another cluster at the same addresses; empty unless the run is about that. */
  readonly otherFleet: Fleet;
  readonly replicas: Replicas;
  readonly relayFaults: RelayFaults;
  /** The workloads of all clients, with their histories. */
  readonly mix: Mix;
  /** Host of the participants in migrations, if the run has any. */
  readonly participants: ParticipantHost | undefined;
  /** How long statements take now. They are slow only while there are faults. */
  slowStatements: SlowStatements = NO_SLOW_STATEMENTS;
  /** For each client that was made to stall, the time at which it goes on. */
  readonly stalledUntil = new Map<string, number>();
  /** Called after each event and all that it has caused. */
  afterEvent: (() => void) | undefined;
  readonly #older: OlderMembers;
  readonly #platform: Platform;
  readonly #print: (line: string) => void;
  #failure: { readonly error: unknown } | undefined;

  constructor(
    platform: Platform,
    seed: number,
    profile: Profile,
    print: (line: string) => void = () => undefined,
  ) {
    this.#platform = platform;
    this.#print = print;
    this.#seed = seed;
    this.random = this.stream('world');
    this.profile = profile;
    const { only, isLikeProduction = false } = profile;
    this.mix = new Mix(
      this.stream('workloads'),
      profile.clockSkew,
      only === undefined ? profile.swarm?.workloads : [only],
      isLikeProduction,
    );
    const { scheduler, invariants, trace } = this;
    this.network = new SimulatedNetwork(scheduler, this.stream('network'), profile.network, trace);
    this.network.calm();
    invariants.wholePages.checksTimes = profile.formats === 'timed';
    const isMixed =
      platform.olderCode !== undefined && (only === 'upgrades' || only === 'concurrent');
    this.#older = new OlderMembers(
      this.stream('earlier members'),
      isMixed ? profile.nodes : 0,
      () => this.fleet.processes,
    );
    if (only === 'concurrent') scheduler.after(UPGRADE_MS, () => this.#older.upgradeOne());
    this.relayFaults = new RelayFaults(this);
    const environment: Environment = {
      scheduler,
      network: this.network,
      random: this.stream('processes'),
      invariants,
      module: platform.module,
      hash: platform.hash,
      ports: profile.ports,
      slowStatements: () => this.slowStatements,
      hasWorkingClocks: profile.swarm !== undefined || profile.outrunsMigration === true,
      tokens: (node, address, clock) => {
        const [network, random] = [this.network.at(address), this.stream(`tokens at ${address}`)];
        return storedTokens({ node, network, random, clock }, this.fleet.addresses);
      },
      relays: (address: string) =>
        profile.relays && {
          network: this.relayFaults.networkOf(address),
          acceptsAnonymous: false,
          counted: () => undefined,
        },
      clockSkew: profile.clockSkew,
      wallOffsetMs: (id: NodeId) => this.#wallOffsetMs(id),
      diskLatencyMs: profile.diskLatencyMs,
      diskView: (id: NodeId) => {
        const draw = this.stream(`encryption of ${id}`).uint32();
        return isLikeProduction || draw % 4 === 0 ? platform.encryptedDisk?.(draw) : undefined;
      },
      isLikeProduction,
      statistics: profile.statistics && this.statistics,
      electionTimeoutMs: (id: NodeId) =>
        profile.electionTimeoutMs * (isPatient(id) ? profile.patience : 1),
      heartbeatMs: profile.heartbeatMs,
      snapshotEntries: profile.snapshotEntries,
      segmentBytes: profile.segmentBytes,
      entryPages:
        profile.entryPages ?? ENTRY_PAGES[this.stream('entries').uint32() % ENTRY_PAGES.length],
      transactionBytes: profile.transactionBytes ?? LIMITS.transactionBytes,
      dqliteReads: this.stream('dqlite reads').uint32() % 2 === 0 ? 'linearizable' : 'lease',
      isReticent: (id: NodeId) =>
        profile.secondCluster && this.stream(`reticence of ${id}`).uint32() % 2 === 0,
      startsOlder: (id: NodeId) => this.#older.starts(id),
      acceptsNodes: true,
      formats: new LogFormats(this.stream('log formats'), profile),
      olderCode: platform.olderCode,
      defects: platform.defects,
      trace,
      log: (level: LogLevel, host: string, message: string) => this.#log(level, host, message),
      note: (host: string, text: string) => this.note(text, host),
      failed: (error: unknown) => this.fail(error),
    };
    this.fleet = new Fleet(environment, profile.addresses);
    this.otherFleet = new Fleet(
      { ...environment, random: this.stream('second processes'), invariants: new Invariants() },
      profile.addresses,
      OTHER_LAST_ID,
    );
    this.replicas = new Replicas(this, environment, DATABASE);
    this.admin = this.client('admin');
    this.churn = new Churn(this);
    this.participants = only === 'upgrades' ? this.#participants() : undefined;
  }

  #participants(): ParticipantHost {
    const tables = this.mix.workloads.map((workload) => workload.tables).join('\n');
    const subject = { ...UPGRADES_SUBJECT, tables };
    const witness = new SchemaWitness(this.#platform.module, DATABASE, subject);
    this.invariants.onCommand = (index, command) => witness.applies(index, command);
    return {
      clock: this.scheduler,
      members: new Set(Array.from({ length: this.profile.nodes }, (_, i) => String(i + 1))),
      earlier: this.#older,
      connect: (name) => {
        const client = this.onReplica(name) ?? this.client(name);
        return { database: client.database(DATABASE), close: () => client.close() };
      },
      random: (purpose) => this.stream(purpose),
      settleMs: MIGRATIONS_MS,
      witness,
      failed: (error) => this.fail(error),
    };
  }

  /** Returns random numbers for one purpose. Leaving something else out of a run does not change them. */
  stream(purpose: string): SeededRandom {
    return streamOf(this.#seed, purpose);
  }

  /**
   * Depends only on seed, machine and time, and causes no events, so a run with jumps is otherwise the same as one
   * without.
   */
  #wallOffsetMs(id: NodeId): number {
    const { wallJumpMs = 0 } = this.profile;
    if (wallJumpMs === 0) return 0;
    const turn = Math.floor(this.scheduler.now() / WALL_JUMP_EVERY_MS);
    return (this.stream(`wall clock ${id} ${turn}`).float() * 2 - 1) * wallJumpMs;
  }

  /** Adds a line to the trace that comes from no node. */
  say(text: string): void {
    this.#log('info', 'world', text);
  }

  /** Adds a line for readers of the trace, which is no event of the run. `told`: a client's call succeeded. */
  note(text: string, host = 'world', level: 'note' | 'told' = 'note'): void {
    this.#print(`${this.scheduler.now().toFixed(3)} ${host} ${level} ${text}`);
  }

  /** Ends the run with this error at the next event. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** The workloads whose tables exist. The schema must fit in one transaction, and online migrations make those small. */
  get tableOwners(): Mix['workloads'] {
    return this.mix.workloads.filter(({ name }) => !this.profile.migratesOnline || name === 'rows');
  }

  /** Starts the nodes, makes all of them voters, creates the tables, and starts the replicas. */
  async form(): Promise<void> {
    await this.drive(this.#form(), SETUP_MS, 'the cluster to form');
  }

  async #form(): Promise<void> {
    const addresses = this.fleet.addresses.slice(0, this.profile.nodes);
    for (const [i, address] of addresses.entries()) {
      const member = this.fleet.create(address);
      await member.start(i === 0 ? 'bootstrap' : 'wait');
      await this.churn.join(member, 'voter');
    }
    const database = this.admin.database(DATABASE, { timeoutMs: SETUP_MS });
    await this.persist(() => createTables(database, this.tableOwners));
    await this.replicas.start();
  }

  /** Repeats a call until it succeeds. The call must be safe to repeat. */
  async persist<T>(run: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await run();
      } catch (error) {
        expectQuorateError(error);
      }
      await this.sleep(RETRY_MS);
    }
  }

  /**
   * Returns the network for a client of one of the clusters. A client that has an address of the other cluster would
   * read and write there, which no node can notice, so clients do not reach the other cluster here.
   */
  clientNetwork(host: string, fleet = this.fleet): Network {
    const network = this.network.at(host);
    return {
      listen: (address, accept) => network.listen(address, accept),
      dial: async (address, timeoutMs) => {
        const connection = await network.dial(address, timeoutMs);
        const isOther = this.otherFleet.isRunningAt(address);
        if (isOther === (fleet === this.otherFleet)) return connection;
        hangUp(connection);
        throw new Error(`${address} is in the other cluster`);
      },
    };
  }

  /** A client on a host of its own. */
  client(host: string, place: ClientPlace = {}): Client {
    const { servers = this.fleet.addresses, fleet = this.fleet, program, slot, token } = place;
    const network = this.clientNetwork(host, fleet);
    // The administrators drive the run, so their links do not fail.
    if (!host.endsWith('admin')) this.relayFaults.add(host);
    return createClient({
      usesRelays: this.profile.relays !== undefined,
      asksFollowers: this.profile.relays !== undefined && program === undefined,
      network,
      clock: program?.clock ?? this.scheduler,
      random: this.stream(host),
      servers,
      inProcess: program,
      member: program?.id,
      localServer: slot && {
        address: slot.address,
        dial: () => network.dial(slot.machine.address, DIAL_MS),
      },
      token,
    });
  }

  noteStall(host: string, durationMs: number): void {
    this.note(`stands still for ${durationMs.toFixed()} ms`, host);
    const until = this.scheduler.now() + durationMs;
    this.stalledUntil.set(host, Math.max(until, this.stalledUntil.get(host) ?? 0));
  }

  /** Returns a program that embeds a replica, if the seed draws that for `host`. By default it is never frozen. */
  onReplica(host: string, isOver = (): boolean => true): Client | undefined {
    const slot = this.replicas.slotOf(host);
    return slot && this.program(host, isOver, slot);
  }

  /** Returns a client in the process of a node. Until `isOver` it is sometimes frozen, or ends and begins again. */
  program(host: string, isOver: () => boolean, slot?: ReplicaSlot): Client {
    const random = this.stream(`program ${host}`);
    const { processes } = this.fleet;
    const member = slot ?? processes[randomBelow(random, processes.length)];
    const program = new HostingProgram(member, {
      scheduler: this.scheduler,
      // Its questions to other voters cross partitions, and reach the nodes of another cluster.
      network: this.network.at(host),
      random,
      invariants: this.invariants,
      failed: (error) => this.fail(error),
    });
    const pause = (durationMs: number): void => {
      const until = this.scheduler.now() + durationMs;
      this.noteStall(host, durationMs);
      if (random.float() < 0.3) this.network.kill(host);
      this.network.pause(host, until);
      program.clock.pause(until);
    };
    void program.freeze(pause, isOver);
    return this.client(host, { program, slot });
  }

  /** Runs events until the promise settles. LIVE is broken if that takes longer than `limitMs`. */
  async drive<T>(promise: Promise<T>, limitMs: number, what: string): Promise<T> {
    const settled: T[] = [];
    promise.then(
      (value) => {
        settled.push(value);
      },
      (error: unknown) => this.fail(error),
    );
    const deadline = this.scheduler.now() + limitMs;
    await this.#platform.turn();
    await this.#run(deadline, () => settled.length > 0);
    if (settled.length === 0) throw new Violation('LIVE', `waited ${limitMs} ms for ${what}`);
    return settled[0];
  }

  /** Lets time pass. */
  async advance(durationMs: number): Promise<void> {
    await this.#run(this.scheduler.now() + durationMs, () => false);
  }

  sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.after(durationMs, resolve));
  }

  /** Runs events, and after each one everything that it has caused, until this time or until `enough`. */
  async #run(until: number, enough: () => boolean): Promise<void> {
    const { turn } = this.#platform;
    while (!enough() && this.scheduler.step(until)) {
      await turn();
      this.afterEvent?.();
      if (this.#failure !== undefined) throw this.#failure.error;
    }
  }

  #log(level: LogLevel, host: string, message: string): void {
    const line = `${this.scheduler.now().toFixed(3)} ${host} ${level} ${message}`;
    this.trace.text(line);
    this.#print(line);
  }

  /** REPL: resolves when all members with data, and `others`, are at one index, with equal pages. */
  async agree(others: readonly SimulatedProcess[] = []): Promise<void> {
    this.fleet.checkName();
    // Each round reads all pages of every node, which takes real time but no simulated time.
    for (let pauseMs = 100; ; pauseMs = Math.min(2 * pauseMs, AGREE_PAUSE_MS_MAX)) {
      const reports = await this.#digests(others).catch((error: unknown) => {
        // A member may still be starting, or may be so far behind that it lacks the database. If it was slow to answer
        // Hello, it is taken for a C node for a while.
        const early = ['DATABASE_NOT_FOUND', 'CONNECTION_LOST', 'NOT_SUPPORTED'];
        if (error instanceof QuorateError && early.includes(error.code)) return [];
        throw error;
      });
      if (sameState(reports)) return;
      await this.sleep(pauseMs);
    }
  }

  async #digests(others: readonly SimulatedProcess[]): Promise<DatabaseDigest[]> {
    const { cluster } = this.admin;
    const members = await cluster.members({ timeoutMs: CALL_MS });
    const replicas = [...members.filter(({ role }) => role !== 'spare'), ...others];
    return Promise.all(
      replicas.map(({ address }) => cluster.digest(address, DATABASE, { timeoutMs: CALL_MS })),
    );
  }
}

/** Independent random numbers for each pair of seed and purpose. */
export function streamOf(seed: number, purpose: string): SeededRandom {
  const low = (crc32(utf8(purpose)) ^ seed) >>> 0;
  const high = (crc32(utf8(`${seed} ${purpose}`)) & 0x1fffff) >>> 0;
  return new SeededRandom(high * 2 ** 32 + low);
}

/** Whether all replicas are at one index. Throws Violation when they differ there. */
export function sameState(reports: readonly DatabaseDigest[]): boolean {
  if (new Set(reports.map((report) => report.index)).size !== 1) return false;
  if (new Set(reports.map((report) => `${report.pages} ${report.sha256}`)).size !== 1) {
    throw new Violation('REPL', 'replicas at the same index differ');
  }
  return true;
}

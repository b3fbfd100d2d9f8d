import type { Cluster } from '../../../src/client/index.ts';
import { type Random, randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { around, type FaultKind, type PlannedFault } from '../profile/fault-plan.ts';
import { isPatient, type Profile } from '../profile/profile.ts';
import { routesOf } from '../twins/bottlenecks.ts';
import { HANG_SCOPES } from '../twins/disk.ts';
import type { SimulatedNetwork } from '../twins/network.ts';
import type { Scheduler } from '../twins/scheduler.ts';
import { betweenMagnitudes, NO_SLOW_STATEMENTS } from '../twins/statement-times.ts';
import type { Client } from '../workloads/index.ts';
import { deposeBusyLeader } from './busy-leader.ts';
import type { Fleet } from './fleet.ts';
import { type Cuts, drawPartition, isolate } from './partitions.ts';
import type { SimulatedProcess } from './process.ts';
import type { World } from './world.ts';

/** Faults after which a leader may not know yet that it was replaced, or its SQL thread what is committed. */
const OUTDATING: ReadonlySet<FaultKind> = new Set([
  'isolate-leader',
  'partition',
  'black-hole',
  'pause',
  'transfer',
  'slow-statement',
]);
/** Share of faults that come in quick succession. */
const RUSH_SHARE = 0.5;

/** Share of failing calls that hit the next write of term and vote, which is rare. */
const TERM_SHARE = 0.4;
/** After this many other calls, any call fails. */
const TERM_PATIENCE = 200;

/** Share of slow disks that are slow because another program holds files, as a virus scanner does on Windows. */
const SCANNER_SHARE = 0.4;
/** Far below the time after which a node gives up waiting for a file. */
const HOLD_MS_MAX = 4000;

/** Mean time for which a disk hangs. About half of these faults last long enough for a leader to hand over. */
const HANG_MS = 8000;
/** Share of them that hit all machines at once, as shared storage does. */
const SHARED_STORAGE_SHARE = 0.2;

/** A slow statement takes up to this many election timeouts. */
const SLOW_TIMEOUTS_MAX = 10;

/** Carries out a plan of faults, never with more than a minority of processes dead at once. */
export class Faults {
  readonly #world: World;
  readonly #plan: readonly PlannedFault[];
  readonly #scheduler: Scheduler;
  readonly #network: SimulatedNetwork;
  readonly #fleet: Fleet;
  readonly #profile: Profile;
  readonly #cluster: Cluster;
  readonly #say: (text: string) => void;
  readonly #note: (text: string) => void;
  readonly #clients: readonly Client[];
  #stopped = false;
  #isDeposing = false;
  /** Number of faults that really happened. */
  count = 0;

  constructor(world: World, plan: readonly PlannedFault[], clients: readonly Client[]) {
    this.#world = world;
    this.#plan = plan;
    this.#clients = clients;
    this.#scheduler = world.scheduler;
    this.#network = world.network;
    this.#fleet = world.fleet;
    this.#profile = world.profile;
    this.#cluster = world.admin.cluster;
    this.#say = (text) => world.say(text);
    this.#note = (text) => world.note(text);
  }

  start(): void {
    this.#world.slowStatements = this.#profile.slowStatements;
    for (const fault of this.#plan) {
      this.#scheduler.after(fault.atMs, () => {
        if (!this.#stopped) this.#strike(fault);
      });
    }
  }

  /** Ends all faults; everything heals and runs again. */
  async end(): Promise<void> {
    this.#stopped = true;
    this.#world.slowStatements = NO_SLOW_STATEMENTS;
    this.#network.heal();
    this.#network.calm();
    const { processes } = this.#fleet;
    for (const member of processes) {
      member.disarm();
      member.disk.relieve();
    }
    const dead = processes.filter((member) => !member.running && !member.damaged);
    await Promise.all(dead.map((member) => member.start('resume')));
  }

  #strike({ number, kind, seed }: PlannedFault): void {
    const random = new SeededRandom(seed);
    const happened = this.#carryOut(kind, random);
    if (happened === undefined) return;
    this.count++;
    if (OUTDATING.has(kind) && random.float() < RUSH_SHARE) {
      const draw = random.float();
      for (const client of this.#clients) client.rush(draw);
    }
    this.#say(`fault ${number}: ${kind} ${happened}`);
  }

  /** Carries out a fault and returns its description; undefined if it was impossible. */
  #carryOut(kind: FaultKind, random: Random): string | undefined {
    if (kind === 'partition')
      return this.#cut(random, drawPartition(random, this.#fleet.addresses));
    if (kind === 'black-hole') return this.#blackhole(random);
    if (kind === 'isolate-leader') {
      const leader = this.#fleet.leader?.address;
      return leader && this.#cut(random, isolate(this.#fleet.addresses, leader));
    }
    if (kind === 'transfer') {
      this.#cluster.transfer(undefined, { timeoutMs: 2000 }).catch(() => undefined);
      return 'of leadership';
    }
    if (kind === 'depose-busy-leader') return this.#depose(random);
    const member = this.#pick(random);
    if (member === undefined) return undefined;
    return this.#atMember(kind, member, random);
  }

  #depose(random: Random): string | undefined {
    const old = this.#fleet.processes.find(({ id, running }) => running && isPatient(id));
    if (old === undefined || this.#isDeposing) return undefined;
    this.#isDeposing = true;
    const scene = {
      world: this.#world,
      clients: this.#clients,
      random,
      isOver: () => this.#stopped,
    };
    void deposeBusyLeader(scene, old).then(() => {
      this.#isDeposing = false;
    });
    return old.address;
  }

  #atMember(kind: FaultKind, member: SimulatedProcess, random: Random): string | undefined {
    const { downMs, partitionMs } = this.#profile;
    const { address, disk } = member;
    switch (kind) {
      case 'pause':
        member.pause(this.#scheduler.now() + around(random, 1000));
        return address;
      case 'slow-statement': {
        const { heartbeatMs, electionTimeoutMs } = this.#profile;
        const ms = betweenMagnitudes(random, heartbeatMs, SLOW_TIMEOUTS_MAX * electionTimeoutMs);
        const thread = random.float() < 0.75 ? 'sql' : 'reader';
        member.statementTimes[thread].slowDownNext({ ms });
        return `${address}, ${thread}, ${ms.toFixed()} ms`;
      }
      case 'disk-full':
        this.#for(downMs, random, disk.fillUp(disk.usedBytes + randomBelow(random, 100_000)));
        return address;
      case 'disk-slow':
        if (random.float() < SCANNER_SHARE) return this.#holdFiles(member, random);
        this.#for(downMs, random, disk.slowDown(10 + random.float() * 300));
        return address;
      case 'disk-hang':
        return this.#hang(member, random);
      case 'narrow-link': {
        const bytesPerMs = betweenMagnitudes(random, 30, 3000);
        this.#for(partitionMs, random, this.#network.narrow(routesOf(address), bytesPerMs));
        return `${address}, ${bytesPerMs.toFixed()} bytes per ms`;
      }
      default:
        return this.#die(kind, member, random);
    }
  }

  #hang(member: SimulatedProcess, random: Random): string {
    const hit = random.float() < SHARED_STORAGE_SHARE ? this.#fleet.processes : [member];
    const scope = HANG_SCOPES[randomBelow(random, HANG_SCOPES.length)];
    const ms = around(random, HANG_MS);
    for (const { disk } of hit) this.#scheduler.after(ms, disk.hang(scope));
    return `${hit.map(({ address }) => address).join(' ')}, ${scope}, ${ms.toFixed()} ms`;
  }

  #holdFiles({ address, disk }: SimulatedProcess, random: Random): string {
    const hold = random.float() < 0.5 ? 'reader' : 'unshared';
    const share = random.float();
    const names = disk.names().filter(() => hold === 'reader' || random.float() < share);
    this.#scheduler.after(random.float() * HOLD_MS_MAX, disk.hold(names, hold));
    return `${address}, ${names.length} files held: ${hold}`;
  }

  /** Calls `end` after about this time. */
  #for(meanMs: number, random: Random, end: () => void): void {
    this.#scheduler.after(around(random, meanMs), end);
  }

  /** Kills machines, but never so many that no majority is left. */
  #die(kind: FaultKind, member: SimulatedProcess, random: Random): string | undefined {
    if (!this.#fleet.mayLose(member)) return undefined;
    const again = (): void => {
      this.#scheduler.after(around(random, this.#profile.downMs), () => {
        if (!member.running && !member.damaged) void member.start('resume');
      });
    };
    if (kind === 'disk-error' || kind === 'crash-in-call') {
      const call = randomBelow(random, 30);
      const fault = drawDiskFault(kind, random);
      const without = fault.kind === 'kill-after';
      const then = without ? () => this.#againWithoutPower(member, random) : again;
      if (random.float() >= TERM_SHARE) {
        member.failCall(call, fault, then);
        return `${member.address}, in ${call} calls: ${fault.kind}`;
      }
      member.failCall(TERM_PATIENCE, fault, then, /^metadata[12]$/);
      return `${member.address}, in the next write of term and vote: ${fault.kind}`;
    }
    if (kind === 'vanish') this.#for(this.#profile.downMs, random, member.vanish());
    else member.stop(kind === 'power');
    again();
    return member.address;
  }

  /** Starts the next process on the system's cached files, which it takes over, and then cuts the power. */
  #againWithoutPower(member: SimulatedProcess, random: Random): void {
    const { downMs } = this.#profile;
    this.#scheduler.after(around(random, 100), () => {
      if (!member.running && !member.damaged) void member.start('resume');
      this.#scheduler.after(around(random, 1000), () => {
        if (this.#stopped || member.damaged) return;
        member.stop(true);
        this.#scheduler.after(around(random, downMs), () => {
          if (!member.running && !member.damaged) void member.start('resume');
        });
      });
    });
  }

  #pick(random: Random): SimulatedProcess | undefined {
    const { processes, leader } = this.#fleet;
    if (leader !== undefined && random.float() < 0.4) return leader;
    return processes[randomBelow(random, processes.length)];
  }

  /** A partition that breaks no connection, so that old messages arrive when it ends. */
  #blackhole(random: Random): string | undefined {
    const cuts = drawPartition(random, this.#fleet.addresses);
    if (cuts.length === 0) return undefined;
    const end = this.#network.blackhole((from, to) =>
      cuts.some(([a, b]) => a === from && b === to),
    );
    this.#for(this.#profile.partitionMs, random, end);
    return describe(cuts);
  }

  #cut(random: Random, cuts: Cuts): string | undefined {
    if (cuts.length === 0) return undefined;
    for (const [from, to] of cuts) this.#network.cut(from, to);
    this.#scheduler.after(around(random, this.#profile.partitionMs), () => {
      if (this.#stopped) return;
      for (const [from, to] of cuts) this.#network.mend(from, to);
      this.#note(`mended: ${describe(cuts)}`);
    });
    return describe(cuts);
  }
}

function drawDiskFault(kind: FaultKind, random: Random) {
  if (kind === 'crash-in-call') {
    const kinds = ['crash-before', 'crash-after', 'kill-after'] as const;
    return { kind: kinds[randomBelow(random, kinds.length)] };
  }
  const kinds = ['error', 'short', 'lost'] as const;
  return { kind: kinds[randomBelow(random, kinds.length)], code: 'EIO' } as const;
}

function describe(cuts: Cuts): string {
  return cuts.map(([from, to]) => `${short(from)}>${short(to)}`).join(' ');
}

function short(address: string): string {
  return address.replace(/^node-(\d+):.*$/, '$1');
}

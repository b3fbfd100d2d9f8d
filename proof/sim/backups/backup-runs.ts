import { LIMITS, type Random, randomBelow } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import { drawProfile, type FormatPlan } from '../profile/profile.ts';
import { drawPartition } from '../world/partitions.ts';
import { type Platform, streamOf, World } from '../world/world.ts';
import { type AbandonedHistory, BackupCluster } from './backup-cluster.ts';
import { type CallFault, DAMAGES, type Damage, FULL } from './bucket.ts';
import { damageFile, TARGETS, type Target } from './damaged-files.ts';
import { type DrawnSchedule, drawSchedule } from './drawn-schedule.ts';
import { Drill, type DrillPlan } from './drill.ts';
import { SPARE_INTERVALS } from './kept-period.ts';
import { AUTO_INTERVALS, type BackupMember } from './member.ts';
import {
  daysKeptAfter,
  freezeBackups,
  leaveUnrecordedBackup,
  stopGracefully,
} from './operations.ts';
import type { BackupTools } from './tools.ts';

const DAY_MS = 86_400_000;
const KEY = '7a'.repeat(32);
/** Number of faults in a run, which follow one another. */
const ROUNDS = 3;
/** Time in which writes reach the backups again once faults have ended. A claim of a dead member lasts 45 s of it. */
const HEAL_MS = 120_000;
/** The same after a recovery, or after the backups were deleted, while everything else works. */
const GAP_MS = 30_000;
/** For so long, a healthy cluster must report no problem. */
const CALM_MS = 20_000;

/** After its faults, a run is restored to a moment in each period of this length. */
const MOMENTS_APART_MS = 10_000;

/** How far the clock of a host is ahead when it boots without a time source. The first gives the year 1970. */
const CLOCK_ERRORS_MS = [
  -20_454 * DAY_MS,
  -40 * DAY_MS,
  -900_000,
  -900_000,
  900_000,
  7_300 * DAY_MS,
] as const;

const OUTAGES = ['slow', 'full', 'full', 'read-only', 'gone', 'silent'] as const;
const MISHAPS = ['refused', 'refused-after', 'lost-answer', 'cut', 'cut', 'cut-after'] as const;
const FAULTS = [
  'outage',
  'outage',
  'outage-of-one',
  'mishaps',
  'mishaps',
  'kill',
  'kill-in-call',
  'pause',
  'partition',
  'idle',
  'recover',
  'delete',
  'damage',
  'damage',
  'revert',
  'revert',
  'revert',
  'wrong-clock',
  'wrong-clock',
  'wrong-clock',
] as const;

/** Every fourth seed mixes these with the faults. A copy is started only at first, since it repeats the run so far. */
const OPERATIONS = ['unrecorded-backup', 'graceful-stop', 'brief-run'] as const;

/** Two seeds in eight begin with a copy of the cluster, which runs beside it. Their buckets send empty pages too. */
const DRILL_SEEDS = [5, 7];
const DRILLS = {
  copy: { isStale: true, isRecovered: false, isOriginalIdle: false },
  'copy-while-idle': { isStale: true, isRecovered: false, isOriginalIdle: true },
  'recovered-copy': { isStale: true, isRecovered: true, isOriginalIdle: false },
  'fresh-copy': { isStale: false, isRecovered: false, isOriginalIdle: false },
  'fresh-copy-while-idle': { isStale: false, isRecovered: false, isOriginalIdle: true },
  'fresh-recovered-copy': { isStale: false, isRecovered: true, isOriginalIdle: true },
} as const;
const DRILL_NAMES = Object.keys(DRILLS) as readonly (keyof typeof DRILLS)[];

/** Seeds reach the last six by outages, mishaps, kills, wrong clocks and reverts. */
type Fault =
  | (typeof FAULTS)[number]
  | (typeof OPERATIONS)[number]
  | keyof typeof DRILLS
  | 'cold-storage'
  | 'full'
  | 'unfinished-upload'
  | 'restart-in-outage'
  | 'slow-clock'
  | 'unrecorded-future-backup'
  | 'far-revert';

export interface BackupRunOptions extends Platform {
  readonly tools: BackupTools;
  /** Default: the seed decides. */
  readonly formats?: FormatPlan;
  /** If true, nodes compact their logs as late as real ones, so that a short outage leaves no gap in the archive. */
  readonly keepsLog?: boolean;
  /** If true, the seed draws neither `auto` nor a period to keep, so that a recorded seed repeats its run. */
  readonly hasFixedSchedule?: boolean;
  readonly trace?: ((line: string) => void) | undefined;
}

export interface BackupRunReport {
  readonly faults: readonly string[];
  readonly writes: number;
  readonly restores: number;
  /** For each moment that was tried, newest first, whether it could be restored. */
  readonly moments: readonly boolean[];
  /** Number of restores to a time. */
  readonly timedRestores: number;
  /** How many restores of either kind each exception to the promises has excused. */
  readonly excused: ReadonlyMap<string, number>;
  readonly calls: number;
  /** Equal for equal seeds. */
  readonly traceHash: string;
}

function worldOf(options: BackupRunOptions, seed: number, nodes: number): World {
  const calm = drawProfile(streamOf(seed, 'profile'), 'calm');
  // Runs last minutes, and most of their events are heartbeats.
  const timers = { electionTimeoutMs: 3_000, heartbeatMs: 1_000 };
  // In format 1, a transaction of several entries would make the next start compact the log.
  const log = options.keepsLog && {
    snapshotEntries: Number.POSITIVE_INFINITY,
    entryPages: LIMITS.entryPages,
  };
  return new World(
    options,
    seed,
    { ...calm, ...timers, ...log, nodes, addresses: nodes, formats: options.formats },
    options.trace,
  );
}

/** Runs one seed: a cluster with scheduled backups meets faults of the bucket, its hosts and its network. */
export function runBackupSeed(options: BackupRunOptions, seed: number): Promise<BackupRunReport> {
  return runThroughReverts((abandoned) => new BackupRun(options, seed, abandoned).run());
}

/** Runs three nodes through a single fault. With a daily backup, no scheduled one hides what the fault has done. */
export function runWithOneFault(
  options: BackupRunOptions,
  fault: Fault,
  everyMs: number = DAY_MS,
): Promise<BackupRunReport> {
  return runThroughReverts((abandoned) =>
    new BackupRun({ ...options, keepsLog: true }, 1, abandoned, { nodes: 3, everyMs }).run([fault]),
  );
}

/**
 * A revert takes all hosts back, and the invariants of consensus must go back with them. So a run ends at a revert, and
 * is repeated: the same seed leads to the same moment of the snapshot, and there the run gets the bucket of the first.
 */
async function runThroughReverts(
  run: (abandoned: readonly AbandonedHistory[]) => Promise<BackupRunReport | AbandonedHistory>,
): Promise<BackupRunReport> {
  const abandoned: AbandonedHistory[] = [];
  for (;;) {
    const outcome = await run(abandoned);
    if ('traceHash' in outcome) return outcome;
    abandoned.push(outcome);
  }
}

class BackupRun {
  readonly #world: World;
  readonly #random: Random;
  readonly #cluster: BackupCluster;
  readonly #drawn: DrawnSchedule | undefined;
  /** The longest time between two scheduled backups. */
  readonly #everyMs: number;
  readonly #keep: number;
  readonly #abandoned: readonly AbandonedHistory[];
  readonly #hasOperations: boolean;
  readonly #hasDrill: boolean;
  /** Creates the same run again. */
  readonly #twin: () => BackupRun;

  constructor(
    options: BackupRunOptions,
    seed: number,
    abandoned: readonly AbandonedHistory[],
    given?: { nodes: number; everyMs: number },
  ) {
    this.#abandoned = abandoned;
    this.#hasOperations = seed % 4 === 2;
    this.#hasDrill = DRILL_SEEDS.includes(seed % 8);
    this.#twin = () => new BackupRun(options, seed, [], given);
    this.#random = streamOf(seed, 'backup faults');
    this.#world = worldOf(options, seed, given?.nodes ?? this.#pick([1, 3, 3]));
    this.#drawn = given || options.hasFixedSchedule ? undefined : drawSchedule(seed);
    const everyMs = this.#drawn?.everyMs ?? given?.everyMs ?? this.#pick([30_000, 60_000, DAY_MS]);
    this.#everyMs = everyMs === 'auto' ? AUTO_INTERVALS.longestMs : everyMs;
    this.#keep = this.#pick([1, 1, 2, 4]);
    const schedule = {
      everyMs,
      to: 's3://bucket',
      keep: this.#drawn?.keep ?? this.#keep,
      encryptionKey: this.#pick([undefined, undefined, KEY]),
    };
    this.#cluster = new BackupCluster(this.#world, {
      schedule,
      tools: options.tools,
      checkMs: this.#pick([10, 2_000, 8_000]),
      writeEveryMs: this.#pick([500, 2_000, 2_000]),
    });
    this.#cluster.bucket.hasEmptyPages = this.#hasDrill;
  }

  async run(given?: readonly Fault[]): Promise<BackupRunReport | AbandonedHistory> {
    const cluster = this.#cluster;
    await this.#begin();
    const faults = given ?? this.#drawFaults();
    for (const fault of faults) {
      this.#world.say(`fault: ${fault}`);
      if (fault === 'revert' || fault === 'far-revert') {
        await this.#heal();
        await cluster.pauseWrites();
        const history = this.#abandoned.at(cluster.promises.abandoned.length);
        if (history === undefined)
          return await this.#liveUntilRevert(
            fault === 'revert' ? [5_000, 20_000, 70_000] : [30_000],
          );
        await this.#revert(history);
      } else await this.#inject(fault);
      // A cluster and its copy may both leave the line that they have shared, and may then both begin the same one.
      const { abandoned, copies } = cluster.promises;
      if (cluster.lines.size > abandoned.length + 2 * copies.length + 1)
        throw new Violation('LINE', `a new line has begun without a revert: ${[...cluster.lines]}`);
      // Half of the faults of hosts and network last into the next fault.
      if (this.#random.float() < 0.5) this.#repair();
    }
    const endedAt = this.#world.scheduler.wallMs();
    await this.#heal();
    await cluster.expectOneNewest(HEAL_MS);
    const moments = await this.#restoreMomentsBefore(endedAt);
    const isFrequent = this.#everyMs < DAY_MS;
    // An abandoned line stays until the new one has `keep` scheduled backups.
    const periods = cluster.lines.size > 1 ? this.#keep : 1;
    const { period } = cluster.promises;
    const keptMs = period
      ? period.periodMs + SPARE_INTERVALS * this.#everyMs
      : periods * this.#everyMs;
    await cluster.expectTidy(HEAL_MS + (isFrequent ? keptMs : HEAL_MS), isFrequent);
    if (await cluster.until(() => cluster.problems.length > 0, CALM_MS))
      throw new Violation('LAG', `a false alarm: ${cluster.problems[0]}`);
    const { writes, restores, excused, moments: timedRestores } = cluster.promises;
    const traceHash = this.#world.trace.toString();
    return {
      faults,
      writes: writes.length,
      restores,
      moments,
      timedRestores,
      excused,
      calls: cluster.bucket.calls,
      traceHash,
    };
  }

  async #begin(): Promise<void> {
    await this.#cluster.start();
    await this.#cluster.advance(this.#random.float() * 25_000);
  }

  /** A run with `auto` or a period to keep always meets a wrong clock. */
  #drawFaults(): readonly Fault[] {
    const faults = this.#drawAnyFaults();
    const hasEnough = this.#drawn === undefined || faults.includes('wrong-clock');
    return hasEnough ? faults : faults.with(1, 'wrong-clock');
  }

  #drawAnyFaults(): readonly Fault[] {
    if (this.#hasDrill)
      return [this.#pick(DRILL_NAMES), this.#pick(FAULTS), this.#pick(['cold-storage', 'idle'])];
    if (!this.#hasOperations) return Array.from({ length: ROUNDS }, () => this.#pick(FAULTS));
    return [
      this.#pick<Fault>([...OPERATIONS, 'copy', 'copy-while-idle']),
      this.#pick(FAULTS),
      this.#pick(OPERATIONS),
    ];
  }

  async #operate(operation: (typeof OPERATIONS)[number]): Promise<void> {
    await this.#heal();
    if (operation === 'unrecorded-backup') {
      const errorMs = this.#pick([3, 3, -40]) * DAY_MS;
      return await leaveUnrecordedBackup(this.#world, this.#cluster, errorMs);
    }
    await stopGracefully(
      this.#world,
      this.#cluster,
      operation === 'brief-run' ? 0 : this.#pick([0, 3_000, 3_000, 60_000]),
    );
    this.#repair();
    if (operation === 'graceful-stop') return;
    await stopGracefully(this.#world, this.#cluster, 0);
    this.#repair();
  }

  async #startCopy(plan: Omit<DrillPlan, 'staysRunning'>): Promise<void> {
    const twin = this.#twin();
    await twin.#begin();
    for (const run of [twin, this]) {
      await run.#heal();
      await run.#cluster.pauseWrites();
    }
    // An up-to-date copy has all that is archived, and the archive has all its writes.
    for (const run of [twin, this]) await run.#cluster.advance(6_000);
    const [original, copy] = [this, twin].map((run) => ({
      world: run.#world,
      cluster: run.#cluster,
    }));
    await new Drill(original, copy).run({ ...plan, staysRunning: this.#pick([false, true]) });
  }

  async #restoreMomentsBefore(end: number): Promise<boolean[]> {
    const { promises } = this.#cluster;
    const start = promises.writes[0].at;
    const restored: boolean[] = [];
    for (let at = Math.floor(end); at > start; at -= MOMENTS_APART_MS) {
      restored.push(await promises.checkMoment(at));
      // The moments next to a write show whether the restore is exact.
      const write = this.#pick(promises.writes.filter((each) => each.at < at).slice(-3));
      await promises.checkMoment(this.#pick([Math.floor(write.sentAt) - 1, Math.ceil(write.at)]));
    }
    return restored;
  }

  async #inject(fault: Fault): Promise<void> {
    const { network, fleet, scheduler } = this.#world;
    const cluster = this.#cluster;
    const { bucket, members } = cluster;
    const archiver = members.find(({ report }) => report?.loggedTo !== undefined);
    const member = this.#pick([archiver, archiver, undefined]) ?? this.#pick(members);
    const { machine } = member;
    const durationMs = this.#pick([5_000, 20_000, 42_000, 60_000]);
    const drill = DRILL_NAMES.find((each) => each === fault);
    if (drill !== undefined) return await this.#startCopy(DRILLS[drill]);
    if (fault === 'cold-storage') return freezeBackups(cluster);
    const operation = OPERATIONS.find((each) => each === fault);
    if (operation !== undefined) return await this.#operate(operation);
    if (fault === 'unrecorded-future-backup') {
      await this.#heal();
      await cluster.pauseWrites();
      return await leaveUnrecordedBackup(this.#world, cluster, 3 * DAY_MS);
    }
    if (fault === 'recover') return await this.#recover();
    if (fault === 'delete') return await this.#deleteBackups();
    if (fault === 'damage') return await this.#damage();
    if (fault === 'wrong-clock') {
      const hosts = this.#pick([members, members, [member]]);
      return await this.#bootWithWrongClock(hosts, this.#pick(CLOCK_ERRORS_MS), durationMs);
    }
    if (fault === 'slow-clock') return await this.#bootWithWrongClock(members, -900_000, 42_000);
    if (fault === 'full') return await this.#outage(fault, 60_000);
    if (fault === 'unfinished-upload') return await this.#cutCompletion();
    if (fault === 'restart-in-outage') return await this.#restartInOutage();
    if (fault === 'outage') return await this.#outage(this.#pick(OUTAGES), durationMs);
    if (fault === 'outage-of-one') {
      const outage = this.#pick(OUTAGES);
      bucket.fault = (host) => (host === machine.address ? outage : undefined);
    } else if (fault === 'mishaps') {
      const rate = this.#pick([0.03, 0.15, 0.4]);
      bucket.fault = () => (this.#random.float() < rate ? this.#pick(MISHAPS) : undefined);
    } else if (fault === 'kill') machine.stop(this.#random.float() < 0.5);
    else if (fault === 'kill-in-call') {
      let left = randomBelow(this.#random, 15);
      bucket.fault = (host, { method }) => {
        if (method !== 'GET' && left-- === 0) this.#killSoon(host);
        return undefined;
      };
    } else if (fault === 'pause' && machine.running) {
      member.pausedUntil = scheduler.now() + durationMs;
      machine.pause(member.pausedUntil);
    } else if (fault === 'partition') {
      for (const [from, to] of drawPartition(this.#random, fleet.addresses)) network.cut(from, to);
    } else if (fault === 'idle') cluster.isWriting = false;
    await cluster.advance(durationMs);
    cluster.isWriting = true;
    bucket.fault = () => undefined;
  }

  async #liveUntilRevert(durationsMs: readonly number[]): Promise<AbandonedHistory> {
    const cluster = this.#cluster;
    // After a restart, both histories have the same terms too.
    if (this.#random.float() < 0.5) this.#cutPower();
    this.#repair();
    cluster.isWriting = true;
    await cluster.advance(this.#pick(durationsMs));
    return cluster.abandon();
  }

  async #revert(history: AbandonedHistory): Promise<void> {
    const cluster = this.#cluster;
    const { promises } = cluster;
    // Nothing can stop a write to the bucket that the snapshot has caught after its check (see LINE).
    const keepsMemory = this.#pick([false, false, true]) && cluster.bucket.isIdle;
    await cluster.skip(history, keepsMemory);
    this.#world.say(`all hosts are reverted${keepsMemory ? ' with their memory' : ''}`);
    const before = await promises.restore();
    this.#repair();
    cluster.isWriting = true;
    // Meanwhile, the new history may overtake the archive.
    if (this.#random.float() < 0.4) await this.#outage('gone', this.#pick([20_000, 42_000]));
    await cluster.expectSaved(HEAL_MS, 'a revert');
    await this.#heal();
    const isNewLine = (await promises.restore()).cluster !== before.cluster;
    if (!isNewLine || this.#everyMs < DAY_MS) return;
    const line = before.cluster.includes('line') ? before.cluster : `${before.cluster}line1`;
    const { ids } = await promises.restore(undefined, line);
    if ([...ids].join() !== [...before.ids].join())
      throw new Violation('LINE', 'the abandoned line has changed');
  }

  /** After a power cut, the clocks of some hosts are wrong until they are synchronized. */
  async #bootWithWrongClock(
    hosts: readonly BackupMember[],
    errorMs: number,
    durationMs: number,
  ): Promise<void> {
    const cluster = this.#cluster;
    await this.#heal();
    await cluster.advance(this.#random.float() * 5_000);
    const { promises } = cluster;
    const good = Math.floor(this.#world.scheduler.wallMs()) - 1_000;
    this.#cutPower();
    this.#world.say(`${hosts.length} hosts boot with clocks that are ${errorMs} ms ahead`);
    promises.wasClockWrong = true;
    for (const { machine } of hosts) machine.clockErrorMs = errorMs;
    this.#repair();
    await cluster.advance(durationMs);
    await cluster.expectSaved(HEAL_MS, 'a boot with a wrong clock');
    await promises.checkMoment(good);
    for (const { machine } of hosts) machine.clockErrorMs = 0;
  }

  #cutPower(): void {
    for (const machine of this.#world.fleet.processes) machine.stop(true);
  }

  #killSoon(host: string): void {
    const { scheduler, fleet } = this.#world;
    scheduler.after(0, () => fleet.processes.find(({ address }) => address === host)?.stop(false));
  }

  async #outage(outage: CallFault, durationMs: number): Promise<void> {
    const cluster = this.#cluster;
    const mustNameCause = outage === 'full' && durationMs > 40_000;
    if (mustNameCause) await this.#heal();
    this.#world.say(`the bucket is ${outage} for ${durationMs} ms`);
    cluster.bucket.fault = () => outage;
    await cluster.advance(durationMs);
    if (mustNameCause && !cluster.problems.some((problem) => problem.includes(FULL)))
      throw new Violation('LAG', `no member says that the bucket is full: ${cluster.problems}`);
    cluster.bucket.fault = () => undefined;
  }

  /** All members forget when they committed the entries that are not archived yet. */
  async #restartInOutage(): Promise<void> {
    await this.#heal();
    await this.#outage('gone', 40_000);
    for (const machine of this.#world.fleet.processes) machine.stop(false);
  }

  /** The server gives up joining the parts of an upload, once, after it has sent the status 200. */
  async #cutCompletion(): Promise<void> {
    let isCut = false;
    this.#cluster.bucket.fault = (_, { method, query }) => {
      if (isCut || method !== 'POST' || query.uploadId === undefined) return undefined;
      isCut = true;
      return 'cut';
    };
    if (!(await this.#cluster.until(() => isCut, 2 * HEAL_MS)))
      throw new Error('no database has grown large enough for an upload in parts');
  }

  async #recover(): Promise<void> {
    await this.#heal();
    await this.#cluster.recover();
    await this.#cluster.expectSaved(GAP_MS, 'a recovery');
    await this.#world.drive(this.#cluster.fillUp(), HEAL_MS, 'new members');
  }

  /** Somebody empties the destination, between two backups. */
  async #deleteBackups(): Promise<void> {
    const cluster = this.#cluster;
    await this.#heal();
    if (!(await cluster.until(() => cluster.isSettled, HEAL_MS))) return;
    const { folders } = cluster;
    for (const [folder, files] of folders)
      for (const file of files) cluster.bucket.erase(`${folder}/${file}`);
    cluster.promises.vandalized(folders.keys());
    // A member notices it at its next listing.
    await cluster.expectSaved(GAP_MS + 15_000, 'the backups were deleted');
  }

  async #damage(): Promise<void> {
    await this.#heal();
    const [target, damage] = [this.#pick(TARGETS), this.#pick(DAMAGES)];
    this.#world.say(`${damage}: ${target}`);
    await damageFile(this.#cluster, target, damage);
  }

  #repair(): void {
    this.#world.network.heal();
    for (const machine of this.#world.fleet.processes)
      if (!machine.running) void machine.start('resume');
  }

  async #heal(): Promise<void> {
    const cluster = this.#cluster;
    this.#world.say('faults end');
    this.#repair();
    await cluster.expectSaved(HEAL_MS, 'the faults have ended');
    const isHealthy = (): boolean =>
      cluster.problems.length === 0 &&
      cluster.members.every(({ report }) => (report?.lagMs ?? Number.POSITIVE_INFINITY) < 10_000);
    if (!(await cluster.until(isHealthy, HEAL_MS)))
      throw new Violation('LAG', `a problem is reported for ever: ${cluster.problems}`);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[randomBelow(this.#random, choices.length)];
  }
}

/** Runs a cluster with a daily backup, of which one file is damaged. Resolves to the problems that were reported. */
export async function runWithDamage(
  options: BackupRunOptions,
  nodes: number,
  target: Target,
  damage: Damage,
): Promise<readonly string[]> {
  const schedule = { everyMs: DAY_MS, to: 's3://bucket', keep: 1 };
  const plan = { schedule, tools: options.tools, checkMs: 2_000, writeEveryMs: 2_000 };
  const cluster = new BackupCluster(worldOf(options, 1, nodes), plan);
  await cluster.start();
  await cluster.expectSaved(GAP_MS, 'the start');
  await cluster.advance(CALM_MS);
  // Each of the other members compares the end of the log with its own, once.
  const compared = nodes === 1 ? 0 : cluster.bucket.downloads;
  if (nodes > 1) await cluster.advance(2 * CALM_MS);
  if (cluster.bucket.downloads > compared)
    throw new Violation('INTACT', 'a member has downloaded files that it wrote itself');
  const problems = await damageFile(cluster, target, damage);
  await cluster.expectTidy(HEAL_MS, false);
  return problems;
}

/** Runs a lone node that keeps four daily backups. See `daysKeptAfter`. */
export async function runThroughDays(
  options: BackupRunOptions,
  boots: readonly number[],
): Promise<number[]> {
  const schedule = { everyMs: DAY_MS, to: 's3://bucket', keep: 4 };
  const world = worldOf({ ...options, keepsLog: true }, 1, 1);
  const cluster = new BackupCluster(world, {
    schedule,
    tools: options.tools,
    checkMs: 10,
    writeEveryMs: 4_000,
  });
  await cluster.start();
  await cluster.expectSaved(GAP_MS, 'the start');
  return await daysKeptAfter(world, cluster, boots);
}

/** BASE: makes slow backups while databases are written and deleted. Resolves to the number of restores. */
export async function runWithBusyBackups(options: BackupRunOptions): Promise<number> {
  const schedule = { everyMs: 15_000, to: 's3://bucket', keep: 1 };
  const plan = { schedule, tools: options.tools, checkMs: 10_000, writeEveryMs: 200 };
  const cluster = new BackupCluster(worldOf(options, 1, 1), plan);
  await cluster.start();
  await cluster.addIndexes();
  await cluster.advance(2 * schedule.everyMs);
  await cluster.expectSaved(GAP_MS, 'two backups');
  return cluster.promises.restores;
}

/** What can happen at one call: a fault of the bucket, or the death of the process that has just sent it. */
export const CALL_FAULTS = ['refused', 'refused-after', 'cut', 'cut-after', 'kill'] as const;

/**
 * Runs one node that keeps a single backup through its first three, with a fault at its n-th call of the bucket.
 * Resolves to false if there are fewer calls.
 */
export async function runWithFaultAtCall(
  options: BackupRunOptions,
  n: number,
  fault: (typeof CALL_FAULTS)[number],
): Promise<boolean> {
  const world = worldOf(options, 1, 1);
  const schedule = { everyMs: 15_000, to: 's3://bucket', keep: 1 };
  const plan = { schedule, tools: options.tools, checkMs: 10, writeEveryMs: 250 };
  const cluster = new BackupCluster(world, plan);
  const { bucket } = cluster;
  bucket.fault = () => {
    if (bucket.calls !== n) return undefined;
    if (fault !== 'kill') return fault;
    const [machine] = world.fleet.processes;
    world.scheduler.after(0, () => machine.stop(false));
    world.scheduler.after(1_000, () => void machine.start('resume'));
    return undefined;
  };
  await cluster.start();
  if (!(await cluster.until(() => bucket.calls >= n, 2.3 * schedule.everyMs))) return false;
  await cluster.advance(2_000);
  await cluster.expectSaved(GAP_MS, `${fault} at call ${n}`);
  await cluster.expectTidy(HEAL_MS, true);
  return true;
}

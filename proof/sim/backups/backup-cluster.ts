import type { Client } from '../../../src/client/index.ts';
import {
  fillRandom,
  must,
  parseBackupName,
  type Random,
  randomBelow,
} from '../../../src/common/base/index.ts';
import { rebuildCluster } from '../../../src/core/offline/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError } from '../workloads/index.ts';
import type { World } from '../world/world.ts';
import { SimulatedBucket } from './bucket.ts';
import { Leftovers } from './leftovers.ts';
import { BackupMember, type BackupSetting } from './member.ts';
import { type AcknowledgedWrite, BackupPromises } from './promises.ts';

/** The promises are checked this often. */
const STEP_MS = 500;
export const ROW_BYTES = 1_500;
const SETUP_MS = 60_000;
const CALL = { timeoutMs: 5_000 };
const DATABASES = ['a', 'b'] as const;
const TABLE = 'create table if not exists t (id integer primary key, body)';
/** Objects of somebody else, which must stay. */
const FOREIGN = ['notes/todo.txt', '2026-01-01T000000Z-1-other/app.sqlite'] as const;

export interface ClusterPlan extends Pick<BackupSetting, 'schedule' | 'tools' | 'checkMs'> {
  /** Mean time between two writes. */
  readonly writeEveryMs: number;
}

/** What is left of a history after its hosts were reverted. */
export interface AbandonedHistory {
  readonly objects: ReadonlyMap<string, Uint8Array>;
  readonly writes: readonly AcknowledgedWrite[];
  readonly nextId: number;
  /** By `Scheduler.now`. */
  readonly endedAt: number;
}

/** A cluster with scheduled backups, an application that writes to it, and the checks of what the backups promise. */
export class BackupCluster {
  readonly bucket: SimulatedBucket;
  readonly promises: BackupPromises;
  members: readonly BackupMember[] = [];
  isWriting = true;
  /** Maximum size of a row. */
  rowBytes: number = ROW_BYTES;
  readonly #world: World;
  readonly #plan: ClusterPlan;
  readonly #setting: BackupSetting;
  readonly #random: Random;
  readonly #client: Client;
  #isInWrite = false;
  #nextId = 1;

  constructor(world: World, plan: ClusterPlan) {
    this.#world = world;
    this.#plan = plan;
    this.#random = world.stream('writes');
    this.#client = world.client('application');
    this.bucket = new SimulatedBucket(world.scheduler, world.stream('bucket'));
    for (const key of FOREIGN) this.bucket.objects.set(key, new Uint8Array(1));
    this.#setting = { ...plan, bucket: this.bucket, servers: world.fleet.addresses };
    this.promises = new BackupPromises(this.#setting, world.scheduler, (error) =>
      world.fail(error),
    );
  }

  async start(): Promise<void> {
    const form = async (): Promise<void> => {
      await this.#add(this.#world.fleet.addresses[0], 'bootstrap');
      await this.fillUp();
      for (const name of DATABASES)
        await this.#world.persist(() => this.#client.database(name).execute(TABLE));
    };
    await this.#world.drive(form(), SETUP_MS, 'the cluster to form');
    this.#write().catch((error: unknown) => this.#world.fail(error));
  }

  /** An index makes each write move bytes within its pages. A delta that only appends may survive being applied twice. */
  async addIndexes(): Promise<void> {
    const sql = 'create index if not exists by_body on t (substr(body, 1, 40))';
    for (const name of DATABASES) {
      const creating = this.#world.persist(() => this.#client.database(name).execute(sql));
      await this.#world.drive(creating, SETUP_MS, 'an index');
    }
  }

  /** Starts a new voter at each free address. */
  async fillUp(): Promise<void> {
    for (const address of this.#world.fleet.vacant()) await this.#add(address, 'wait');
  }

  async #add(address: string, mode: 'bootstrap' | 'wait'): Promise<void> {
    const machine = this.#world.fleet.create(address);
    this.members = [...this.members, new BackupMember(machine, this.#setting)];
    await machine.start(mode);
    await this.#world.churn.join(machine, 'voter');
  }

  async #write(): Promise<never> {
    for (;;) {
      await this.#world.sleep(this.#random.float() * 2 * this.#plan.writeEveryMs);
      if (!this.isWriting) continue;
      const id = this.#nextId++;
      this.#isInWrite = true;
      await this.#insert(id).catch(expectQuorateError);
      if (id % 15 === 0) await this.#replaceTenant(id / 15).catch(() => undefined);
      this.#isInWrite = false;
    }
  }

  async #insert(id: number): Promise<void> {
    const database = this.#client.database(DATABASES[randomBelow(this.#random, DATABASES.length)]);
    // Random bytes do not compress, so log files fill up.
    const body = new Uint8Array(randomBelow(this.#random, this.rowBytes));
    fillRandom(this.#random, body);
    const sentAt = this.#world.scheduler.wallMs();
    const { index } = await database.execute('insert into t values (?, ?)', [id, body], CALL);
    const isDated = !this.#world.invariants.wholePages.undated.has(index);
    const { writes, wasClockWrong: mayBeMisdated } = this.promises;
    writes.push({ id, index, isDated, mayBeMisdated, sentAt, at: this.#world.scheduler.wallMs() });
  }

  /** Databases come and go, so old backups have files that no newer one has. */
  async #replaceTenant(number: number): Promise<void> {
    await this.#client.database(`tenant-${number}`).execute(TABLE, [], CALL);
    if (number === 1) return;
    const leaving = this.#client.database(`tenant-${number - 1}`);
    await leaving.execute('insert into t values (0, 0)', [], CALL).catch(expectQuorateError);
    await leaving.deleteDatabase(CALL);
  }

  /** Lets time pass, and checks the promises meanwhile. */
  async advance(durationMs: number): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
      await this.#world.advance(Math.min(leftMs, STEP_MS));
      await this.promises.check(this.members);
    }
  }

  /** Lets time pass until `isReached`. Returns false if that takes longer than `limitMs`. */
  async until(isReached: () => boolean, limitMs: number): Promise<boolean> {
    for (let leftMs = limitMs; !isReached(); leftMs -= STEP_MS) {
      if (leftMs <= 0) return false;
      await this.advance(STEP_MS);
    }
    return true;
  }

  /** GAP: all writes so far, and the next one, reach the backups within `limitMs`. */
  async expectSaved(limitMs: number, after: string): Promise<void> {
    const { promises } = this;
    const count = promises.writes.length;
    const isSaved = (): boolean => {
      const [next, unsaved] = [promises.writes.at(count), promises.oldestUnsaved];
      return next !== undefined && (unsaved === undefined || unsaved.id > next.id);
    };
    if (await this.until(isSaved, limitMs)) return;
    throw new Violation('GAP', `${limitMs} ms after ${after}, writes do not reach the backups`);
  }

  /** NEWEST: within `limitMs`, all members follow the backup that a restore takes. */
  async expectOneNewest(limitMs: number): Promise<void> {
    const followed = (): unknown[] => this.members.map(({ report }) => report?.last);
    if (await this.until(() => followed().every((name) => name === this.promises.newest), limitMs))
      return;
    throw new Violation(
      'NEWEST',
      `a restore takes ${this.promises.newest}, but the members follow ${followed()}`,
    );
  }

  /** Whether no backup is being made, and all members know the newest one. */
  get isSettled(): boolean {
    const known = new Set(this.members.map(({ report }) => report?.last));
    return known.size === 1 && this.members.every(({ staged }) => staged.size === 0);
  }

  get problems(): readonly string[] {
    return this.members.flatMap(({ report }) => report?.problem || []);
  }

  /** All hosts are lost but the leader's, and an operator runs `quorate recover` there. The log continues elsewhere. */
  async recover(): Promise<void> {
    const { fleet, scheduler } = this.#world;
    // The consensus invariants know one history, so the survivor must have exactly what was committed.
    const isQuiet = (): boolean => {
      const { applied = -1 } = fleet.leader?.node?.status() ?? {};
      const ends = fleet.processes.map(({ node }) => node?.status());
      return (
        !this.#isInWrite &&
        ends.every((end) => end?.lastIndex === applied && end.stored === applied)
      );
    };
    if (!(await this.until(isQuiet, SETUP_MS)))
      throw new Violation('LIVE', 'the cluster is never quiet');
    const survivor = must(fleet.leader);
    const { lastIndex, term: lastTerm } = must(survivor.node).status();
    for (const machine of [...fleet.processes]) if (machine !== survivor) fleet.scrap(machine);
    this.members = this.members.filter(({ machine }) => machine === survivor);
    survivor.stop(false);
    const index = Math.floor(scheduler.wallMs());
    const options = { member: survivor, lastTerm, lastIndex, index, progress: () => undefined };
    const member = { id: survivor.id, address: survivor.address };
    const rebuilding = rebuildCluster(survivor.disk.mount(), { ...options, member });
    await this.#world.drive(rebuilding, SETUP_MS, 'the recovery');
    survivor.disk.kill();
    survivor.setBack(survivor.disk.afterWorstCrash());
    await this.#world.drive(survivor.start('resume'), SETUP_MS, 'the recovered node');
  }

  async keepLine(line: string): Promise<void> {
    this.bucket.addAll(await this.#plan.tools.keepLine(this.bucket.objects, line));
  }

  /** Stops the application, and waits for its last write. */
  async pauseWrites(): Promise<void> {
    this.isWriting = false;
    await this.until(() => !this.#isInWrite, SETUP_MS);
  }

  abandon(): AbandonedHistory {
    const { bucket, promises } = this;
    const endedAt = this.#world.scheduler.now();
    return {
      objects: new Map(bucket.objects),
      writes: promises.writes,
      nextId: this.#nextId,
      endedAt,
    };
  }

  /** Keeps the disks of all hosts as they are, and perhaps their memory, while the bucket and the time go through `history`. */
  async skip(history: AbandonedHistory, keepsMemory: boolean): Promise<void> {
    for (const member of this.members) {
      member.pausedUntil = history.endedAt + STEP_MS;
      if (keepsMemory) member.machine.pause(member.pausedUntil);
      else member.machine.stop(true);
    }
    await this.#world.advance(history.endedAt - this.#world.scheduler.now());
    this.bucket.replaceAll(history.objects);
    this.promises.abandoned.push(history.writes);
    this.#nextId = history.nextId;
  }

  /** The names that this cluster has in the names of its backups: one for each line. */
  get lines(): ReadonlySet<string> {
    return new Set([...this.folders.keys()].map((name) => must(parseBackupName(name)).cluster));
  }

  /** Returns the names of the files in each folder of this cluster. */
  get folders(): ReadonlyMap<string, readonly string[]> {
    const folders = new Map<string, string[]>();
    for (const key of this.bucket.objects.keys()) {
      const [folder, file] = key.split('/');
      if (parseBackupName(folder) === undefined || FOREIGN.some((each) => each === key)) continue;
      folders.set(folder, [...(folders.get(folder) ?? []), file]);
    }
    return folders;
  }

  /** TIDY: within `limitMs`, nothing is left that should be gone. See `Leftovers.describe` for `isStrict`. */
  async expectTidy(limitMs: number, isStrict: boolean): Promise<void> {
    const untidy = (): string =>
      new Leftovers(this, this.#plan.schedule).describe(isStrict) ||
      this.members.flatMap(({ staged }) => [...staged.keys()]).join();
    if (!(await this.until(() => untidy() === '', limitMs)))
      throw new Violation('TIDY', `left in the end: ${untidy()}`);
    const lost = FOREIGN.find((key) => !this.bucket.objects.has(key));
    if (lost !== undefined) throw new Violation('KEPT', `${lost} of somebody else was deleted`);
  }
}

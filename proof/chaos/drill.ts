import { execFile } from 'node:child_process';
import { createHash, type Hash } from 'node:crypto';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { CLAIMS_DATABASE, must } from '../../src/common/base/index.ts';
import { openDisk, systemClock } from '../../src/common/platform/index.ts';
import { DirectoryView, databaseImages, readDirectory } from '../../src/core/offline/index.ts';
import {
  askMembers,
  assessCluster,
  type ClusterHealth,
  withLeaderContacts,
} from '../../src/health/index.ts';
import { nodeOptions, SECRET_FILES } from '../../test/support/launch/settings.js';
import type { Fleet } from './cluster/fleet.ts';
import { type Machine, PROGRAM, SNAPSHOT_TRAILING } from './cluster/machine.ts';
import { BALLAST_DATABASE } from './faults/outgrow.ts';
import { WORKLOADS_DATABASE } from './load/workloads.ts';
import { eventually } from './waiting.ts';

const LIMIT_MS = 120_000;
/** Data is deleted only if the status has had time to notice the other remedies. */
const DELETE_AFTER_MS = 15_000;
const DATABASE = 'drill';
/** The checkers of the workloads have finished before the drill, so nobody needs their data. */
const UNNEEDED = [BALLAST_DATABASE, WORKLOADS_DATABASE];
/** A backup may have another header than its database. */
const HEADER_BYTES = 100;

/** Checks the advice of `quorate status` by following it, and then checks that the backups restore the cluster. */
export class Drill {
  readonly #fleet: Fleet;
  readonly #backups: string;
  readonly #note: (text: string) => void;
  #lastWriteAt = 0;

  /** `backups` is the directory to which the nodes write them. */
  constructor(fleet: Fleet, backups: string, note: (text: string) => void) {
    this.#fleet = fleet;
    this.#backups = backups;
    this.#note = note;
  }

  /** Throws at the first finding. Nothing else may write meanwhile. */
  async run(): Promise<void> {
    await this.#followStatus();
    await this.#write('CREATE TABLE IF NOT EXISTS step (n)');
    await this.#fillDisk(await this.#follower());
    await this.#returnBySnapshot(await this.#follower());
    await this.#restoreArchive();
  }

  async #status(): Promise<ClusterHealth> {
    const { admin, machines } = this.#fleet;
    const servers = machines.filter(({ absent }) => !absent).map(({ address }) => address);
    // `quorate status` prints this verdict. The proxies would refuse the command itself, as an unknown caller.
    const replies = await askMembers(admin.cluster, servers, async () => undefined);
    return assessCluster(await withLeaderContacts(admin.cluster, replies, systemClock));
  }

  async #followStatus(): Promise<void> {
    const beganAt = performance.now();
    await eventually('the advice of status to lead to OK', LIMIT_MS, async () => {
      const { ok, summary, members } = await this.#status();
      if (ok) return true;
      for (const machine of this.#fleet.machines) {
        const { problem = '' } = members.find(({ address }) => address === machine.address) ?? {};
        await this.#follow(problem, machine, performance.now() - beganAt);
      }
      const problems = members.flatMap(({ address, problem }) =>
        problem ? `${address} ${problem}` : [],
      );
      throw new Error([summary, ...problems].join(' | '));
    });
    this.#note('drill: status is OK');
  }

  /** Does what an operator would on reading this about a member. Any other advice is met by waiting. */
  async #follow(problem: string, machine: Machine, waitedMs: number): Promise<void> {
    const says = (advice: string): boolean => {
      if (problem.includes(advice)) this.#note(`drill: status says of ${machine.name}: ${advice}`);
      return problem.includes(advice);
    };
    if (!machine.process.running && says('restart the node')) await this.#fleet.start(machine);
    else if (machine.disk?.isFull && says('free some space')) machine.disk.relieve();
    else if (waitedMs > DELETE_AFTER_MS && says('delete some data')) await this.#deleteData();
  }

  async #deleteData(): Promise<void> {
    const { admin } = this.#fleet;
    for (const name of await admin.cluster.databases())
      if (UNNEEDED.includes(name)) await admin.database(name).deleteDatabase();
    for (const name of await admin.cluster.databases())
      await admin.database(name).execute('VACUUM');
    this.#lastWriteAt = Date.now();
  }

  /** Returns a voter that neither leads nor, if possible, archives the log, since a takeover takes many seconds. */
  async #follower(): Promise<Machine> {
    const { machines } = this.#fleet;
    const states = await Promise.all(machines.map((each) => this.#fleet.status(each)));
    const voters = states.filter(
      (state) => state?.memberRole === 'voter' && state.role !== 'leader',
    );
    const chosen = voters.find((state) => state?.backup?.loggedTo === undefined) ?? voters[0];
    return machines[states.indexOf(must(chosen, 'no follower answers'))];
  }

  async #fillDisk(machine: Machine): Promise<void> {
    if (machine.disk === undefined) return;
    this.#note(`drill: another file fills the disk of ${machine.name}`);
    machine.disk.fill();
    await eventually('status to report it', LIMIT_MS, async () => !(await this.#status()).ok);
    await this.#followStatus();
  }

  async #returnBySnapshot(machine: Machine): Promise<void> {
    const fleet = this.#fleet;
    await machine.process.stop('SIGKILL');
    this.#note(`drill: ${machine.name} is killed, and the log moves on`);
    const missed = await this.#write();
    // The time limit is for the snapshot, and not for the many writes that make it due.
    for (let i = 0; i < machine.snapshotEntries; i++) await this.#write();
    await eventually('a snapshot beyond its log', LIMIT_MS, async () => {
      for (let i = 0; i < SNAPSHOT_TRAILING; i++) await this.#write();
      const states = await Promise.all(fleet.machines.map((each) => fleet.status(each)));
      const voters = states.filter((state) => state?.memberRole === 'voter');
      return voters.every((state) => must(state).snapshotIndex > missed + SNAPSHOT_TRAILING);
    });
    await this.#followStatus();
    // With more than three nodes, another may have taken its place. A spare gets no data.
    if ((await fleet.memberOf(machine))?.role === 'spare') await fleet.enrol(machine);
    await eventually(`${machine.name} to have got a snapshot`, LIMIT_MS, async () => {
      const state = await fleet.status(machine);
      return state !== undefined && state.counters.snapshotsInstalled > 0 && state.applied > missed;
    });
  }

  /** Returns the log index of the write. */
  async #write(sql = 'INSERT INTO step VALUES (random())'): Promise<number> {
    const { index } = await this.#fleet.admin
      .database(DATABASE)
      .execute(sql, [], { timeoutMs: LIMIT_MS });
    this.#lastWriteAt = Date.now();
    return index;
  }

  async #restoreArchive(): Promise<void> {
    await eventually('status to call the last write archived', LIMIT_MS, async () => {
      const { ok, backup } = await this.#status();
      return ok && (backup?.loggedTo ?? 0) > this.#lastWriteAt;
    });
    this.#note('drill: the last write is archived');
    const restored = join(dirname(this.#backups), 'restored');
    const restore = ['restore', '--dir', restored, '--address', '127.0.0.1:9001', this.#backups];
    const { encryptionKey } = nodeOptions(this.#fleet.settings);
    const keyFile = SECRET_FILES.encryptionKey;
    if (encryptionKey !== undefined)
      restore.push('--key-file', keyFile, '--backup-key-file', keyFile);
    await promisify(execFile)(process.execPath, [PROGRAM, ...restore]);
    const leader = must(await this.#fleet.leader(), 'the cluster has no leader');
    const found = await digestsOf(restored, encryptionKey);
    const wanted = await digestsOf(leader.process.directory, encryptionKey);
    if (found.join() !== wanted.join())
      throw new Error(
        `the backups have ${found.join(', ')}, but the cluster has ${wanted.join(', ')}`,
      );
    this.#note(`drill: the ${found.length} restored databases equal the cluster's`);
  }
}

/** Returns the name and a hash of each database in a data directory, apart from the one that backups leave out. */
async function digestsOf(directory: string, encryptionKey: string | undefined): Promise<string[]> {
  const view = await DirectoryView.take(
    await openDisk(directory, { existing: true, encryptionKey }),
  );
  try {
    const content = await readDirectory(view, {});
    if (content.damage !== undefined) throw content.damage;
    const hashes = new Map<string, Hash>();
    for await (const { database, first, images } of databaseImages(content)) {
      if (first === 1) hashes.set(database.name, createHash('sha256'));
      must(hashes.get(database.name)).update(images.subarray(first === 1 ? HEADER_BYTES : 0));
    }
    hashes.delete(CLAIMS_DATABASE);
    return [...hashes].map(([name, hash]) => `${name} ${hash.digest('hex')}`).sort();
  } finally {
    await view.close();
  }
}

import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'quorate';
import { freeAddress } from '../../test/support/launch/free-port.js';
import {
  clientOptions,
  nodeFlags,
  PRODUCTION,
  SECRET_FILES,
} from '../../test/support/launch/settings.js';
import { startNode } from '../servers/command-node.mjs';

export const MEMBERS = [0, 1, 2];
/** The work of a step takes as long as it takes. */
export const PATIENT = { timeoutMs: 24 * 3_600_000 };
const POLL_MS = 100;

/**
 * Three nodes with production's settings, and their clients. Everything that a later run needs to continue with the same
 * data is in one directory. The cluster also keeps count of what its nodes have used, including those that it has killed.
 */
export class Cluster {
  /** The running node of each member. */
  nodes = [];
  /** The application's client, which has a token. */
  db;
  /** The operator's client, which has the certificate. */
  admin;
  #token;
  #flags;
  #features = [];
  #endedCpuMs = 0;
  #endedPeaks = [0, 0, 0];

  /** `flags` are further options of `quorate start`. */
  constructor(dir, flags) {
    this.dir = dir;
    this.backups = join(dir, 'backups', 'quorate');
    this.#flags = flags;
  }

  /** Starts the nodes, on the data of an earlier run if there is any. */
  async open() {
    const file = join(this.dir, 'cluster.json');
    const saved = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
    this.servers = saved.servers ?? (await Promise.all(MEMBERS.map(freeAddress)));
    await this.startAll();
    this.admin = connect(this.#optionsWith(undefined));
    this.#token =
      saved.token ?? (await this.admin.cluster.tokens.add('shop', { databases: 'app' }));
    writeFileSync(file, JSON.stringify({ servers: this.servers, token: this.#token }));
    this.db = connect(this.options);
  }

  /** The options of `connect` for the application. */
  get options() {
    return this.#optionsWith(this.#token);
  }

  #optionsWith(token) {
    return {
      servers: this.servers,
      database: 'app',
      ...PATIENT,
      ...clientOptions(PRODUCTION, token),
    };
  }

  /** The flags with which all members take scheduled backups. */
  get backupFlags() {
    const key = ['--backup-key-file', SECRET_FILES.encryptionKey];
    return ['--backup-every', 'auto', '--keep', '30d', '--backup-to', this.backups, ...key];
  }

  async start(member) {
    const dir = this.#dirOf(member);
    mkdirSync(dir, { recursive: true });
    const place = ['--dir', dir, '--address', this.servers[member], '--peers', this.servers.join()];
    this.nodes[member] = await startNode(
      ...place,
      ...nodeFlags(PRODUCTION),
      ...this.#flags,
      ...this.#features,
    );
  }

  async startAll() {
    await Promise.all(MEMBERS.map((member) => this.start(member)));
  }

  async kill(member, signal) {
    const node = this.nodes[member];
    if (node === undefined) return;
    this.#endedCpuMs += node.cpuMs();
    this.#endedPeaks[member] = this.peaks()[member];
    this.nodes[member] = undefined;
    await node.kill(signal);
    appendFileSync(`${this.#dirOf(member)}.log`, node.log());
  }

  async killAll(signal) {
    await Promise.all(MEMBERS.map((member) => this.kill(member, signal)));
  }

  /** Restarts the nodes with the flags of a feature, unless they run with just those. */
  async runWith(features) {
    if (features.join() === this.#features.join()) return;
    this.#features = features;
    await this.killAll('SIGTERM');
    await this.startAll();
    await this.caughtUp();
  }

  async wipe(member) {
    await this.kill(member);
    rmSync(this.#dirOf(member), { recursive: true });
  }

  async leader() {
    return this.servers.indexOf((await this.admin.cluster.leader(PATIENT)).address);
  }

  status(member) {
    return this.admin.cluster.status(this.servers[member], PATIENT);
  }

  /** Waits until each member is a voter, and has applied what the leader has committed so far. */
  async caughtUp() {
    const { commit } = await this.status(await this.leader());
    for (const member of MEMBERS) {
      await until(async () => {
        const { applied, memberRole } = await this.status(member);
        return applied >= commit && memberRole === 'voter';
      });
    }
  }

  /** Returns a value that changes with each checkpoint of a member. */
  checkpointOf(member) {
    const file = join(this.#dirOf(member), 'quorate-checkpoint');
    return statSync(file, { throwIfNoEntry: false })?.mtimeMs;
  }

  /** CPU time of all nodes so far. */
  cpuMs() {
    return this.nodes.reduce((sum, node) => sum + (node?.cpuMs() ?? 0), this.#endedCpuMs);
  }

  /** Each member's peak memory since `resetPeaks`, in MB. */
  peaks() {
    return MEMBERS.map((i) =>
      Math.max(this.#endedPeaks[i], this.nodes[i]?.megabytes('VmHWM') ?? 0),
    );
  }

  resetPeaks() {
    this.#endedPeaks.fill(0);
    for (const node of this.nodes) node?.resetPeak();
  }

  #dirOf(member) {
    return join(this.dir, `n${member + 1}`);
  }
}

export async function until(condition) {
  while (!(await condition())) await sleep(POLL_MS);
}

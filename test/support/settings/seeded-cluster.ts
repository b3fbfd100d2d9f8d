import { randomBytes } from 'node:crypto';
import { afterAll, afterEach, vi } from 'vitest';
import * as built from '../../../dist/index.js';
import { LIMITS, must } from '../../../src/common/base/index.ts';
import { snapshotThresholds } from '../../../src/core/node/options.ts';
import { freeAddress } from '../launch/free-port.js';
import {
  clientOptions,
  drawSettings,
  nodeOptions,
  replicaOptions,
  type Settings,
} from '../launch/settings.js';
import { directoryForFile } from '../temporary-directory.ts';
import { reportOnFailure } from './report-on-failure.ts';

/** So much log makes a checkpoint due. */
const CHECKPOINT_BYTES = snapshotThresholds(LIMITS).checkpointBytes;
const FILLER_BYTES = 1024 * 1024;
/** Without threads a statement may take half an election timeout, and the machine may be busy. */
const PATIENT = { electionTimeoutMs: 20_000, heartbeatMs: 150 };

/** For a suite whose tests each write their own data, and read it at once from the member. */
export const OPTIONS_ONLY = { restart: false, changeCapture: false, replica: false } as const;

export interface ClusterOptions {
  /** Settings that the suite does not leave to the seed. */
  readonly fixed?: Partial<Settings>;
  /** Whether the member opens an HTTP port. */
  readonly hasHttp?: boolean;
  /** That of another copy of the package. */
  readonly startNode?: typeof built.startNode;
}

/** The options of `connect` that lead to a cluster. */
export type Access = { readonly servers: readonly string[] } & ReturnType<typeof clientOptions>;

/**
 * A real member in this process, and perhaps a replica, with the settings of a seed. Create it in a file or a `describe`:
 * it is closed after the tests there, and their failures show the settings.
 */
export class SeededCluster {
  readonly settings: Settings;
  readonly #options: ClusterOptions;
  readonly #dir = directoryForFile('seeded');
  #memberOptions: built.NodeOptions | undefined;
  #member: built.QuorateNode | undefined;
  #replica: built.QuorateNode | undefined;
  #token: string | undefined;
  /** Why a node has stopped by itself. */
  #stopReason: string | undefined;
  #isStopReported = false;

  constructor(seed: number, options: ClusterOptions = {}) {
    this.settings = { ...drawSettings(seed), ...options.fixed };
    this.#options = options;
    reportOnFailure(seed, this.settings);
    afterEach(() => {
      // Later tests may use another cluster.
      if (this.#isStopReported || this.#stopReason === undefined) return;
      this.#isStopReported = true;
      this.#checkRunning();
    });
    afterAll(() => this.#stop());
  }

  /** The running member. A restart replaces it, and closes its handles. */
  get member(): built.QuorateNode {
    this.#checkRunning();
    return must(this.#member, 'the cluster has not started');
  }

  /** The replica, or the member if the settings have none. */
  get reader(): built.QuorateNode {
    const { member } = this;
    return this.#replica ?? member;
  }

  get access(): Access {
    return { servers: [this.member.address], ...clientOptions(this.settings, this.#token) };
  }

  get httpAddress(): string {
    return must(this.#memberOptions?.http, 'the member has no HTTP port').address;
  }

  /**
   * Starts the cluster, and calls `fill` to write what the tests will read. If the settings have a restart, that data is
   * then only in the page file. Call it again to write more, while nothing else uses the cluster.
   */
  async prepare(fill?: () => Promise<unknown>): Promise<void> {
    const { tokens, restart, replica } = this.settings;
    this.#checkRunning();
    if (this.#member === undefined) await this.#startMember();
    if (tokens) this.#token ??= await this.member.cluster.tokens.add('test', { databases: '*' });
    await fill?.();
    if (restart && fill !== undefined) {
      await this.#forceCheckpoint();
      await this.#stop();
      await this.#startMember();
    }
    if (replica && this.#replica === undefined) await this.#startReplica();
  }

  /** Turns the change log on for these tables, if the settings have change capture. One of them must have a row. */
  async captureChanges(database: built.Database, tables: readonly string[]): Promise<void> {
    if (!this.settings.changeCapture) return;
    for await (const _first of database.changes({ rows: tables, after: 0 })) break;
  }

  async #startMember(): Promise<void> {
    const { settings } = this;
    // A port accepts the cluster's tokens only if it has one of its own.
    const tokens = settings.tokens ? [randomBytes(32).toString('hex')] : undefined;
    this.#memberOptions ??= {
      dir: this.#dir,
      address: await freeAddress(),
      http: this.#options.hasHttp ? { address: await freeAddress(), tokens } : undefined,
      ...nodeOptions(settings),
    };
    this.#member = await this.#start(this.#memberOptions);
    await this.#member.ready();
  }

  async #startReplica(): Promise<void> {
    this.#replica = await this.#start({
      replica: true,
      join: [this.member.address],
      ...replicaOptions(this.settings),
    });
    await this.#replica.ready({ local: true });
  }

  async #start(options: built.NodeOptions | built.ReplicaOptions): Promise<built.QuorateNode> {
    const { startNode = built.startNode } = this.#options;
    const timers = this.settings.threads ? {} : PATIENT;
    const node = await startNode({ ...options, ...timers, log: () => undefined });
    node.on('stopped', ({ reason }) => {
      this.#stopReason ??= reason;
      // Calls in this process would otherwise wait for another leader until they time out.
      void this.#stop();
    });
    return node;
  }

  #checkRunning(): void {
    if (this.#stopReason !== undefined) throw new Error(`a node has stopped: ${this.#stopReason}`);
  }

  /** A node that has written little has no checkpoint, and a restart would replay its whole log into memory. */
  async #forceCheckpoint(): Promise<void> {
    const { member } = this;
    const filler = member.database('filler');
    await filler.execute('create table if not exists filler (bytes)');
    const { applied } = await member.status();
    for (let written = 0; written <= CHECKPOINT_BYTES; written += FILLER_BYTES) {
      await filler.execute('replace into filler (rowid, bytes) values (1, ?)', [
        randomBytes(FILLER_BYTES),
      ]);
    }
    const isStored = async (): Promise<boolean> =>
      ((await member.measurements()).raft?.checkpointIndex ?? 0) >= applied;
    await vi.waitUntil(isStored, { timeout: 120_000 });
  }

  async #stop(): Promise<void> {
    await this.#replica?.close();
    await this.#member?.close();
    this.#replica = undefined;
    this.#member = undefined;
  }
}

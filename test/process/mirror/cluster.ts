import { rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  type ConnectOptions,
  connect,
  type Database,
  restoreCluster,
} from '../../../dist/index.js';
import {
  clientOptions,
  nodeOptions,
  replicaOptions,
  type Settings,
} from '../../support/launch/settings.js';
import { lead } from '../../support/processes/members.ts';
import { eventually, freeAddress } from '../../support/processes/processes.ts';
import { Instance, TIMEOUT_MS } from './instance.ts';

type Client = ReturnType<typeof connect>;

/** Three members and a replica, each in a process of its own, and the clients of the test's process. */
export class Cluster {
  readonly settings: Settings;
  readonly members: readonly Instance[];
  readonly replica: Instance;
  /** A client with full rights. The others have a token, if the settings say so. */
  #operator: Client | undefined;
  #token: string | undefined;
  readonly #clients = new Map<string, Client>();
  /** Every client that may still be open. */
  readonly #opened: Client[] = [];
  #isClosed = false;

  static async create(root: string, settings: Settings): Promise<Cluster> {
    const addresses = [];
    for (let i = 0; i < 4; i++) addresses.push(await freeAddress());
    return new Cluster(root, settings, addresses);
  }

  private constructor(root: string, settings: Settings, [replica, ...peers]: readonly string[]) {
    this.settings = settings;
    // Without threads a statement may take half of this time, and the host may be busy.
    const timers = { electionTimeoutMs: settings.threads ? 2_000 : 20_000 };
    this.members = peers.map((address, i) => {
      const name = `n${i + 1}`;
      const place = { dir: join(root, name), address, peers };
      return new Instance(name, { ...nodeOptions(settings), ...timers, ...place });
    });
    const place = { dir: join(root, 'replica'), address: replica, join: peers };
    const options = { ...replicaOptions(settings), ...timers, ...place, replica: true } as const;
    this.replica = new Instance('the replica', options);
  }

  get instances(): readonly Instance[] {
    return [...this.members, this.replica];
  }

  get running(): readonly Instance[] {
    return this.instances.filter(({ isRunning }) => isRunning);
  }

  get operator(): Client {
    this.#operator ??= this.connectAsOperator('operator');
    return this.#operator;
  }

  /** Starts the members of a new or restored cluster. */
  async startMembers(): Promise<void> {
    await Promise.all(this.members.map((member) => member.start()));
    await this.untilThreeVoters();
    if (!this.settings.tokens) return;
    this.#token = await this.operator.cluster.tokens.add('shop', { databases: 'customer-*' });
  }

  /** Returns the application's client for a database. Its callers share it. */
  client(database: string): Database {
    const client = this.#clients.get(database) ?? this.connect(database);
    this.#clients.set(database, client);
    return client;
  }

  /** Like `client`, but returns a new one. */
  connect(database: string, options: Pick<ConnectOptions, 'schema'> = {}): Client {
    return this.#open({ ...clientOptions(this.settings, this.#token), database, ...options });
  }

  /** Like `connect`, with full rights. */
  connectAsOperator(database: string): Client {
    return this.#open({ ...clientOptions(this.settings), database });
  }

  makeLeader(member: Instance): Promise<void> {
    return lead(this.operator, member.address);
  }

  /** Waits until the cluster can lose a member again. */
  async untilThreeVoters(): Promise<void> {
    for (const member of this.members) {
      await eventually(`${member.name} as a voter with all data`, async () => {
        const { raft } = await member.measurements();
        const isCurrent = raft?.leader !== undefined && raft.applied === raft.lastIndex;
        return (isCurrent && raft.memberRole === 'voter' && !raft.quarantined) || undefined;
      });
    }
  }

  async stopMember(member: Instance, signal: NodeJS.Signals): Promise<void> {
    if (!this.settings.threads) {
      // Replacing a killed leader would take the long election timeout of these nodes.
      const [other] = this.members.filter((each) => each !== member);
      await this.makeLeader(other);
    }
    await member.stop(signal);
  }

  /** Deletes the data directory of a member that has stopped. */
  wipe(member: Instance): void {
    rmSync(member.options.dir, { recursive: true });
  }

  /** Loses all disks and the replica, and starts a new cluster from a backup file of each database. */
  async restore(databases: Readonly<Record<string, string>>): Promise<void> {
    await this.#closeClients();
    await Promise.all(this.instances.map((instance) => instance.stop('SIGKILL')));
    for (const member of this.members) this.wipe(member);
    const { dir, address, encryptionKey } = this.members[0].options;
    await restoreCluster({ dir, address, encryptionKey, databases });
    await this.startMembers();
  }

  /** Ends all clients and processes. A story that has failed may still be running, and cannot start new ones. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#closeClients(), ...this.instances.map((each) => each.close())]);
  }

  #open(options: Omit<ConnectOptions, 'servers'>): Client {
    if (this.#isClosed) throw new Error('the cluster is closed');
    const servers = this.members.map(({ address }) => address);
    const client = connect({ ...options, servers, timeoutMs: TIMEOUT_MS });
    this.#opened.push(client);
    return client;
  }

  async #closeClients(): Promise<void> {
    this.#operator = undefined;
    this.#clients.clear();
    await Promise.all(this.#opened.splice(0).map((client) => client.close({ graceMs: 0 })));
  }
}

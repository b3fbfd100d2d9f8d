import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildCNode, buildSockets, cVersion, LoadProgram } from '../load/programs.ts';
import { bankSchema } from '../load/transfers.ts';
import type { WorkerProcess } from '../load/worker-process.ts';
import { type Connected, withClient } from '../load/works.ts';
import { type Build, OWN_BUILD } from '../servers/build.ts';
import { CCluster } from '../servers/c-cluster.ts';
import type { BenchCluster, ClusterOptions, Conditions } from '../servers/cluster.ts';
import { HiqliteCluster } from '../servers/hiqlite-cluster.ts';
import { checkDelays, THREE_HOSTS } from '../servers/hosts.ts';
import type { Given, PeerName } from '../servers/peer-name.ts';
import { type PackageName, startPackage } from '../servers/peer-packages.ts';
import { POSTGRES, PostgresCluster, type PostgresOptions } from '../servers/postgres-cluster.ts';
import { QuorateCluster } from '../servers/quorate-cluster.ts';
import { RqliteCluster } from '../servers/rqlite-cluster.ts';
import { commitOf, noDelayOf, type Settings, segmentFlags } from './settings.ts';

/** The reason for the absence of a peer that nobody asked for. */
const LEFT_OUT = 'left out by --compare';

/** The purpose of the clusters on simulated hosts. */
export const HOSTS = 'hosts';
/** The load whose delays are counted, to check that a system gets them. */
const COUNTED = { work: 'insert', clients: 1, seconds: 0.5 } as const;

function onHosts(name: string): string {
  return `${name} on three hosts`;
}

export interface StageOptions {
  /** On a real disk. */
  readonly directory: string;
  /** Peers that may take part beside Quorate. */
  readonly peers: ReadonlySet<PeerName>;
  readonly given: Given;
  /** Half of the time for which each Quorate cluster is under load before its first row. */
  readonly warmUpSeconds: number;
  /** Whether the builds warm up in reverse order, so that this tree's is the last. */
  readonly isReversed: boolean;
}

/**
 * Everything that a row may need, started when the first row asks for it. A missing part is reported once, and every
 * row that lacks it says so.
 */
export class Stage {
  readonly directory: string;
  readonly warmUpSeconds: number;
  /** With that of this tree first. */
  readonly builds: readonly Build[];
  readonly #isReversed: boolean;
  readonly #peers: ReadonlySet<PeerName>;
  readonly #programs: Given['programs'];
  readonly #told: (text: string) => void;
  readonly #started = new Map<string, Promise<unknown>>();
  readonly #absent = new Map<string, string>();
  readonly #settings = new Map<string, () => Promise<Settings>>();
  /** Functions for the end, by purpose; '' = the end of the run. */
  readonly #ends: { readonly purpose: string; end(): Promise<void> }[] = [];

  constructor(
    { directory, peers, given, warmUpSeconds, isReversed }: StageOptions,
    told: (text: string) => void,
  ) {
    this.warmUpSeconds = warmUpSeconds;
    this.#isReversed = isReversed;
    this.builds = [OWN_BUILD, ...given.builds];
    this.#programs = given.programs;
    mkdirSync(directory, { recursive: true });
    this.directory = mkdtempSync(join(directory, 'quorate-bench-'));
    this.#peers = peers;
    this.#told = told;
  }

  /** Starts and warms up one after another. The results are in the order of `all`, also if the work was not. */
  async inTurn<T, R>(all: readonly T[], prepare: (each: T) => Promise<R>): Promise<R[]> {
    const results: R[] = [];
    for (const each of this.#isReversed ? all.toReversed() : all) results.push(await prepare(each));
    return this.#isReversed ? results.toReversed() : results;
  }

  /** Returns a line for each of these contestants that was asked for and did not take part, with the reason. */
  absences(names: Iterable<string>, failed: ReadonlyMap<string, string>): string[] {
    return [...names].flatMap((name) => {
      const reason = failed.get(name) ?? this.whyAbsent(name);
      return reason === LEFT_OUT ? [] : [`${name}: not run: ${reason}`];
    });
  }

  /** Returns why a requested part is missing. */
  whyAbsent(name: string): string {
    const clients = ['the light client', 'the Go client'].map((client) => this.#absent.get(client));
    const ofClusters = [...this.#absent].filter(([part]) => part.startsWith(`${name} `));
    const reasons = [this.#absent.get(name), ofClusters.at(-1)?.[1], ...clients];
    return reasons.find((reason) => reason !== undefined) ?? 'no reason';
  }

  /** Creates a part once, and keeps it for all rows by its name. */
  once<T>(name: string, start: () => Promise<T>): Promise<T> {
    const known = this.#started.get(name) as Promise<T> | undefined;
    const promise = known ?? start();
    this.#started.set(name, promise);
    return promise;
  }

  /** Registers a function for the end of the run, or for `endOf` a purpose. It may be called twice. */
  atEnd(end: () => Promise<void>, purpose = ''): void {
    this.#ends.push({ purpose, end });
  }

  /** Ends what was started for a purpose. */
  async endOf(purpose: string): Promise<void> {
    for (const each of this.#ends) if (each.purpose === purpose) await each.end();
  }

  quorate(build = OWN_BUILD): Promise<QuorateCluster> {
    return this.once(build.name, async () => {
      const cluster = await QuorateCluster.start(this.#place('quorate', build), {}, build);
      this.atEnd(() => cluster.stop());
      await cluster.warmUp(this.warmUpSeconds);
      this.#settings.set(build.name, () => this.#quorateSettings(cluster));
      return cluster;
    });
  }

  c(): Promise<CCluster | undefined> {
    return this.once('the C cluster', async () => {
      const program = await this.optional('C dqlite', () => this.#wantedCNode());
      if (program === undefined) return undefined;
      const cluster = await CCluster.start(program, `${this.directory}/c`);
      this.atEnd(() => cluster.stop());
      const version = await cVersion(this.directory, this.#programs.get('c-dqlite'));
      this.#settings.set('C dqlite', () =>
        this.#clusterSettings(cluster, {
          version,
          busy: 'since 1.18 writers wait in line for 5 s; before, SQLITE_BUSY, which the client sends again at once and counts',
        }),
      );
      return cluster;
    });
  }

  /** Returns a separate cluster for rows that kill nodes or fill disks. It is kept under a name until the end. */
  quorateFor(
    purpose: string,
    options: ClusterOptions = {},
    build = OWN_BUILD,
  ): Promise<QuorateCluster> {
    return this.once(`${build.name} for ${purpose}`, async () => {
      const cluster = await QuorateCluster.start(
        this.#place(`${purpose}-q`, build),
        options,
        build,
      );
      this.atEnd(() => cluster.stop(), purpose);
      return cluster;
    });
  }

  /** Returns the beginning of its nodes' directories. */
  #place(purpose: string, build: Build): string {
    return `${this.directory}/${purpose}${this.builds.indexOf(build) || ''}`;
  }

  cFor(purpose: string, options: ClusterOptions = {}): Promise<CCluster | undefined> {
    return this.once(`C dqlite for ${purpose}`, async () => {
      const program = await this.optional('C dqlite', () => this.#wantedCNode());
      if (program === undefined) return undefined;
      const cluster = await CCluster.start(program, `${this.directory}/${purpose}-c`, options);
      this.atEnd(() => cluster.stop(), purpose);
      return cluster;
    });
  }

  /** Returns the program of a C dqlite node. Throws if it cannot be built or was not requested. */
  async #wantedCNode(): Promise<string> {
    this.demand('c-dqlite');
    return await buildCNode(this.directory, this.#programs.get('c-dqlite'));
  }

  /** Kept by purpose. Rows that leave their cluster unchanged share one. */
  hiqlite(purpose = 'rows'): Promise<HiqliteCluster | undefined> {
    return this.once(`hiqlite for ${purpose}`, async () => {
      const program = await this.optional('hiqlite', () => this.#program('hiqlite'));
      if (program === undefined) return undefined;
      const cluster = await HiqliteCluster.start(program, `${this.directory}/${purpose}-h`);
      this.atEnd(() => cluster.stop());
      this.#settings.set('hiqlite', () =>
        this.#othersSettings(cluster, 'wal_sync = immediate: msync before the acknowledgement'),
      );
      return cluster;
    });
  }

  rqlite(purpose = 'rows'): Promise<RqliteCluster | undefined> {
    return this.once(`rqlite for ${purpose}`, async () => {
      const program = await this.optional('rqlite', () => this.#program('rqlite'));
      if (program === undefined) return undefined;
      const client = await this.lightClient();
      if (client === undefined) throw new Error(this.whyAbsent('the light client'));
      const cluster = await RqliteCluster.start(program, client, `${this.directory}/${purpose}-r`);
      this.atEnd(() => cluster.stop());
      this.#settings.set('rqlite', () =>
        this.#othersSettings(cluster, 'defaults: the log is synced before the acknowledgement'),
      );
      return cluster;
    });
  }

  /** Returns the cluster of a build under the conditions `THREE_HOSTS`, with the tables for transfers. */
  quorateOnHosts(build: Build): Promise<QuorateCluster> {
    return this.once(`${build.name} for ${HOSTS}, warm`, async () => {
      const cluster = await this.quorateFor(HOSTS, THREE_HOSTS, build);
      const leader = await cluster.leader();
      await leader.ask({ order: 'run', sql: bankSchema('integer') });
      const seconds = this.warmUpSeconds;
      await cluster.warmUp(seconds);
      const transfers = { work: 'transfer', clients: 16, seconds: seconds / 2 } as const;
      await cluster.loadEverywhere(transfers);
      // A build without one of these modes fails again in its rows, which say so.
      for (const mode of [{ pipelined: true }, { concurrent: true }] as const)
        await cluster.loadEverywhere({ ...transfers, ...mode }).catch(() => undefined);
      await this.checkQuorateDelays(cluster);
      return cluster;
    });
  }

  /** Records the settings of a cluster on simulated hosts. Throws if it escapes their delays. */
  async checkQuorateDelays(cluster: QuorateCluster): Promise<void> {
    const leader = await cluster.leader();
    const delays = await cluster.hosts.delaysOf(() => leader.load(COUNTED));
    this.#recordOnHosts(await this.#quorateSettings(cluster), checkDelays(delays, 1));
  }

  /** The same for PostgreSQL, whose client adds a round trip. */
  async checkPostgresDelays(cluster: PostgresCluster): Promise<void> {
    const delays = await cluster.hosts.delaysOf(() => cluster.client.load(COUNTED));
    this.#recordOnHosts(await this.#postgresSettings(cluster), checkDelays(delays, 2));
  }

  #recordOnHosts(settings: Settings, delays: string): void {
    const name = onHosts(settings.name);
    this.#settings.set(name, () => Promise.resolve({ ...settings, name, delays }));
  }

  postgres(): Promise<PostgresCluster | undefined> {
    return this.optional(POSTGRES, async () => {
      const cluster = await this.#warmPostgres('', {});
      this.#settings.set(POSTGRES, () => this.#postgresSettings(cluster));
      return cluster;
    });
  }

  /** Returns PostgreSQL as `quorateOnHosts` returns Quorate. Its client is on a fourth host. */
  postgresOnHosts(): Promise<PostgresCluster | undefined> {
    return this.optional(onHosts(POSTGRES), async () => {
      const cluster = await this.#warmPostgres(HOSTS, THREE_HOSTS);
      await cluster.client.ask({
        order: 'run',
        sql: [...bankSchema('bigserial'), 'vacuum analyze'],
      });
      await this.checkPostgresDelays(cluster);
      return cluster;
    });
  }

  /** Starts a cluster that ends with its purpose. Throws if PostgreSQL is missing or was not requested. */
  async startPostgres(
    purpose: string,
    conditions: Conditions,
    options?: PostgresOptions,
  ): Promise<PostgresCluster> {
    this.demand('postgresql');
    // PostgreSQL may run as another user, who has to reach its directory.
    chmodSync(this.directory, 0o711);
    const cluster = await PostgresCluster.on(`${this.directory}/${purpose}postgresql`, conditions);
    this.atEnd(() => cluster.stop(), purpose);
    await cluster.start(options);
    return cluster;
  }

  async #warmPostgres(purpose: string, conditions: Conditions): Promise<PostgresCluster> {
    const cluster = await this.startPostgres(purpose, conditions);
    await cluster.client.load({ work: 'select', clients: 1, seconds: this.warmUpSeconds / 4 });
    return cluster;
  }

  async #postgresSettings(cluster: PostgresCluster): Promise<Settings> {
    return {
      name: POSTGRES,
      version: await cluster.client.version(),
      tcpNoDelay: await this.#noDelay(cluster.pids()),
      busy: 'writers of different rows run concurrently',
      synchronous: 'defaults: fdatasync on the primary, then on either of two standbys',
    };
  }

  /** Throws if the peer does not take part or its program was not given. */
  async #program(peer: PeerName): Promise<string> {
    this.demand(peer);
    const program = this.#programs.get(peer);
    if (program === undefined)
      throw new Error(`not at hand: name its program, --with ${peer}=FILE`);
    return program;
  }

  /** better-sqlite3 or libsql. */
  native(name: PackageName): Promise<WorkerProcess | undefined> {
    return this.optional(name, async () => {
      this.demand(name);
      const process = await startPackage(name, this.directory);
      this.atEnd(() => process.kill());
      const version = await process.version();
      this.#settings.set(name, () =>
        Promise.resolve({
          name,
          version,
          tcpNoDelay: 'no network',
          busy: 'one connection, nobody to wait for',
          synchronous: 'journal_mode = WAL, synchronous = FULL: fdatasync',
        }),
      );
      return process;
    });
  }

  lightClient(): Promise<LoadProgram | undefined> {
    return this.optional('the light client', () => LoadProgram.light(this.directory));
  }

  goClient(): Promise<LoadProgram | undefined> {
    return this.optional('the Go client', () => LoadProgram.go(this.directory));
  }

  client(kind: 'light' | 'go'): Promise<LoadProgram | undefined> {
    return kind === 'light' ? this.lightClient() : this.goClient();
  }

  /** Throws if the peer was not requested. */
  demand(peer: PeerName): void {
    if (!this.#peers.has(peer)) throw new Error(LEFT_OUT);
  }

  /** Returns a part that may be missing, and records the reason. */
  optional<T>(name: string, start: () => Promise<T>): Promise<T | undefined> {
    return this.once(name, async () => {
      try {
        return await start();
      } catch (error) {
        const text = error instanceof Error ? error.message : String(error);
        const [reason = ''] = text.split('\n');
        this.#absent.set(name, reason);
        if (reason !== LEFT_OUT) this.#told(`without ${name}: ${reason}`);
        return undefined;
      }
    });
  }

  async #othersSettings(
    cluster: HiqliteCluster | RqliteCluster,
    synchronous: string,
  ): Promise<Settings> {
    const { name, pids } = cluster;
    const version = await cluster.version();
    const tcpNoDelay = await this.#noDelay(pids);
    return { name, version, tcpNoDelay, busy: 'writers wait in line', synchronous };
  }

  async #noDelay(pids: readonly number[]): Promise<string> {
    const sockets = await this.optional('sockets', () => buildSockets(this.directory));
    return sockets === undefined ? 'not known' : await noDelayOf(sockets, pids);
  }

  async #quorateSettings(cluster: QuorateCluster): Promise<Settings> {
    const { commit, directory } = cluster.build;
    return await this.#clusterSettings(cluster, {
      version: commit ?? (await commitOf(directory)),
      busy: 'writers wait in line, up to their timeout',
    });
  }

  async #clusterSettings(
    cluster: BenchCluster,
    known: Pick<Settings, 'version' | 'busy'>,
  ): Promise<Settings> {
    const { name, addresses, pids, tls } = cluster;
    const whileConnected = async (database: Connected): Promise<Settings> => {
      await database.query('select 1');
      const tcpNoDelay = await this.#noDelay(pids);
      return { name, ...known, tcpNoDelay, synchronous: `segments: ${segmentFlags(pids)}` };
    };
    return await withClient(addresses, whileConnected, tls);
  }

  /** Returns the settings of all running contestants. */
  async settings(): Promise<Settings[]> {
    return await Promise.all([...this.#settings.values()].map((ask) => ask()));
  }

  async close(): Promise<void> {
    // A failing function must not prevent the others from running.
    await Promise.allSettled(this.#ends.reverse().map(({ end }) => end()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

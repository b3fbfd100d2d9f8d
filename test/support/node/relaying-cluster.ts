import { overriding } from '../../../proof/sim/twins/overriding.ts';
import { type ClientOptions, createClient } from '../../../src/client/index.ts';
import { type Connection, LIMITS, type Limits } from '../../../src/common/base/index.ts';
import { digestOf } from '../../../src/common/migration-rules/index.ts';
import { Cluster, request } from './cluster.ts';

const DATABASE = request('', {}).database;
const IDS = [1n, 2n, 3n] as const;
export const GATEWAY = 'gateway:7001';

/** Three voters with SQLite that relay connections, on simulated time. The first leads, and has the table `t`. */
export class RelayingCluster extends Cluster {
  /** The valid tokens, each of which is also its own name. Hosts whose names begin with `anonymous` have no certificate. */
  readonly tokens = new Set<string>();
  readonly log: string[] = [];
  /** The addresses that nodes have dialled as relays. */
  readonly dialled: string[] = [];
  /** Changes the connections that relays open. */
  onward = (connection: Connection): Connection => connection;

  /** `limits` and `acceptsTokens` are those of the leader. Nodes in `older` know no relays. */
  static async started({
    limits = {} as Partial<Limits>,
    acceptsTokens = true,
    older = [] as bigint[],
  } = {}) {
    const cluster = new RelayingCluster();
    cluster.sql = true;
    for (const id of IDS) {
      const ofLeader = id === 1n ? { limits, acceptsTokens } : {};
      cluster.prepare(id, { ...ofLeader, canRelay: !older.includes(id) });
    }
    await cluster.three();
    await cluster.execute(1n, 'CREATE TABLE t (v)');
    return cluster;
  }

  prepare(
    id: bigint,
    { limits = {} as Partial<Limits>, acceptsTokens = true, canRelay = true } = {},
  ) {
    const process = this.process(id);
    const revoked = async (texts: readonly string[]) =>
      texts.filter((text) => !this.tokens.has(text));
    const dial = async (address: string, timeoutMs: number) => {
      this.dialled.push(address);
      return this.onward(await this.network.at(process.address).dial(address, timeoutMs));
    };
    process.electionTimeoutMs = 1_000;
    process.accepted = (connection) => {
      const host = connection.remoteAddress;
      const shown = host.startsWith('anonymous')
        ? { isAnonymous: true }
        : { certificate: `CN=${host}` };
      return overriding(connection, { remoteAddress: `${host.split(':')[0]}:1`, ...shown });
    };
    process.serverOptions = {
      limits: { ...LIMITS, ...limits },
      logger: (_level, message, fields) => this.log.push(`${message} ${fields?.peer ?? ''}`),
      tokens: {
        find: async (name) =>
          this.tokens.has(name)
            ? { name, digest: digestOf(name), databases: '*', readOnly: name === 'reader' }
            : undefined,
        revokedAmong: revoked,
        revokedOnReplica: revoked,
      },
      relays: canRelay
        ? {
            network: { dial },
            acceptsAnonymous: acceptsTokens,
            counted: (relays) => process.node?.updateReport({ relays }),
          }
        : undefined,
    };
  }

  address(id: bigint) {
    return this.process(id).address;
  }

  /** Returns a client on `host` that knows all members. */
  client(host: string, options: Partial<ClientOptions> = {}) {
    const client = createClient({
      network: this.network.at(host),
      clock: this.scheduler,
      random: this.random,
      servers: IDS.map((id) => this.address(id)),
      usesRelays: true,
      ...options,
    });
    const db = client.database(DATABASE, { timeoutMs: 20_000 });
    return { cluster: client.cluster, db, close: () => client.close() };
  }

  /**
   * Returns a client that can dial nothing but `entry`, which leads to each of the members `behind` in turn. At the
   * addresses in `elsewhere` it reaches other nodes.
   */
  behindGateway(
    host: string,
    behind: readonly bigint[],
    {
      entry = GATEWAY,
      elsewhere = {} as Record<string, string>,
      token = undefined as string | undefined,
    } = {},
  ) {
    let turn = 0;
    const dial = async (address: string, timeoutMs: number) => {
      const running = behind.filter((id) => this.process(id).node !== undefined);
      const target =
        address === entry ? this.address(running[turn++ % running.length]) : elsewhere[address];
      if (target !== undefined) return await this.network.at(host).dial(target, timeoutMs);
      await new Promise<void>((resolve) => this.scheduler.after(timeoutMs, resolve));
      throw Object.assign(new Error('timed out'), { code: 'ETIMEDOUT' });
    };
    return this.client(host, { network: { dial }, servers: [entry], token });
  }

  /** Drops all packets between a host and a member, until the returned function is called. */
  block(host: string, id: bigint) {
    const ends = [host, this.address(id)];
    return this.network.blackhole((from, to) => ends.includes(from) && ends.includes(to));
  }

  /** Stops a process, as SIGSTOP does. */
  freeze(id: bigint, ms: number) {
    const until = this.scheduler.now() + ms;
    this.network.pause(this.address(id), until);
    this.process(id).clock.pause(until);
  }

  /** Returns the member that relays connections now. */
  relay() {
    const id = IDS.find((each) => this.process(each).node?.status().relays?.passedOn);
    if (id === undefined) throw new Error('no member relays');
    return id;
  }

  /** Resolves to the simulated time that the promise takes. */
  async msOf(promise: Promise<unknown>) {
    const began = this.scheduler.now();
    await this.until(promise, 60_000);
    return this.scheduler.now() - began;
  }
}

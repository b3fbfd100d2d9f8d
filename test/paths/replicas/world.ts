// Three voters and perhaps a replica on simulated time, with an application that writes on the leader.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { loadSqlite } from '../../../proof/sim/platform.ts';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { HostedNode } from '../../../src/app/in-process/hosted-node.ts';
import { keepCurrent, SharedFreshness } from '../../../src/app/in-process/shared-freshness.ts';
import {
  type Client,
  type ClientOptions,
  createClient,
  schemaAccess,
  sendRestore,
} from '../../../src/client/index.ts';
import type { Database } from '../../../src/client/public.ts';
import { LIMITS, must, type NodeId, pause } from '../../../src/common/base/index.ts';
import { openSchema } from '../../../src/migrations/index.ts';
import { openQueues } from '../../../src/queue/index.ts';
import { Cluster } from '../../support/node/cluster.ts';

export const LEADER = 1n;
export const FOLLOWER = 2n;
export const REPLICA = 9n;
export const DATABASE = 'app';

const SQLITE = loadSqlite();
const WRITER_PAUSE_MS = 1;
const TABLES = `
  create table item (id integer primary key autoincrement, name);
  create table hit (id integer primary key, count);
  insert into item (name) values ('lamp');
  insert into hit values (1, 0);`;

/** What came of a call, and what it has cost in simulated time. */
export interface Trial {
  readonly result: unknown;
  readonly tookMs: number;
  /** The duration of the slowest write on the leader meanwhile. */
  readonly writerMs: number;
}

export class World {
  readonly cluster = new Cluster();
  #writer: Database | undefined;

  static async start(): Promise<World> {
    const world = new World();
    const { cluster } = world;
    cluster.sql = true;
    cluster.readsHere = true;
    await cluster.three();
    world.#writer = world.clientOn(LEADER).database(DATABASE);
    await world.until(world.writer.executeMultiple(TABLES));
    return world;
  }

  /** The application on the leader. */
  get writer(): Database {
    return must(this.#writer);
  }

  addressOf(id: NodeId): string {
    return this.cluster.process(id).address;
  }

  async startReplica(): Promise<void> {
    this.cluster.process(REPLICA).replicaOf = [this.addressOf(LEADER)];
    await this.cluster.start(REPLICA, 'wait');
  }

  /** Returns a client without a node, as from `connect()`. */
  connect(own: Partial<ClientOptions> = {}): Client {
    const { network, scheduler: clock, random } = this.cluster;
    const disk = new SimulatedDisk({ random }).mount();
    return createClient({
      network: network.at(`application-${own.inProcess?.id ?? 0}`),
      clock,
      random,
      servers: [this.addressOf(LEADER)],
      usesRelays: true,
      openQueues,
      openSchema: (database, options) =>
        openSchema(database, options, { id: 'application', kind: 'client' }, { clock, random }),
      backupDestination: (name) => async () => ({
        disk,
        name,
        isTaken: async () => false,
        publish: async () => true,
      }),
      // There are no files here, so the source is another database.
      restore: async (database, source, { as = database.name }) => {
        const request = { database: as, source, replaces: false, tables: [] };
        const outcome = await sendRestore(schemaAccess(database), request);
        return { ...outcome, backup: source, loggedTo: undefined, notes: [] };
      },
      ...own,
    });
  }

  /** Returns the client of an application in the process of a node. */
  clientOn(id: NodeId): Client {
    const { network, random } = this.cluster;
    const { address, clock, directory } = this.cluster.process(id);
    const node = this.cluster.node(id);
    const freshness = new SharedFreshness();
    keepCurrent(freshness, node);
    const host = network.at(address);
    const inProcess = new HostedNode(id, address, {
      clock,
      random,
      engineBytes: LIMITS.engineBytes,
      module: () => SQLITE,
      directory: () => must(directory),
      network: host,
      freshness,
      ask: (question, done) => node.confirm(question, done),
    });
    return this.connect({
      inProcess,
      localServer: { address, dial: () => host.dial(address, 1_000) },
    });
  }

  sleep(ms: number): Promise<void> {
    return pause(this.cluster.scheduler, ms);
  }

  /** Lets time pass until the work is done. `HostedNode` sends its questions a turn later, which must take no time. */
  async until<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    const done = (): void => {
      isDone = true;
    };
    work.then(done, done);
    for (;;) {
      await nextTurn();
      await nextTurn();
      if (isDone) return await work;
      this.cluster.scheduler.step(Number.POSITIVE_INFINITY);
    }
  }

  /** Makes a call while the application on the leader makes one write after another. */
  async besideWriter(call: () => Promise<unknown>): Promise<Trial> {
    const { scheduler } = this.cluster;
    let writerMs = 0;
    let isOver = false;
    const write = async (): Promise<void> => {
      const beganAt = scheduler.now();
      await this.writer.execute('update hit set count = count + 1');
      writerMs = Math.max(writerMs, scheduler.now() - beganAt);
    };
    const keepWriting = async (): Promise<void> => {
      do {
        await this.sleep(WRITER_PAUSE_MS);
        await write();
      } while (!isOver);
    };
    // A node that lags always lacks this write when the call begins.
    await this.until(write());
    const beganAt = scheduler.now();
    const outcome = call()
      .then((result) => ({ result, tookMs: scheduler.now() - beganAt }))
      .finally(() => {
        isOver = true;
      });
    const [timed] = await this.until(Promise.all([outcome, keepWriting()]));
    return { ...timed, writerMs };
  }
}

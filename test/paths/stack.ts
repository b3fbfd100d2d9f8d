// A leader and a follower, each with all its threads and an application, on simulated time. A test decides which fast
// paths are on offer, and where a statement fails.
import { encryptedDisk, loadSqlite, sha256 } from '../../proof/sim/platform.ts';
import { SimulatedDisk } from '../../proof/sim/twins/disk.ts';
import { CALM_NETWORK, SimulatedNetwork } from '../../proof/sim/twins/network.ts';
import { ProcessFiles } from '../../proof/sim/twins/process-files.ts';
import { ProcessClock, Scheduler } from '../../proof/sim/twins/scheduler.ts';
import { HostedNode } from '../../src/app/in-process/hosted-node.ts';
import { NodePages } from '../../src/app/in-process/pages.ts';
import { keepCurrent, SharedFreshness } from '../../src/app/in-process/shared-freshness.ts';
import { type Client, createClient } from '../../src/client/index.ts';
import {
  type Connection,
  LIMITS,
  type Limits,
  type Port,
  SeededRandom,
  silent,
} from '../../src/common/base/index.ts';
import {
  NodeRecorder,
  type NodeReport,
  type SlowStatement,
} from '../../src/common/metrics/index.ts';
import type { FastPath } from '../../src/common/paths/index.ts';
import type { FaultPoint, Faults } from '../../src/core/engine/index.ts';
import {
  Forks,
  type FromMachine,
  type FromReader,
  Machine,
  Reader,
  ShortReader,
  type ToMachine,
  type ToReader,
} from '../../src/core/machine/index.ts';
import { FoundDirectory, Node, type NodeStatus } from '../../src/core/node/index.ts';
import { SlotArena } from '../../src/core/pages/index.ts';
import { Server } from '../../src/core/server/index.ts';
import { drawSettings, type Settings } from '../support/launch/settings.js';

export type Thread = 'application' | 'consensus' | 'reader' | 'sql';

/** The comment by which a fault finds its statement. */
export const TARGET = '/* target */';

/** Ends the target at its n-th step, page read or allocation, counted over all its attempts on all threads. */
export class Fault {
  readonly point: FaultPoint;
  #left: number;
  /** The thread on which the fault has struck; undefined = the statement did not get that far. */
  thread: Thread | undefined;
  /** True once an error has been put down to this fault. */
  isReported = false;

  constructor(point: FaultPoint, n: number) {
    this.point = point;
    this.#left = n;
  }

  strikes(point: FaultPoint, sql: string, thread: Thread): boolean {
    if (point !== this.point || !sql.includes(TARGET) || --this.#left !== 0) return false;
    this.thread = thread;
    return true;
  }
}

/** The settings that have a meaning for a stack. With the smallest memory, most pages are read from the page file. */
type StackSettings = Pick<Settings, 'encryption' | 'logFormat' | 'smallestMemory'>;

const PLAIN: StackSettings = { encryption: false, logFormat: 2, smallestMemory: false };
/** Far less than a real node accepts, because the tests have little data. */
const SMALLEST_MEMORY_BYTES = 2 ** 18;

export function stackSettings(seed: number): StackSettings {
  const { encryption, logFormat, smallestMemory } = drawSettings(seed);
  return { encryption, logFormat, smallestMemory };
}

const HOP_MS = 1;
const NETWORK = { ...CALM_NETWORK, latencyMs: 0.1, jitterMs: 0 };

/** Delivers the messages of each millisecond together, as a busy thread finds them. */
export class BatchingPort<Out, In> implements Port<Out, In> {
  readonly #clock: ProcessClock;
  readonly #inbox: In[] = [];
  #handler: ((message: In) => void) | undefined;
  peer: BatchingPort<In, Out> | undefined;

  constructor(clock: ProcessClock) {
    this.#clock = clock;
  }

  post(message: Out): void {
    this.peer?.accept(message);
  }
  accept(message: In): void {
    if (this.#inbox.push(message) === 1) this.#clock.after(HOP_MS, () => this.drain());
  }
  onMessage(handler: (message: In) => void): void {
    this.#handler = handler;
  }
  drain(): void {
    for (let next = this.#inbox.shift(); next !== undefined; next = this.#inbox.shift()) {
      this.#handler?.(next);
    }
  }
  close(): void {}
}

function ports<A, B>(clock: ProcessClock): [Port<A, B>, Port<B, A>] {
  const [one, other] = [new BatchingPort<A, B>(clock), new BatchingPort<B, A>(clock)];
  one.peer = other;
  other.peer = one;
  return [one, other];
}

const sqlite = loadSqlite();
const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export class Stack {
  readonly #scheduler = new Scheduler();
  readonly #random: SeededRandom;
  readonly #network: SimulatedNetwork;
  readonly #settings: StackSettings;
  readonly #checkpointBytes: number;
  readonly #transactionBytes: number;
  readonly #forced: FastPath[] = [];
  /** The limits of both servers. A change applies to the connections that are opened afterwards. */
  readonly serverLimits: { -readonly [Name in keyof Limits]: Limits[Name] } = { ...LIMITS };
  readonly #nodes: Node[] = [];
  readonly #hosted: HostedNode[] = [];
  /** The connection to another host that each application has opened last. */
  readonly #connections: Connection[] = [];
  #stopped: string | undefined;
  /** The clients of the applications on the leader and on the follower. */
  readonly clients: Client[] = [];
  fault: Fault | undefined;
  /** How often a transaction on the leader's application thread has asked for a proof of leadership. */
  proofsAsked = 0;
  /** Called with each operation of SQLite: where it runs, and for which statement. */
  onStep: ((thread: Thread, sql: string) => void) | undefined;

  private constructor(
    seed: number,
    hasPageFile: boolean,
    transactionBytes: number,
    settings = PLAIN,
  ) {
    this.#settings = settings;
    this.#transactionBytes = transactionBytes;
    this.#random = new SeededRandom(seed);
    this.#network = new SimulatedNetwork(this.#scheduler, this.#random, NETWORK);
    this.#checkpointBytes = hasPageFile ? 64 * 1024 : 2 ** 40;
  }

  /** With `hasPageFile` pages are soon on the disk too, so the consensus thread must expect to miss some. */
  static async start(
    seed: number,
    hasPageFile: boolean,
    transactionBytes: number = LIMITS.transactionBytes,
  ): Promise<Stack> {
    const stack = new Stack(seed, hasPageFile, transactionBytes);
    await stack.run(stack.#startBoth());
    return stack;
  }

  /** Starts a stack with the `stackSettings` of its seed. */
  static async startSeeded(seed: number): Promise<Stack> {
    const settings = stackSettings(seed);
    const stack = new Stack(seed, settings.smallestMemory, LIMITS.transactionBytes, settings);
    await stack.run(stack.#startBoth());
    return stack;
  }

  /** Offers only these fast paths from now on, on all threads. */
  force(paths: readonly FastPath[]): void {
    this.#forced.splice(0, this.#forced.length, ...paths);
  }

  /** Returns a client without a node in its process. */
  connect(): Client {
    const who = `application-${this.clients.length + 1}`;
    const client = createClient({
      network: this.#network.at(who),
      clock: new ProcessClock(this.#scheduler),
      random: this.#random,
      servers: [addressOf(1n)],
      who,
    });
    this.clients.push(client);
    return client;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#scheduler.after(ms, resolve));
  }

  get entriesProposed(): number {
    return this.#nodes[0].status().counters.entriesProposed;
  }

  get leaderStatus(): NodeStatus {
    return this.#nodes[0].status();
  }

  leaderReport(): Promise<NodeReport> {
    return this.#nodes[0].report();
  }

  /** Makes the second node refuse new reads, as after a demotion, or accept them again. */
  setDetached(isDetached: boolean): void {
    this.#nodes[1].listedAsSpare(isDetached ? Number.MAX_SAFE_INTEGER : 0);
    if (!isDetached) this.#nodes[1].listedAsSpare(undefined);
  }

  /** Returns the statistics of statements of both nodes and both applications. */
  async statements(): Promise<readonly SlowStatement[]> {
    const reports = await Promise.all(this.#nodes.map((node) => node.report()));
    return [
      ...reports.flatMap(({ slowStatements }) => slowStatements),
      ...this.#hosted.flatMap(({ statements }) => statements.list()),
    ];
  }

  /** Breaks the connections of the application that has `clients[at]`. */
  disconnectApplication(at: number): void {
    this.#network.kill(`application-${at + 1}`);
  }

  /** Closes an application's connection to the leader so that, unlike in `disconnectApplication`, it notices at once. */
  resetConnection(at: number): void {
    this.#connections[at].destroy(new Error('reset'));
  }

  /** Lets time pass until the work is done. Throws if a node has found a broken invariant. */
  async run<T>(work: Promise<T>, beforeStep?: (step: number) => void): Promise<T> {
    let step = 0;
    let isDone = false;
    const done = (): void => {
      isDone = true;
    };
    work.then(done, done);
    for (await nextTurn(); !isDone; await nextTurn()) {
      if (this.#stopped !== undefined) throw new Error(`a node has stopped: ${this.#stopped}`);
      beforeStep?.(step++);
      this.#scheduler.step(Number.POSITIVE_INFINITY);
    }
    return work;
  }

  async #startBoth(): Promise<void> {
    const leader = await this.#startNode(1n, 'bootstrap');
    await this.#startNode(2n, 'wait');
    while (!leader.isLeader()) await new Promise<void>((go) => this.#scheduler.after(5, go));
    await leader.add(2n, addressOf(2n));
    await leader.assign(2n, 'stand-by');
  }

  #faultsOn(thread: Thread): Faults {
    return {
      strikes: (point, sql) => {
        if (point === 'step') this.onStep?.(thread, sql);
        return this.fault?.strikes(point, sql, thread) === true;
      },
    };
  }

  async #startNode(id: bigint, start: 'bootstrap' | 'wait'): Promise<Node> {
    const address = addressOf(id);
    const clock = new ProcessClock(this.#scheduler);
    const random = this.#random;
    const network = this.#network.at(address);
    const forcedPaths = this.#forced;
    const [machinePort, machineEnd] = ports<ToMachine, FromMachine>(clock);
    const [readerPort, readerEnd] = ports<ToReader, FromReader>(clock);
    const shared = { module: sqlite, clock, random };
    const { encryption, logFormat, smallestMemory } = this.#settings;
    const medium = new SimulatedDisk({ random, view: encryption ? encryptedDisk() : undefined });
    const memory = smallestMemory ? { memoryBytes: SMALLEST_MEMORY_BYTES } : {};
    const arena = new SlotArena({ poison: true, ...memory });
    const faults = this.#faultsOn('sql');
    // A query in a write transaction may return several huge values, which the default limit would refuse.
    const limits = { bufferedResultBytes: 2 ** 30, transactionBytes: this.#transactionBytes };
    const { directory } = new Machine({
      ...shared,
      port: machineEnd,
      arena,
      readPlace: new ProcessFiles(medium).pageReader(),
      faults,
      limits,
    });
    new Reader({ ...shared, port: readerEnd, directory, faults: this.#faultsOn('reader') });
    const { engineBytes } = LIMITS;
    const published = { ...shared, module: () => sqlite, directory: () => directory, engineBytes };
    const recorder = new NodeRecorder(clock);
    const faulty = { faults: this.#faultsOn('consensus'), onDefect: recorder.defects.add };
    const forks = Forks.short({ ...published, ...faulty });
    const disk = medium.mount();
    const found = await FoundDirectory.read(disk, machinePort, recorder.work);
    const node = await Node.start(
      {
        id,
        address,
        disk,
        network,
        clock,
        random,
        logger: silent,
        machine: machinePort,
        readers: [readerPort],
        shortReader: new ShortReader(Forks.forSockets({ ...published, ...faulty })),
        forks,
        forcedPaths,
        directory,
        start,
        raftLogFormat: logFormat,
        snapshot: { checkpointBytes: this.#checkpointBytes },
        recorder,
      },
      found,
    );
    node.on((event) => {
      if (event.kind === 'stopped') this.#stopped = event.reason;
    });
    const server = new Server({
      services: node,
      hash: sha256,
      limits: this.serverLimits,
      dqliteReads: 'linearizable',
      logger: silent,
      clock,
      acceptRaft: (connection, peer, from, rest) => node.acceptRaft(connection, peer, from, rest),
    });
    await network.listen(address, (connection) => server.accept(connection));
    const own = this.#network.at(`application-${id}`);
    const freshness = new SharedFreshness();
    keepCurrent(freshness, node);
    const application = {
      ...published,
      faults: this.#faultsOn('application'),
      freshness,
      forcedPaths,
      statementMs: 0,
      ask: (...[question, done]: Parameters<Node['confirm']>) => {
        if (typeof question === 'number') this.proofsAsked++;
        node.confirm(question, done);
      },
      network: own,
    };
    const at = this.clients.length;
    const dial: typeof own.dial = async (...args) => {
      this.#connections[at] = await own.dial(...args);
      return this.#connections[at];
    };
    this.#hosted.push(new HostedNode(id, address, application));
    const client = createClient({
      network: { ...own, dial },
      clock,
      random,
      servers: [addressOf(1n)],
      who: `application-${id}`,
      localServer: { address, dial: () => own.dial(address, 1_000) },
      localPages: new NodePages(application),
      inProcess: this.#hosted[at],
    });
    this.clients.push(client);
    this.#nodes.push(node);
    return node;
  }

  async close(): Promise<void> {
    await this.run(Promise.all(this.clients.map((client) => client.close())));
    await this.run(Promise.all(this.#nodes.map((node) => node.stop())));
  }
}

function addressOf(id: bigint): string {
  return `10.0.0.${id}:9000`;
}

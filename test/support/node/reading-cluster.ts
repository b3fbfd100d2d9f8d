import { lacking } from '../../../proof/sim/twins/lacking.ts';
import { CALM_NETWORK } from '../../../proof/sim/twins/network.ts';
import { ProcessClock } from '../../../proof/sim/twins/scheduler.ts';
import type { ClientOptions } from '../../../src/client/index.ts';
import { logIndex } from '../../../src/common/base/index.ts';
import {
  ApplicationReads,
  type NodeServices,
  SharedReadState,
} from '../../../src/core/node/index.ts';
import { RelayingCluster } from './relaying-cluster.ts';

/** The host of the application that reads. */
export const APP = 'app';
export const REPLICA = 9n;
/** A node with this election timeout does not notice during a test that it is cut off. */
const PATIENT_MS = 60_000;

/** An application that counts the rows of the table `t`. */
export interface Reader {
  readonly clock: ProcessClock;
  /** Resolves to undefined if the read has failed. */
  read(): Promise<number | undefined>;
}

/** A cluster with SQLite whose first node leads, and which counts what the reads of an application cause. */
export class ReadingCluster extends RelayingCluster {
  /** The application's queries, Confirm requests and dials, and how often it has left a confirmation to a node. */
  readonly counts = { queries: 0, confirms: 0, dials: 0, rounds: 0 };
  /** Where the application's connections to an address really lead. */
  readonly elsewhere = new Map<string, string>();
  /** The log index of each row. */
  readonly #rows: number[] = [];

  /**
   * Starts `voters` voters. Those in `patient` never campaign or step down by themselves.
   * A cluster `beside` another one shares its network and time, and has addresses of its own.
   */
  static async of(
    voters: number,
    patient: readonly bigint[] = [],
    beside?: ReadingCluster,
  ): Promise<ReadingCluster> {
    const cluster = new ReadingCluster();
    if (beside !== undefined) {
      const { scheduler, network, random } = beside;
      Object.assign(cluster, { scheduler, network, random });
      for (let id = 1n; id <= voters; id++) cluster.process(id, `10.0.1.${id}:9000`);
    }
    cluster.sql = true;
    await cluster.launch(1n, patient.includes(1n));
    await cluster.when(() => cluster.node(1n).isLeader());
    for (let id = 2n; id <= voters; id++) {
      await cluster.launch(id, patient.includes(id));
      await cluster.addVoter(id);
    }
    await cluster.execute(1n, 'CREATE TABLE t (v)');
    await cluster.run(500);
    return cluster;
  }

  async launch(id: bigint, isPatient = false): Promise<void> {
    this.prepare(id);
    const process = this.process(id);
    if (isPatient) process.electionTimeoutMs = PATIENT_MS;
    process.sharedReads = new SharedReadState(this.scheduler);
    process.services = (node) => this.#counted(node);
    await this.start(id, id === 1n ? 'bootstrap' : 'wait');
  }

  async addVoter(id: bigint): Promise<void> {
    await this.until(this.node(1n).add(id, this.address(id)));
    await this.until(this.node(1n).assign(id, 'voter'));
  }

  #counted(node: NodeServices): NodeServices {
    const counted: Partial<NodeServices> = {
      execute: (request, sink) => {
        this.counts.queries++;
        if (request.confirmedBy === undefined) this.counts.rounds++;
        return node.execute(request, sink);
      },
      leadership: (timeoutMs) => {
        this.counts.rounds++;
        return node.leadership(timeoutMs);
      },
      confirmVoter: (question) => {
        this.counts.confirms++;
        return node.confirmVoter(question);
      },
    };
    return lacking(0n, node, counted);
  }

  /** Adds a row through the leader `id`. */
  async write(id: bigint): Promise<void> {
    const { result } = await this.execute(id, 'INSERT INTO t VALUES (1)');
    if (result.kind !== 'done') throw new Error(`the write on ${id} has failed`);
    this.#rows.push(result.index);
  }

  /** Waits until one of these nodes leads, and adds a row there. Returns that node. */
  async writeOnSuccessor(among: readonly bigint[]): Promise<bigint> {
    const leading = (): bigint | undefined => among.find((id) => this.node(id).isLeader());
    await this.when(() => leading() !== undefined, 20_000);
    const id = leading() ?? 0n;
    await this.write(id);
    return id;
  }

  /** Holds back all packets between a member and the other nodes, until the returned function is called. */
  silence(id: bigint): () => void {
    const address = this.address(id);
    return this.network.blackhole(
      (from, to) => (from === address || to === address) && from !== APP && to !== APP,
    );
  }

  setRoundTrip(ms: number): void {
    this.network.faults = { ...CALM_NETWORK, latencyMs: ms / 2 };
  }

  readonly #appNetwork: ClientOptions['network'] = {
    dial: (address, timeoutMs) => {
      this.counts.dials++;
      return this.network.at(APP).dial(this.elsewhere.get(address) ?? address, timeoutMs);
    },
  };

  /** Returns an application that uses `connect()`, and knows only the address of the first node. */
  connected(options: Partial<ClientOptions> = {}) {
    const clock = new ProcessClock(this.scheduler);
    const servers = [this.address(1n)];
    const network = this.#appNetwork;
    const client = this.client(APP, { servers, clock, network, asksFollowers: true, ...options });
    const read = async (): Promise<number | undefined> => {
      const rows = await client.db.query('SELECT v FROM t').catch(() => undefined);
      return rows?.length;
    };
    return { ...client, clock, read };
  }

  /** Starts a replica, and returns the application in its process. */
  async onReplica(): Promise<Reader> {
    this.process(REPLICA).replicaOf = [this.address(1n)];
    await this.launch(REPLICA, true);
    await this.when(() => this.node(REPLICA).status().replica?.state === 'current');
    return this.embeddedIn(REPLICA);
  }

  /** Returns the application in the process of a node. It sees the rows up to the index that was confirmed. */
  embeddedIn(id: bigint): Reader {
    const clock = new ProcessClock(this.scheduler);
    const node = this.node(id);
    const reads = new ApplicationReads({
      shared: this.process(id).sharedReads ?? new SharedReadState(clock),
      network: this.#appNetwork,
      clock,
      applied: () => logIndex(node.appliedIndex()),
      ask: (question, done) => {
        if (question === 'linearizable') this.counts.rounds++;
        node.confirm(question, done);
      },
    });
    const read = (): Promise<number | undefined> =>
      new Promise((resolve) =>
        reads.confirm('linearizable', (index) =>
          resolve(index && this.#rows.filter((row) => row <= index).length),
        ),
      );
    return { clock, read };
  }

  /** Reads one after another, with short pauses. Returns the longest time that a read took. */
  async slowestOf(reads: number, reader: Reader): Promise<number> {
    let slowest = 0;
    for (let i = 0; i < reads; i++) {
      slowest = Math.max(slowest, await this.msOf(reader.read()));
      await this.run(20);
    }
    return slowest;
  }

  /** Reads until the application has had time to try the followers. */
  async warmUp(reader: Reader): Promise<void> {
    await this.slowestOf(16, reader);
  }

  /** Resolves to the result of a read, or to undefined if it has none within some seconds. */
  async resultOf(read: Promise<number | undefined>): Promise<number | undefined> {
    const silence = new Promise<undefined>((resolve) => {
      this.scheduler.after(4_000, () => resolve(undefined));
    });
    return await this.until(Promise.race([read, silence]));
  }
}

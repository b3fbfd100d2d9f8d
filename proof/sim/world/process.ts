import {
  assert,
  type Clock,
  type DefectThread,
  type HashFactory,
  hangUp,
  type Logger,
  type LogIndex,
  type LogLevel,
  logIndex,
  type Network,
  type NodeId,
  type Port,
  QuorateError,
  SeededRandom,
} from '../../../src/common/base/index.ts';
import { PAGES_NAME } from '../../../src/common/cluster/index.ts';
import { READS_FORMAT_2 } from '../../../src/common/wire/index.ts';
import type { Faults } from '../../../src/core/engine/index.ts';
import type { Recovered } from '../../../src/core/log/index.ts';
import type {
  FromMachine,
  FromReader,
  Machine,
  ReadEnvironment,
  Reader,
  ToMachine,
  ToReader,
} from '../../../src/core/machine/index.ts';
import {
  type ConsensusWatch,
  type DirectoryFacts,
  type Node,
  type NodeOptions,
  type NodePlatform,
  SHARED_READ_STATE_BYTES,
  SharedReadState,
} from '../../../src/core/node/index.ts';
import type { RelayOptions, TokenSource } from '../../../src/core/server/index.ts';
import type { Invariants } from '../invariants/invariants.ts';
import { Witness } from '../invariants/witness.ts';
import { routesOf } from '../twins/bottlenecks.ts';
import { type DiskCall, type DiskFault, type DiskView, SimulatedDisk } from '../twins/disk.ts';
import { lacking } from '../twins/lacking.ts';
import { likeC } from '../twins/like-c.ts';
import type { SimulatedNetwork } from '../twins/network.ts';
import { type PortDelays, simulatedPorts } from '../twins/ports.ts';
import { CountedFiles, ProcessFiles } from '../twins/process-files.ts';
import { ProcessClock, type Scheduler } from '../twins/scheduler.ts';
import { type SlowStatements, StatementTimes } from '../twins/statement-times.ts';
import type { TraceHash } from '../twins/trace-hash.ts';
import { WorkingClock } from '../twins/working-clock.ts';
import type { LogFormats } from './log-formats.ts';
import { CURRENT_CODE, type NodeCode } from './node-code.ts';
import { ThreadDirectories } from './thread-directories.ts';
import { watchedMachinePort } from './watched-machine-port.ts';
import { type Arrival, watchedServices } from './watched-services.ts';

/** Codes with which a node refuses a damaged directory. */
const DAMAGE: ReadonlySet<string> = new Set(['LOG_DAMAGED', 'FORMAT_UNSUPPORTED']);

/** Greatest error of a clock's speed for which read leases are made. With worse clocks, nodes here grant none. */
const LEASE_SKEW = 0.2;

/** Plants defects in statements. */
export interface DefectSource {
  faultsOn(member: SimulatedProcess, thread: DefectThread): Faults;
  /** Returns whether a planted defect is the reason why a node has stopped. Throws Violation if it must not stop it. */
  stops(member: SimulatedProcess, reason: string): boolean;
}

/** The surroundings that all processes of a run share. */
export interface Environment {
  readonly scheduler: Scheduler;
  readonly network: SimulatedNetwork;
  readonly random: SeededRandom;
  readonly invariants: Invariants;
  readonly module: WebAssembly.Module;
  readonly hash: HashFactory;
  readonly ports: PortDelays;
  /** Returns how long statements take now. */
  readonly slowStatements: () => SlowStatements;
  /** Whether time passes within a statement. */
  readonly hasWorkingClocks: boolean;
  /** Returns where a node with this address and clock looks tokens up. */
  readonly tokens: (node: Node, address: string, clock: Clock) => TokenSource;
  /** Returns how the node with this address relays; undefined = it does not. */
  readonly relays: (address: string) => RelayOptions | undefined;
  /** Greatest error of a clock's speed, as a share. */
  readonly clockSkew: number;
  /** Returns the current error of a machine's wall clock, which jumps. */
  readonly wallOffsetMs: (id: NodeId) => number;
  readonly diskLatencyMs: { readonly min: number; readonly max: number };
  /** Returns how a node sees its disk, since some disks are encrypted. */
  readonly diskView: (id: NodeId) => DiskView | undefined;
  /** See `Profile.isLikeProduction`. */
  readonly isLikeProduction: boolean;
  /** Counts the writes of automatic statistics; undefined = they are turned off. */
  readonly statistics: { writes: number } | undefined;
  readonly electionTimeoutMs: (id: NodeId) => number;
  readonly heartbeatMs: number;
  readonly snapshotEntries: number;
  readonly segmentBytes: number;
  /** Number of pages in one entry of a large transaction. */
  readonly entryPages: number;
  readonly transactionBytes: number;
  /** Consistency of plain sessions. Both levels must hold with the clocks that a profile draws. */
  readonly dqliteReads: 'linearizable' | 'lease';
  /** Whether a node, like a C node, does not say who it is, so that it also gets messages for others. */
  isReticent(id: NodeId): boolean;
  /** Called when a node starts. Returns whether it runs the previous release. */
  startsOlder(id: NodeId): boolean;
  /** The code of that release; undefined = no node runs it. */
  readonly olderCode: NodeCode | undefined;
  /** Whether other nodes can connect to a node. Clients always can. */
  readonly acceptsNodes: boolean;
  readonly formats: LogFormats;
  readonly defects: DefectSource | undefined;
  readonly trace: TraceHash;
  log(level: LogLevel, host: string, message: string): void;
  /** Adds a note for readers of the trace. */
  note(host: string, text: string): void;
  /** A broken invariant anywhere ends the run. */
  failed(error: unknown): void;
}

/** A disk call that will fail: after `left` other calls, or at an earlier write to a file like `soonerAt`. */
interface Trouble {
  left: number;
  readonly fault: DiskFault;
  readonly then: () => void;
  readonly soonerAt: RegExp | undefined;
}

/** A node that has just started, with the platform as its process sees it. */
export interface StartedNode extends NodePlatform {
  readonly node: Node;
  readonly clock: ProcessClock;
  readonly log: Logger;
}

/** A machine with its disk and, while it runs, a whole node. */
export class SimulatedProcess {
  readonly id: NodeId;
  readonly disk: SimulatedDisk;
  readonly statementTimes: { readonly sql: StatementTimes; readonly reader: StatementTimes };
  #address: string;
  readonly #environment: Environment;
  readonly #witness: Witness;
  #clock: ProcessClock | undefined;
  #node: Node | undefined;
  /** Database pages that programs in the process see, also after the node has died. */
  published: (ReadEnvironment & { readonly reads: SharedReadState }) | undefined;
  /** The threads of the node that run SQL; undefined if it runs a released version. */
  threads: { readonly machine: Machine; readonly reader: Reader } | undefined;
  /** The temporary files of its statements. */
  temporaryFiles: CountedFiles | undefined;
  /** At the last crash: highest index that a leader of this node's term had counted as stored here. */
  #counted: LogIndex = logIndex(0);
  /** Whether the machine was removed with its disk, so that it never starts again. */
  scrapped = false;
  /** Whether another machine has its address, so that it cannot start now. */
  displaced = false;
  /** Whether its disk was damaged or emptied. Then the node may refuse to start, with a reason. */
  damaged = false;
  /** Whether `onStarted` runs the bootstrap with peers. */
  hasPeers = false;
  /** Makes the node a replica of the cluster at these addresses, which it reaches through this network. */
  replica: { readonly of: readonly string[]; readonly network: Network } | undefined;
  /** False if the node behaves like C dqlite, or like a release without replicas. */
  servesReplicas = false;
  /** Called at each start once the disk is read. It decides how the node starts, in place of the caller of `start`. */
  beforeStart:
    | ((platform: NodePlatform, facts: DirectoryFacts) => Promise<NodeOptions['start']>)
    | undefined;
  /** Whether the node may end with this error, at its start or later. */
  isRefusal: ((error: unknown) => boolean) | undefined;
  /** Called at each start, to run further parts of the process beside the node. */
  onStarted: ((started: StartedNode) => void) | undefined;
  /** Called when a reader gets a dry run of migrations. */
  onDryRun: (() => void) | undefined;
  /** The latest start. */
  started: StartedNode | undefined;
  /** How far its wall clock is ahead, as after a boot without a time source. */
  clockErrorMs = 0;
  /** Speed of its clock. */
  readonly #clockRate: number;
  /** The disk call that will fail, counted from now on. */
  #trouble: Trouble | undefined;
  /** Called if this process ends because of an injected disk fault. */
  #excuse: (() => void) | undefined;

  constructor(environment: Environment, id: NodeId, address: string) {
    this.#environment = environment;
    this.id = id;
    this.#address = address;
    const { random, diskLatencyMs, trace, clockSkew } = environment;
    this.#clockRate = 1 + (random.float() * 2 - 1) * clockSkew;
    this.disk = new SimulatedDisk({
      random: new SeededRandom(random.uint32()),
      clock: this.#diskClock(),
      latencyMs: diskLatencyMs,
      view: environment.diskView(id),
      path: `/disk-of-${id}`,
      fault: (call) => {
        trace.numbers(Number(id), call.number);
        trace.text(call.kind);
        return this.#faultOf(call);
      },
    });
    const times = (): StatementTimes =>
      new StatementTimes(new SeededRandom(random.uint32()), environment.slowStatements);
    this.statementTimes = { sql: times(), reader: times() };
    this.#witness = new Witness({
      id,
      disk: this.disk,
      invariants: environment.invariants,
      now: () => environment.scheduler.now() * this.#clockRate,
      failed: (error) => environment.failed(error),
    });
  }

  /** A frozen process does not learn what its disk has done. */
  #diskClock(): Clock {
    const { scheduler, network } = this.#environment;
    return {
      now: () => scheduler.now(),
      wallMs: () => scheduler.wallMs(),
      after: (delayMs, run) =>
        scheduler.after(delayMs, () => {
          const wait = network.standstill(this.address);
          if (wait > 0) scheduler.after(wait, run);
          else run();
        }),
    };
  }

  get address(): string {
    return this.#address;
  }

  get node(): Node | undefined {
    return this.#node;
  }

  get running(): boolean {
    return this.#clock !== undefined;
  }

  /** Starts a node on the disk as it is. Resolves when it serves, or when it was killed meanwhile. */
  async start(mode: 'bootstrap' | 'wait' | 'resume'): Promise<void> {
    if (this.scrapped || this.displaced) return;
    const environment = this.#environment;
    const clock = new ProcessClock(
      environment.scheduler,
      this.#clockRate,
      () => environment.wallOffsetMs(this.id) + this.clockErrorMs,
    );
    this.#clock = clock;
    environment.note(this.address, `node ${this.id} starts (${mode})`);
    try {
      if (mode !== 'resume') this.#witness.restarts(undefined);
      const node = await Promise.race([this.#assemble(clock, mode), clock.killed]);
      if (node === undefined || !clock.alive) return;
      this.#node = node;
    } catch (error) {
      if (clock.alive) this.#ended(error);
    }
  }

  /** The process has ended by itself. That is a defect, unless a fault explains it. */
  #ended(error: unknown): void {
    const excuse = this.#excuse;
    // Only a direct effect of the failed call is excused. A broken assertion after it is a defect like any other.
    if (excuse !== undefined && String(error).includes('the disk failed')) {
      this.stop(false);
      excuse();
    } else if (this.damaged && error instanceof QuorateError && DAMAGE.has(error.code)) {
      this.#environment.log('info', this.address, `refuses to start: ${error.message}`);
      this.stop(false);
    } else if (this.isRefusal?.(error)) {
      this.#environment.log('info', this.address, `refuses to run: ${error}`);
      this.stop(false);
    } else if (this.damaged && String(error).includes(`${PAGES_NAME} is damaged`)) {
      // The next start does without it.
      this.stop(false);
      void this.start('resume');
    } else if (this.#isPlanted(error)) this.stop(false);
    else this.#environment.failed(error);
  }

  #isPlanted(error: unknown): boolean {
    try {
      return this.#environment.defects?.stops(this, String(error)) === true;
    } catch (violation) {
      this.#environment.failed(violation);
      return false;
    }
  }

  /** Makes one of the next disk calls fail; `then` is called when the process has died of it. */
  failCall(calls: number, fault: DiskFault, then: () => void, soonerAt?: RegExp): void {
    this.#trouble = { left: calls, fault, then, soonerAt };
  }

  get doomed(): boolean {
    return this.#trouble !== undefined;
  }

  /** Cancels the planned failure. */
  disarm(): void {
    this.#trouble = undefined;
  }

  #faultOf(call: DiskCall): DiskFault | undefined {
    const trouble = this.#trouble;
    if (trouble === undefined) return undefined;
    const sooner = call.kind === 'write-durable' && trouble.soonerAt?.test(call.name) === true;
    if (trouble.left-- > 0 && !sooner) return undefined;
    this.#trouble = undefined;
    this.#excuse = trouble.then;
    const { kind } = trouble.fault;
    if (kind === 'crash-before' || kind === 'crash-after' || kind === 'kill-after') {
      this.#environment.scheduler.after(0, () => {
        if (this.#excuse !== trouble.then) return;
        this.stop(kind !== 'kill-after');
        trouble.then();
      });
    }
    return trouble.fault;
  }

  /** Starts the node with an empty disk and the same id, as after a wrong repair. */
  async startEmpty(): Promise<void> {
    this.damaged = true;
    for (const name of this.disk.names()) this.disk.erase(name);
    this.#witness.forgets();
    this.#counted = logIndex(0);
    await this.start('wait');
  }

  get formats(): LogFormats {
    return this.#environment.formats;
  }

  /** Gives a stopped machine an earlier state of its disk, as from a snapshot. */
  setBack(copy: SimulatedDisk): void {
    assert(!this.running, 'the disk of a machine that runs is not exchanged');
    for (const name of this.disk.names()) this.disk.erase(name);
    for (const name of copy.names()) this.disk.put(name, copy.image(name).content);
    this.#witness.forgets();
    this.#counted = logIndex(0);
  }

  /** Kills the process (kill -9); with `power`, unsynced changes are lost, too. */
  stop(power: boolean): void {
    // Another machine may have its address by now.
    if (this.scrapped || this.displaced) return;
    this.#clock?.kill();
    this.#clock = undefined;
    this.#node = undefined;
    this.#environment.invariants.leases.stopped(this.id);
    this.#trouble = undefined;
    this.#excuse = undefined;
    this.#environment.network.kill(this.address, !power);
    this.#environment.network.pause(this.address, 0);
    if (power) this.disk.crash();
    else this.disk.kill();
  }

  /**
   * Cuts the power, and nobody is told: connections stay open, and new ones are neither accepted nor refused. The
   * returned function brings the host back, without starting the node.
   */
  vanish(): () => void {
    const reappear = this.#environment.network.blackhole(routesOf(this.address));
    this.stop(true);
    return reappear;
  }

  /** Gives a stopped machine another address; its disk stays. */
  move(address: string): void {
    assert(!this.running, 'a machine that runs does not move');
    this.#address = address;
  }

  /** Pauses the process until this time, like SIGSTOP. */
  pause(untilMs: number): void {
    this.#clock?.pause(untilMs);
    this.#environment.network.pause(this.address, untilMs);
  }

  /** A leader of this node's term has counted entries up to `index` as stored here. */
  counted(index: LogIndex): void {
    this.#counted = index;
  }

  #checkRecovered(recovered: Recovered): void {
    const { invariants } = this.#environment;
    invariants.durable(this.id, this.#counted, recovered);
    if (!this.damaged) invariants.undoubted(this.id, recovered);
    this.#witness.restarts(recovered);
    this.#counted = logIndex(0);
  }

  async #assemble(clock: ProcessClock, mode: 'bootstrap' | 'wait' | 'resume'): Promise<Node> {
    const { random, ports, network, hash, formats, isLikeProduction } = this.#environment;
    const isOlder = this.#environment.startsOlder(this.id);
    const released = isOlder ? this.#environment.olderCode : undefined;
    const code = released ?? CURRENT_CODE;
    const { module = this.#environment.module } = code;
    this.servesReplicas = !this.#environment.isReticent(this.id);
    const format = formats.starts(this.id);
    const own = new SeededRandom(random.uint32());
    const log = (level: LogLevel, message: string): void => {
      if (clock.alive) this.#environment.log(level, this.address, message);
    };
    const { sql, reader } = this.statementTimes;
    const [machineEnd, nodeEnd] = simulatedPorts<FromMachine, ToMachine>(
      clock,
      own,
      ports,
      (message) => (message.kind === 'submit' ? sql.take() : 0),
    );
    const [readerEnd, readerPort] = simulatedPorts<FromReader, ToReader>(
      clock,
      own,
      ports,
      (message) => (message.kind === 'submit' ? reader.take() : 0),
    );
    // Half of the processes read on the thread of the node, and half have memory for a few pages only.
    const draw = own.uint32();
    const hasShortReader = draw % 2 === 0;
    const memory = isLikeProduction || draw % 4 < 2 ? { memoryBytes: 2 ** 17 } : {};
    // Some of the latter put the other pages into a temporary file.
    const spills = isLikeProduction || draw % 8 < 2;
    const files = new ProcessFiles(this.disk);
    this.temporaryFiles = new CountedFiles(files);
    const temporaryFile = this.temporaryFiles.create;
    // In other runs, all threads look into the machine's own directory, as with the option `threads: false`.
    const threads = isLikeProduction && !released ? new ThreadDirectories(clock, files) : undefined;
    const faultsOn = (thread: DefectThread): Faults | undefined =>
      this.#environment.defects?.faultsOn(this, thread);
    const threadClock = (): Clock =>
      this.#environment.hasWorkingClocks ? new WorkingClock(clock) : clock;
    const { entryPages, transactionBytes } = this.#environment;
    const limits = { entryPages, transactionBytes };
    const machine = new code.Machine({
      port: machineEnd,
      readers: threads?.ports ?? [],
      arena: new code.SlotArena({ poison: true, ...memory }),
      module,
      clock: threadClock(),
      random: own,
      limits,
      readPlace: files.pageReader(),
      faults: faultsOn('sql'),
      temporaryFile,
    });
    // The file for pages stays open for as long as the node runs.
    machine.arena.temporaryFile = spills ? files.temporaryFile : undefined;
    const directory = threads?.consensus ?? machine.directory;
    const readerThread = new code.Reader({
      port: this.#noticingDryRuns(readerEnd),
      module,
      clock: threadClock(),
      random: own,
      directory: threads?.reader ?? directory,
      temporaryFile,
      limits: { transactionBytes },
      faults: faultsOn('reader'),
    });
    const published = {
      module: () => module,
      clock,
      random: own,
      directory: () => directory,
      engineBytes: code.LIMITS.engineBytes,
    };
    const recorder = new code.NodeRecorder(clock, log);
    const onDefect = recorder.defects.add;
    const readMemory = new SharedArrayBuffer(SHARED_READ_STATE_BYTES);
    const reads = new SharedReadState(clock, readMemory);
    // Today's programs cannot read the memory of another version. They use the network then.
    this.published = released
      ? undefined
      : {
          ...published,
          directory: () => threads?.application ?? directory,
          reads,
          faults: faultsOn('application'),
          onDefect,
        };
    this.threads = released ? undefined : { machine, reader: readerThread };
    const grantsLeases = !released && this.#environment.clockSkew <= LEASE_SKEW;
    if (grantsLeases)
      this.#environment.invariants.leases.started(this.id, () => reads.leased()?.index);
    const ofConsensus = { ...published, faults: faultsOn('consensus'), onDefect };
    const forks = hasShortReader ? code.Forks.short(ofConsensus) : undefined;
    // Simulated time stands still during a read. With the budget of transactions, many more reads are declined.
    const readsInTime = forks !== undefined && !released && draw % 5 < 3;
    const readForks = readsInTime ? code.Forks.forSockets(ofConsensus) : forks;
    const disk = this.disk.mount();
    const port = watchedMachinePort(nodeEnd, {
      id: this.id,
      invariants: this.#environment.invariants,
      formats,
      readPlace: files.pageReader(),
      isDamaged: () => this.damaged,
      statistics: this.#environment.statistics,
      guard: (check) => this.#guard(check),
    });
    const found = await code.FoundDirectory.read(disk, port, recorder.work);
    const platform = { disk, network: network.at(this.address), clock, random: own };
    const start = this.beforeStart ? await this.beforeStart(platform, found.facts()) : mode;
    const node = await code.Node.start(
      {
        id: this.id,
        address: this.address,
        disk,
        network: this.replica?.network ?? network.at(this.address),
        clock,
        random: own,
        logger: log,
        machine: port,
        recorder,
        sharedReads: new SharedReadState(clock, readMemory),
        promiseMs: grantsLeases ? undefined : 0,
        readers: [readerPort],
        shortReader: readForks && new code.ShortReader(readForks),
        forks,
        directory,
        electionTimeoutMs: this.#environment.electionTimeoutMs(this.id),
        heartbeatMs: this.#environment.heartbeatMs,
        start,
        raftLogFormat: this.#environment.isReticent(this.id) ? 1 : format,
        autoAnalyze: this.#environment.statistics !== undefined,
        hasPeers: this.hasPeers,
        replicaOf: this.replica?.of,
        snapshot: {
          entries: this.#environment.snapshotEntries,
          checkpointBytes: this.#environment.segmentBytes,
          trailing: 32,
          missedEntries: 4096,
          // So little working space that snapshots hold writes back, and a catch-up loads its pages afterwards.
          ...(draw % 3 === 0 && Number.isFinite(this.#environment.snapshotEntries)
            ? { logBytes: 2 ** 16, trailingBytes: 2 ** 16 }
            : {}),
        },
        // With this, the node keeps the log that other members have missed. A full disk still surprises it.
        freeDiskBytes: isLikeProduction ? () => Promise.resolve(2 ** 40) : undefined,
        segmentBytes: this.#environment.segmentBytes,
        // So little that lagging members get entries that were read again from the disk.
        limits: { logMemoryBytes: this.#environment.segmentBytes },
        watch: this.#watch(clock, mode),
      },
      found,
    );
    node.on((event) => {
      if (!clock.alive) return;
      if (event.kind === 'role' && event.role === 'leader') {
        this.#guard(() => this.#environment.invariants.leads(this.id, event.term));
      } else if (event.kind === 'stopped') {
        this.#ended(new Error(`node ${this.id} stopped: ${event.reason}`));
      }
    });
    const watched = watchedServices(node, (database, begunAt) =>
      this.#arrives(clock, database, begunAt),
    );
    const server = new code.Server({
      services: formats.lacksFormat2(this.id) ? lacking(READS_FORMAT_2, watched) : watched,
      hash,
      limits: code.LIMITS,
      tokens: this.#environment.tokens(node, this.address, clock),
      relays: this.#environment.relays(this.address),
      dqliteReads: this.#environment.dqliteReads,
      logger: log,
      clock,
      acceptRaft: (connection, id, address, rest) => node.acceptRaft(connection, id, address, rest),
    });
    if (clock.alive) {
      await network.at(this.address).listen(this.address, (connection) => {
        const asks = network.isServer(connection.remoteAddress);
        const isOtherNode = asks && connection.remoteAddress !== this.address;
        if (isOtherNode && !this.#environment.acceptsNodes) return hangUp(connection);
        const reticent = asks && this.#environment.isReticent(this.id);
        server.accept(reticent ? likeC(connection) : connection);
      });
      this.started = { node, disk, clock, log, random: own, network: network.at(this.address) };
      this.onStarted?.(this.started);
    }
    return node;
  }

  /** Called when a request arrives that must see everything that is committed (N4). */
  #arrives(clock: ProcessClock, database: string, begunAt?: LogIndex): ReturnType<Arrival> {
    const { invariants } = this.#environment;
    const moment = invariants.answers.now();
    const changedAt = invariants.lastChange(database, begunAt);
    return (consistency, index) => {
      if (!clock.alive) return;
      this.#guard(() => {
        if (consistency === 'linearizable' && begunAt === undefined)
          invariants.answered(this.id, moment);
        if (index !== undefined) invariants.hasRead(this.id, database, index, changedAt);
      });
    };
  }

  /** Ignores everything that a dead process still computes in pending promises. */
  #watch(clock: ProcessClock, mode: 'bootstrap' | 'wait' | 'resume'): ConsensusWatch {
    const witness = this.#witness;
    return {
      recovered: (recovered) => {
        if (clock.alive && mode === 'resume') this.#checkRecovered(recovered);
      },
      stepped: (input, output, raft) => {
        if (!clock.alive) return;
        witness.stepped(input, output, raft);
        const { invariants, formats } = this.#environment;
        this.#guard(() => formats.check(this.id, input));
        this.#guard(() => invariants.leases.check(invariants.highestCommitted));
      },
      sends: (envelopes, raft) => {
        if (clock.alive) witness.sends(envelopes, raft);
      },
    };
  }

  /** Calls `onDryRun` however the request arrives, also when the reader drains its port in the middle of other work. */
  #noticingDryRuns(port: Port<FromReader, ToReader>): Port<FromReader, ToReader> {
    return {
      post: (message, transfer) => port.post(message, transfer),
      drain: () => port.drain(),
      close: () => port.close(),
      onMessage: (handler) =>
        port.onMessage((message) => {
          if (message.kind === 'submit' && message.work.action === 'dry-run') this.onDryRun?.();
          handler(message);
        }),
    };
  }

  #guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#environment.failed(error);
      throw error;
    }
  }
}

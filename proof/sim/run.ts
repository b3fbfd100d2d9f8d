import type { Client as ClusterClient, Database } from '../../src/client/index.ts';
import { randomBelow, type ThresholdName } from '../../src/common/base/index.ts';
import { DefectRun, type Strike } from './defects/defect-run.ts';
import { PlantedDefects } from './defects/planted-defects.ts';
import { Violation } from './invariants/violation.ts';
import { CatchUpRun } from './online/catch-up-run.ts';
import { OnlineRun } from './online/online-run.ts';
import { type PlannedFault, planFaults } from './profile/fault-plan.ts';
import { drawsProduction } from './profile/production-plan.ts';
import { drawProfile, isFaultless, type Profile, type ProfileName } from './profile/profile.ts';
import { NO_REDUCTION, type Reduction, reduceProfile } from './profile/reduction.ts';
import { drawRelayPlan } from './profile/relay-plan.ts';
import { drawReplicaPlan } from './profile/replica-plan.ts';
import { drawStatisticsPlan } from './profile/statistics-plan.ts';
import { runTrial } from './signals/run-trial.ts';
import { SwarmRun } from './swarm/swarm-run.ts';
import { Client, type History, type Lie, lying, observed, PlainClient } from './workloads/index.ts';
import type { Workload } from './workloads/workload.ts';
import { Faults } from './world/faults.ts';
import { checkNothingIsHeld } from './world/nothing-held.ts';
import { OldDisks } from './world/old-disks.ts';
import type { ReplicaCounts } from './world/replicas/replicas.ts';
import { checkReplicasSettle } from './world/replicas/settled.ts';
import { SecondCluster } from './world/second-cluster.ts';
import { StatusWatch } from './world/status-watch.ts';
import { runSteadyClients } from './world/steady-clients.ts';
import { crossedThresholds, setThresholds } from './world/thresholds.ts';
import { BeyondAtlas } from './world/too-many-faults.ts';
import { DATABASE, type Platform, streamOf, World } from './world/world.ts';

/** After the faults stop, the cluster must serve within this simulated time. */
const LIVENESS_MS = 30_000;
/** Each step of a trial has a shorter limit of its own. */
const TRIAL_MS = 400_000;
/** Clients write until the online migration is over, but not for longer than this or the duration of the faults. */
const DEPLOYMENTS_MS = 60_000;
/** The same for a migration that must end beside the writes. */
const CATCH_UP_MS = 600_000;
const POLL_MS = 250;

/**
 * Runs with this duration of faults must have a certain number of acknowledged writes, or are extended by halves of
 * their length.
 */
const LONG_MS = 30_000;
const HOUR_MS = 3_600_000;
const ENOUGH_WRITES = 50;
const ROUNDS_MORE = 6;

export interface RunOptions extends Platform {
  readonly seed: number;
  readonly hours: number;
  readonly profileName?: ProfileName | undefined;
  /** What is left out of the run. */
  readonly reduction?: Reduction | undefined;
  readonly trace?: ((line: string) => void) | undefined;
  /** Called before the run rejects, with the time from the beginning of the faults to the failure. */
  readonly failedAt?: ((sinceFaultsMs: number) => void) | undefined;
  /** Replaces values that the seed draws. */
  readonly profile?: Partial<Profile> | undefined;
  /** Clients get databases that return wrong answers, to show that the checkers notice it. */
  readonly lie?: Lie | undefined;
  /** Clients run this workload instead of those that the seed draws. It creates its own tables. */
  readonly workload?: Pick<Workload, 'step' | 'check'> | undefined;
  /** Runs beside the clients and does what must not happen, for the same reason. */
  readonly sabotage?: ((world: World, history: History) => Promise<void>) | undefined;
}

export interface RunReport {
  readonly seed: number;
  readonly simulatedMs: number;
  readonly events: number;
  readonly checks: number;
  readonly faults: number;
  readonly acknowledged: number;
  readonly rolledBack: number;
  readonly unknown: number;
  readonly reads: number;
  /** Number of histories that a checker could not decide. */
  readonly undecided: number;
  /** The thresholds behind which the run has taken another path. */
  readonly crossed: readonly ThresholdName[];
  readonly replicas: ReplicaCounts;
  /** Number of connections that nodes have opened as relays. */
  readonly relayed: number;
  /** How often a leader has written automatic statistics. */
  readonly statisticsWrites: number;
  /** Only in the profile `defects`. */
  readonly strikes?: readonly Strike[] | undefined;
  /** Equal for equal seeds. */
  readonly traceHash: string;
}

interface RunningClient {
  readonly client: Client;
  readonly done: Promise<void>;
  readonly connection: ClusterClient;
  readonly handles: readonly Database[];
}

/** Ends the operations. The connections stay open for listeners, which are checked once the cluster is healthy. */
async function endClients(clients: readonly RunningClient[]): Promise<void> {
  for (const { client } of clients) client.stop();
  await Promise.all(clients.map(({ done }) => done));
  await Promise.all(clients.flatMap(({ handles }) => handles.map((handle) => handle.close())));
}

/**
 * Runs one seed: set-up, faults under load, healing, final check. Throws Violation, or the error that broke the run.
 */
export async function runSeed(options: RunOptions): Promise<RunReport> {
  return new Run(options).run();
}

export interface SeedPlan {
  readonly profile: Profile;
  readonly faults: readonly PlannedFault[];
}

/** Returns what a seed draws, its profile and its planned faults, without running anything. */
export function planSeed(
  options: Pick<RunOptions, 'seed' | 'hours' | 'profileName' | 'profile'>,
): SeedPlan {
  const { seed, hours, profileName } = options;
  const drawn = drawProfile(streamOf(seed, 'profile'), profileName);
  const replicas = drawReplicaPlan(seed, streamOf(seed, 'replicas'));
  const relays = drawRelayPlan(seed, streamOf(seed, 'relay plan'));
  const isLikeProduction = drawsProduction(seed, streamOf(seed, 'production'));
  const statistics = drawStatisticsPlan(seed, streamOf(seed, 'statistics'));
  const profile = { ...drawn, replicas, relays, isLikeProduction, statistics, ...options.profile };
  const { faultWeights, faultEveryMs } = profile;
  const random = streamOf(seed, 'faults');
  return { profile, faults: planFaults(random, faultWeights, faultEveryMs, hours * HOUR_MS) };
}

class Run {
  readonly #options: RunOptions;
  readonly #reduction: Reduction;
  readonly #faults: readonly PlannedFault[];
  readonly #world: World;
  readonly #secondCluster: SecondCluster | undefined;
  readonly #online: OnlineRun | CatchUpRun | undefined;
  readonly #swarm: SwarmRun | undefined;
  readonly #defects: DefectRun | undefined;
  readonly #status: StatusWatch | undefined;
  /** What the clients run. */
  readonly #workload: Pick<Workload, 'step' | 'check'>;
  /** When the faults began. */
  #beganMs = Number.POSITIVE_INFINITY;
  #areFaultsOver = false;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#reduction = options.reduction ?? NO_REDUCTION;
    const { profile, faults } = planSeed(options);
    const skipped = new Set(this.#reduction.skip);
    this.#faults = faults.filter(({ number }) => !skipped.has(number));
    const reduced = reduceProfile(profile, this.#reduction);
    const defects = reduced.hasDefects ? new PlantedDefects() : undefined;
    this.#world = new World({ ...options, defects }, options.seed, reduced, options.trace);
    this.#defects = defects && new DefectRun(this.#world, defects);
    if (reduced.secondCluster) this.#secondCluster = new SecondCluster(this.#world);
    if (reduced.migratesOnline) this.#online = new OnlineRun(this.#world, options.module);
    if (reduced.outrunsMigration) this.#online = new CatchUpRun(this.#world);
    const migrates = this.#online !== undefined || this.#world.participants !== undefined;
    // A leader of 0.9.0 does not say that a function is running. Delete this exception in 0.11.0.
    if (migrates && options.olderCode === undefined)
      this.#status = new StatusWatch(this.#world, options.module);
    if (reduced.swarm) this.#swarm = new SwarmRun(this.#world, reduced.swarm, () => this.#isCalm);
    this.#workload =
      options.workload ?? this.#online ?? this.#swarm ?? this.#defects ?? this.#world.mix;
  }

  /** Whether programs run without pauses now. */
  get #isCalm(): boolean {
    return this.#areFaultsOver || isFaultless(this.#world.profile);
  }

  async run(): Promise<RunReport> {
    const { scheduler, profile } = this.#world;
    setThresholds({ ...profile.swarm?.thresholds, ...profile.statistics });
    try {
      return await this.#run();
    } catch (error) {
      const text = error instanceof Violation ? error.message : String(error);
      this.#world.note(`the run fails: ${text}`);
      this.#options.failedAt?.(Math.max(0, scheduler.now() - this.#beganMs));
      throw error;
    } finally {
      setThresholds();
    }
  }

  async #run(): Promise<RunReport> {
    const world = this.#world;
    const { admin, churn, profile } = world;
    await world.form();
    if (this.#online) await world.drive(this.#online.prepare(), LIVENESS_MS * 4, 'the first rows');
    if (this.#swarm) await world.drive(this.#swarm.prepare(), LIVENESS_MS * 4, 'the shop to open');
    if (this.#defects) await world.drive(this.#defects.prepare(), LIVENESS_MS, 'a table');
    world.network.faults = profile.network;
    this.#beganMs = world.scheduler.now();
    world.note('faults begin');
    const durationMs = this.#options.hours * HOUR_MS;
    const clients = this.#startClients();
    const faults = new Faults(
      world,
      this.#faults,
      clients.map(({ client }) => client),
    );
    faults.start();
    this.#status?.start();
    if (profile.only === 'gauges' && profile.relays !== undefined)
      runSteadyClients(world, () => this.#areFaultsOver).catch((error: unknown) =>
        world.fail(error),
      );
    world.replicas.beginFaults();
    world.relayFaults.begin();
    this.#options.sabotage?.(world, world.mix.history).catch((error: unknown) => world.fail(error));
    if (profile.churnEveryMs > 0) churn.start(profile.churnEveryMs);
    const beyondAtlas = profile.beyondAtlas ? new BeyondAtlas(world) : undefined;
    beyondAtlas?.start(durationMs);
    const oldDisks = new OldDisks(world);
    if (profile.oldDisksEveryMs > 0) oldDisks.start(profile.oldDisksEveryMs);
    this.#secondCluster?.start();
    this.#online?.deploy().catch((error: unknown) => world.fail(error));
    this.#swarm?.deploy(durationMs);
    if (profile.trial === undefined) await this.#underFaults(durationMs);
    else await world.drive(runTrial(world, profile.trial), TRIAL_MS, 'the trial to end');
    world.note('faults end');
    this.#areFaultsOver = true;
    world.relayFaults.end();
    const calmDown = async (): Promise<void> => {
      await Promise.all([faults.end(), world.replicas.endFaults()]);
      await this.#secondCluster?.end();
      // Ends faults of machines whose addresses the other cluster had.
      await faults.end();
      await Promise.all([churn.stop(), oldDisks.stop(), endClients(clients), this.#status?.stop()]);
      await this.#swarm?.finish();
      // Ends faults of machines that joined meanwhile.
      await faults.end();
    };
    await world.drive(calmDown(), LIVENESS_MS * 4, 'clients and changes to end');
    const database = admin.database(DATABASE, { timeoutMs: LIVENESS_MS });
    const proof = async (): Promise<void> => {
      await world.drive(
        checkNothingIsHeld(world, !isFaultless(profile)),
        HOUR_MS,
        'nodes to let go',
      );
      await world.drive(this.#prove(database), LIVENESS_MS * 4, 'the cluster to serve and agree');
      if (!profile.replicas) return;
      const narrowMs = world.network.narrowedUntilMs - world.scheduler.now();
      if (narrowMs > 0) await world.advance(narrowMs);
      await world.drive(checkReplicasSettle(world), LIVENESS_MS * 4, 'the replicas to agree');
    };
    await (beyondAtlas === undefined ? proof() : beyondAtlas.unlessDead(proof));
    const closed = [admin.close(), ...clients.map(({ connection }) => connection.close())];
    await world.drive(Promise.all(closed), LIVENESS_MS, 'the clients to close');
    this.#status?.check();
    const moves = this.#secondCluster?.changes ?? 0;
    const trials = profile.trial === undefined ? 0 : 1;
    const kills = this.#online?.kills ?? 0;
    return this.#report(faults.count + churn.changes + oldDisks.count + moves + trials + kills);
  }

  async #underFaults(durationMs: number): Promise<void> {
    const { endAfterMs } = this.#reduction;
    const world = this.#world;
    if (this.#online !== undefined) {
      const longestMs = world.profile.outrunsMigration ? CATCH_UP_MS : DEPLOYMENTS_MS;
      const end = world.scheduler.now() + (endAfterMs ?? Math.max(durationMs, longestMs));
      while (!this.#online.isOver && world.scheduler.now() < end) await world.advance(POLL_MS);
      return;
    }
    await world.advance(endAfterMs ?? durationMs);
    if (endAfterMs !== undefined) return;
    // A run that is long enough to find something continues until something has happened.
    for (let more = 0; durationMs >= LONG_MS && more < ROUNDS_MORE; more++) {
      const { history, acknowledged } = world.mix;
      const hasOwnHistory = world.profile.only !== undefined && world.profile.only !== 'rows';
      const writes =
        this.#swarm?.acknowledged ?? (hasOwnHistory ? acknowledged : history.count('ok'));
      if (writes >= ENOUGH_WRITES) break;
      await world.advance(durationMs / 2);
    }
  }

  /** Returns the database of client `number`, perhaps one that lies, and recorded if somebody reads the trace. */
  #database(connection: ClusterClient, number: number): Database {
    const { lie, trace } = this.#options;
    const database = connection.database(DATABASE);
    const told = lie === undefined ? database : lying(database, lie);
    if (trace === undefined) return told;
    return observed(told, (text, succeeded) =>
      this.#world.note(text, `client-${number}`, succeeded ? 'told' : 'note'),
    );
  }

  /** Returns sessions in plain dqlite with any node, one after another. */
  #plainSessions(number: number): () => Promise<PlainClient | undefined> {
    const random = this.#world.stream(`plain ${number}`);
    const { addresses } = this.#world.fleet;
    return async () => {
      const address = addresses[randomBelow(random, addresses.length)];
      const network = this.#world.clientNetwork(`plain-${number}`);
      return PlainClient.open(network, address, DATABASE, this.#world.scheduler);
    };
  }

  #startClients(): RunningClient[] {
    return Array.from({ length: this.#world.profile.clients }, (_, number) => {
      const host = `client-${number}`;
      // Of the clients without a replica, every second is a program in the process of a member.
      const connection =
        this.#world.onReplica(host, () => this.#isCalm) ??
        (this.#world.stream(`place of ${host}`).uint32() % 2 === 0
          ? this.#world.client(host)
          : this.#world.program(host, () => this.#isCalm));
      const database = this.#database(connection, number);
      const pipelined = connection.database(DATABASE, { pipelined: true });
      const client = new Client({
        database,
        mix: this.#workload,
        pipelined,
        isConcurrent: this.#world.profile.isConcurrent,
        random: this.#world.stream(`client ${number}`),
        clock: this.#world.scheduler,
        number,
        thinkMs: this.#world.profile.thinkMs,
        willStall: (durationMs) => this.#world.noteStall(host, durationMs),
        plainSession: this.#plainSessions(number),
        participants: this.#world.participants,
      });
      const done = client.run().catch((error: unknown) => {
        this.#world.fail(error);
      });
      return { client, done, connection, handles: [database, pipelined] };
    });
  }

  /** Checks LIVE and REPL: a write succeeds, and replicas are equal. Then the workloads check their histories. */
  async #prove(database: Database): Promise<void> {
    const { mix, scheduler } = this.#world;
    await mix.heal(database);
    const last = "INSERT OR REPLACE INTO t VALUES (0, -1, 'the last')";
    await this.#world.persist(() => database.execute(last));
    await this.#workload.check(database, () => scheduler.now());
    await this.#world.agree();
  }

  #report(faults: number): RunReport {
    const { scheduler, trace, invariants, mix } = this.#world;
    const { history } = mix;
    const { undecided } = mix;
    const { acknowledged } = this.#online ?? this.#swarm ?? mix;
    const rolledBack = history.count('failed');
    const unknown = history.count('unknown');
    const { reads } = history;
    trace.numbers(scheduler.now(), scheduler.executed);
    trace.numbers(acknowledged, rolledBack, unknown, reads);
    return {
      seed: this.#options.seed,
      simulatedMs: scheduler.now(),
      events: scheduler.executed,
      checks: invariants.checks,
      faults,
      acknowledged,
      rolledBack,
      unknown,
      reads,
      undecided,
      crossed: crossedThresholds(),
      replicas: this.#world.replicas.counts,
      relayed: this.#world.relayFaults.connections,
      statisticsWrites: this.#world.statistics.writes,
      strikes: this.#defects?.strikes,
      traceHash: trace.toString(),
    };
  }
}

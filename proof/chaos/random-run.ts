import { SeededRandom } from '../../src/common/base/index.ts';
import type { Fleet } from './cluster/fleet.ts';
import { ProcessUses } from './cluster/process-uses.ts';
import { Drill } from './drill.ts';
import { Calm } from './faults/calm.ts';
import type { FaultContext } from './faults/fault.ts';
import { FAULT_GROUPS } from './faults/faults.ts';
import { Nemesis, type Rhythm } from './faults/nemesis.ts';
import { Answers } from './load/answers.ts';
import { BadClients, type Deeds } from './load/bad-clients.ts';
import { HOUSE_TABLES, Housekeeping } from './load/housekeeping.ts';
import { GAUGE_TABLE, HttpReads } from './load/http-reads.ts';
import { Ledger } from './load/ledger.ts';
import { CHAIN_TABLE, Pipelines } from './load/pipelines.ts';
import { PlainPulse } from './load/plain-pulse.ts';
import { PULSE_TABLE, Pulse } from './load/pulse.ts';
import { SlowStatements } from './load/slow-statements.ts';
import { WORKLOADS_DATABASE, type WorkloadCounts, Workloads } from './load/workloads.ts';
import type { ChaosOptions } from './options.ts';
import { checkIntegrity, compareReplicas, restore } from './verdict.ts';
import { eventually } from './waiting.ts';

const DATABASE = 'chaos';
/** After the faults, the cluster must serve within this time, and then agree and have all its members. */
const LIVENESS_MS = 60_000;
/** Without faults, no client may wait longer for an answer. */
const STARVED_MS = 10_000;
const PULSES = 3;
const PULSE_EVERY_MS = 20;
const RHYTHM: Rhythm = { quietMs: [300, 3_000], faultMs: [300, 6_000] };
/** A transfer has no duration. */
const RHYTHMS: Readonly<Record<string, Rhythm>> = {
  leadership: { quietMs: [1_000, 15_000], faultMs: [0, 0] },
};

interface Load {
  start(): void;
  stop(): Promise<void>;
}

/** What a run did and found. */
export interface RunReport {
  readonly ledgers: ReadonlyMap<string, Ledger>;
  readonly workloads: WorkloadCounts;
  /** Number of reads in the processes of the nodes, by consistency level. */
  readonly httpReads: ReadonlyMap<string, number>;
  readonly answers: Answers;
  /** undefined: there were no bad clients. */
  readonly badClients: Deeds | undefined;
  readonly faults: ReadonlyMap<string, number>;
  /** For each fault of a leader: time until the first acknowledged write that began after it. */
  readonly failoverMs: readonly number[];
  /** Longest time without an acknowledgement, and its end. */
  readonly outage: { readonly ms: number; readonly endedMs: number };
  readonly uses: ProcessUses;
  readonly anomalies: readonly string[];
}

/** A run with load and random faults, followed by healing, a final check and the drill. */
export class RandomRun {
  readonly #fleet: Fleet;
  readonly #options: ChaosOptions;
  readonly #note: (text: string) => void;
  readonly #own: Ledger;
  readonly #plain: Ledger;
  readonly #house: Ledger;
  readonly #workloads: Workloads;
  readonly #httpReads: HttpReads;
  readonly #answers = new Answers();
  readonly #badClients: BadClients | undefined;
  readonly #slowStatements: SlowStatements | undefined;
  readonly #pipelines: Pipelines | undefined;
  /** Times of faults on machines that led. */
  readonly #hitsMs: number[] = [];
  readonly #uses: ProcessUses;
  readonly #anomalies: string[] = [];

  constructor(fleet: Fleet, options: ChaosOptions, note: (text: string) => void) {
    this.#fleet = fleet;
    this.#options = options;
    this.#note = note;
    const withCNodes = options.cNodes > 0;
    this.#own = new Ledger({ withCNodes });
    this.#plain = new Ledger({ withCNodes });
    this.#house = new Ledger({ withCNodes });
    this.#uses = new ProcessUses(fleet.machines);
    // A C leader does not promise fresh reads.
    this.#httpReads = new HttpReads(withCNodes ? [] : fleet.machines, DATABASE);
    const { seed, lie, diskMegabytes } = options;
    this.#workloads = new Workloads({
      fleet,
      seed,
      lie,
      diskMegabytes,
      answers: this.#answers,
      demandsFresh: options.cNodes === 0,
    });
    // Slow statements matter when leaders change. Without faults, the run judges how long the other clients wait.
    if (options.faults.size > 0 && !withCNodes) {
      this.#slowStatements = new SlowStatements(fleet, new SeededRandom(seed * 16 + 13));
    }
    if (options.badClients) this.#badClients = new BadClients(fleet, DATABASE);
    if (options.pipelinedClients)
      this.#pipelines = new Pipelines(fleet.machines, DATABASE, new SeededRandom(seed * 16 + 12));
  }

  async run(): Promise<RunReport> {
    await this.#fleet.form();
    await this.#createTables();
    const pulses = this.#startPulses();
    const nemeses = this.#nemeses();
    this.#uses.start();
    for (const nemesis of nemeses) nemesis.start();
    await new Promise((resolve) => setTimeout(resolve, this.#options.milliseconds));
    await this.#attempt('bad clients', () => this.#waitForHabits());
    this.#note('the faults end');
    await Promise.all(nemeses.map((nemesis) => this.#attempt('the faults', () => nemesis.stop())));
    await restore(this.#fleet);
    const healedMs = performance.now();
    await this.#attempt('liveness', () =>
      eventually('a write after the faults', LIVENESS_MS, async () =>
        [this.#own, this.#plain].every((ledger) => ledger.firstAfter(healedMs) !== undefined),
      ),
    );
    await this.#attempt('members', () => this.#fleet.settled(LIVENESS_MS));
    this.#uses.stop();
    if (this.#options.faults.size === 0) {
      this.#anomalies.push(...this.#answers.starved(STARVED_MS));
    }
    await this.#attempt('the load', async () => {
      await Promise.all(pulses.map((pulse) => pulse.stop()));
    });
    await this.#attempt('the proof', () => this.#prove());
    const { backups } = this.#fleet;
    if (backups !== undefined)
      await this.#attempt('the drill', () => new Drill(this.#fleet, backups, this.#note).run());
    return this.#report(nemeses);
  }

  /**
   * On a busy machine a short run continues until each bad client has shown its behaviour. Otherwise it would prove
   * nothing.
   */
  async #waitForHabits(): Promise<void> {
    const clients = this.#badClients;
    if (clients === undefined || this.#options.faults.size > 0) return;
    await eventually('bad clients', LIVENESS_MS, async () => {
      const { missing } = clients;
      if (missing.length > 0) throw new Error(missing.join('; '));
      return true;
    });
  }

  async #createTables(): Promise<void> {
    const { client, close } = this.#fleet.client('founder');
    const database = client.database(DATABASE);
    await database.executeMultiple(
      `${PULSE_TABLE}; CREATE TABLE plain (id INTEGER PRIMARY KEY); ${GAUGE_TABLE}; ${CHAIN_TABLE}; ${HOUSE_TABLES}`,
    );
    if (this.#fleet.settings.changeCapture) {
      // The first row of a feed shows that the change log is on. It stays on afterwards.
      for await (const _first of database.changes({ rows: ['gauge', 'pulse'], after: 0 })) break;
    }
    await close();
    await this.#workloads.createTables();
    await this.#slowStatements?.createTables();
  }

  #startPulses(): Load[] {
    const demandsFresh = this.#options.cNodes === 0;
    const common = {
      database: DATABASE,
      everyMs: PULSE_EVERY_MS,
      demandsFresh,
      answers: this.#answers,
    };
    // A client with a token reads in other ways than one with a certificate, so there are both.
    const pulses = Array.from(
      { length: PULSES },
      (_, i) =>
        new Pulse({
          ...common,
          client: this.#fleet[i === 0 ? 'client' : 'application'](`pulse-${i}`),
          ledger: this.#own,
        }),
    );
    const plain = new PlainPulse({
      ...common,
      network: this.#fleet.network('plain'),
      servers: this.#fleet.addresses,
      ledger: this.#plain,
    });
    const housekeeping = new Housekeeping({
      ...common,
      client: this.#fleet.application('house'),
      ledger: this.#house,
      random: new SeededRandom(this.#options.seed * 16 + 15),
    });
    const all: Load[] = [...pulses, housekeeping, plain, this.#workloads, this.#httpReads];
    if (this.#badClients !== undefined) all.push(this.#badClients);
    if (this.#slowStatements !== undefined) all.push(this.#slowStatements);
    if (this.#pipelines !== undefined) all.push(this.#pipelines);
    for (const one of all) one.start();
    return all;
  }

  #nemeses(): Nemesis[] {
    const { seed, faults } = this.#options;
    const calm = new Calm();
    return Object.entries(FAULT_GROUPS).map(([name, group], i) => {
      const context: FaultContext = {
        fleet: this.#fleet,
        random: new SeededRandom(seed * 16 + i),
        calm,
        note: this.#note,
        leaderHit: () => {
          this.#hitsMs.push(performance.now());
          this.#workloads.rush();
          this.#slowStatements?.rush();
        },
      };
      const chosen = Object.entries(group).filter(([kind]) => faults.has(kind));
      return new Nemesis(context, chosen, RHYTHMS[name] ?? RHYTHM);
    });
  }

  async #prove(): Promise<void> {
    const { client, close } = this.#fleet.client('reader');
    const database = client.database(DATABASE, { timeoutMs: LIVENESS_MS });
    for (const [table, ledger] of [
      ['pulse', this.#own],
      ['plain', this.#plain],
      ['house', this.#house],
    ] as const) {
      const rows = await database.query<{ id: number }>(`SELECT id FROM ${table}`);
      const findings = ledger.check(new Set(rows.map(({ id }) => Number(id))));
      this.#anomalies.push(...findings.map((finding) => `${table}: ${finding}`));
    }
    const broken = (await this.#pipelines?.check(database)) ?? [];
    this.#anomalies.push(...broken.map((finding) => `chain: ${finding}`));
    await close();
    await this.#workloads.prove(LIVENESS_MS);
    for (const name of [DATABASE, WORKLOADS_DATABASE]) {
      this.#anomalies.push(...(await checkIntegrity(this.#fleet, name)));
      this.#anomalies.push(...(await compareReplicas(this.#fleet, name, LIVENESS_MS)));
    }
  }

  /** An exception is a finding, and the check continues. */
  async #attempt(what: string, run: () => Promise<void>): Promise<void> {
    try {
      await run();
    } catch (error) {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.#anomalies.push(`${what}: ${text}`);
    }
  }

  #report(nemeses: readonly Nemesis[]): RunReport {
    const failoverMs = this.#hitsMs.flatMap((atMs) => {
      const servedMs = this.#own.firstAfter(atMs);
      return servedMs === undefined ? [] : [servedMs - atMs];
    });
    return {
      ledgers: new Map([
        ['rows', this.#own],
        ['schema, blobs, VACUUM', this.#house],
        ['plain dqlite', this.#plain],
        ...(this.#pipelines ? [['pipelined transactions', this.#pipelines.ledger] as const] : []),
      ]),
      workloads: this.#workloads.counts,
      httpReads: this.#httpReads.reads,
      answers: this.#answers,
      badClients: this.#badClients?.deeds,
      faults: new Map(nemeses.flatMap(({ counts }) => [...counts])),
      failoverMs,
      outage: this.#own.longestGap(),
      uses: this.#uses,
      anomalies: [
        ...this.#anomalies,
        ...this.#workloads.anomalies,
        ...this.#httpReads.anomalies,
        ...(this.#badClients?.anomalies ?? []),
        ...(this.#slowStatements?.anomalies ?? []),
        ...[this.#own, this.#house, this.#plain].flatMap(({ anomalies }) => anomalies),
      ],
    };
  }
}

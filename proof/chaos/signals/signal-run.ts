import type { Database } from '../../../src/client/index.ts';
import { must, type Random } from '../../../src/common/base/index.ts';
import type { Fleet, FleetClient } from '../cluster/fleet.ts';
import type { Machine } from '../cluster/machine.ts';
import { shuffled } from '../faults/fault.ts';
import { checkIntegrity, compareReplicas, restore } from '../verdict.ts';
import { eventually, pause } from '../waiting.ts';
import { DATABASE, Observer, type Signals, signalsText, TABLE } from './observer.ts';
import { NARROW, OUTAGES, type Outage, restrict, type Voters } from './outages.ts';
import { type Load, ROWS, underLoad, WRITE_ROW } from './writers.ts';

/** The signals must be true once a fault has lasted for this long. */
const NOTICE_MS = 15_000;
/** After a voter is stopped, reads and writes are repeated for this long. */
const FAILOVER_MS = 7_000;
const RECOVERY_MS = 120_000;
/** Length of a round without faults, and the interval at which it reads the signals. */
const CALM_MS = 30_000;
const SAMPLE_MS = 250;

/** A round is named `SCENARIO/LOAD`. */
export interface Round {
  readonly scenario: string;
  readonly load: Load;
}

export const ROUNDS: readonly Round[] = [
  { scenario: 'no-fault', load: 'idle' },
  { scenario: 'no-fault', load: 'full' },
  { scenario: 'rolling-restart', load: 'idle' },
  ...Object.keys(OUTAGES).flatMap((scenario): Round[] => [
    { scenario, load: 'idle' },
    { scenario, load: 'busy' },
  ]),
];

export function roundName({ scenario, load }: Round): string {
  return `${scenario}/${load}`;
}

/** Compares what `status`, `/serving` and `/readyz` say about three voters with what is so. */
export class SignalRun {
  readonly #fleet: Fleet;
  readonly #random: Random;
  readonly #say: (text: string) => void;
  readonly #clients: readonly FleetClient[];
  readonly #observer: Observer;
  readonly #database: Database;
  #round = 'the start';

  constructor(fleet: Fleet, random: Random, say: (text: string) => void) {
    const [operator, application] = [fleet.client('operator'), fleet.client('application')];
    this.#fleet = fleet;
    this.#random = random;
    this.#say = say;
    this.#clients = [operator, application];
    this.#observer = new Observer(fleet, operator.client);
    this.#database = application.client.database(DATABASE);
  }

  /** Reports its findings to the fleet. Throws if the cluster does not recover from a round. */
  async run(rounds: readonly Round[]): Promise<void> {
    const fleet = this.#fleet;
    try {
      await fleet.form();
      await this.#database.execute(TABLE);
      await this.#awaitHealth();
      for (const round of shuffled(this.#random, rounds)) await this.#runRound(round);
      for (const finding of await checkIntegrity(fleet, DATABASE)) fleet.report(finding);
      for (const finding of await compareReplicas(fleet, DATABASE, RECOVERY_MS))
        fleet.report(finding);
    } finally {
      for (const client of this.#clients) await client.close();
    }
  }

  async #runRound(round: Round): Promise<void> {
    const { scenario, load } = round;
    const fleet = this.#fleet;
    const leader = must(await fleet.leader(), 'a healthy cluster has no leader');
    const [follower, third] = shuffled(this.#random, fleet.machines).filter(
      (machine) => machine !== leader,
    );
    const voters = { fleet, leader, follower, third };
    this.#round = roundName(round);
    this.#say(`${this.#round}: the leader is ${leader.name}, the follower ${follower.name}`);
    const writes = await underLoad(this.#database, load, async () => {
      if (scenario === 'no-fault') await this.#noFault();
      else if (scenario === 'rolling-restart') await this.#rollingRestart(voters);
      else await this.#outage(OUTAGES[scenario], voters);
      await restore(fleet);
    });
    await this.#awaitHealth();
    this.#say(`  healthy again; ${writes} writes in this round`);
  }

  async #noFault(): Promise<void> {
    for (const end = performance.now() + CALM_MS; performance.now() < end; await pause(SAMPLE_MS)) {
      const signals = await this.#observer.signals();
      if (!this.#isHealthy(signals)) return this.#report(`a false alarm: ${signalsText(signals)}`);
    }
  }

  /** A follower misses writes that take it long to fetch. As soon as it calls itself ready, the next one is stopped. */
  async #rollingRestart(voters: Voters): Promise<void> {
    const { fleet, follower, third } = voters;
    await follower.process.stop('SIGTERM');
    for (let row = 0; row < ROWS; row++) await this.#database.execute(WRITE_ROW, [row]);
    restrict(voters, follower, NARROW, NARROW);
    const starting = fleet.start(follower);
    await eventually(`${follower.name} to be ready`, RECOVERY_MS, async () =>
      (await this.#observer.signals()).ready.includes(follower),
    );
    await this.#expectSurvival(third, `/readyz of ${follower.name} gives 200`);
    await starting;
  }

  async #outage(outage: Outage, voters: Voters): Promise<void> {
    const termBefore = await this.#term();
    const harmed = outage.begin(voters);
    await pause(NOTICE_MS);
    const signals = await this.#observer.signals();
    this.#say(`  ${signalsText(signals)}`);
    await this.#checkService(outage, signals);
    if (outage.keepsLeader) {
      if ((await this.#term()) !== termBefore) this.#report('there was a needless election');
      if (signals.serving.length === 0) this.#report('no instance is left in the load balancer');
    }
    await this.#checkTolerance(harmed);
  }

  async #checkService({ stopsWrites }: Outage, { status, serving }: Signals): Promise<void> {
    const observer = this.#observer;
    const [read, ...queries] = await Promise.all([
      observer.read(),
      ...serving.map((machine) => observer.queryOn(machine)),
    ]);
    const write = await observer.write();
    if (status.reads && read !== '') this.#report(`status says that reads work, but: ${read}`);
    if (status.writes && write !== '') this.#report(`status says that writes work, but: ${write}`);
    for (const [i, { name }] of serving.entries())
      if (queries[i] !== '') this.#report(`/serving of ${name} gives 200, but: ${queries[i]}`);
    if (!stopsWrites && write !== '')
      this.#report(`a majority is intact and connected, but: ${write}`);
    if (stopsWrites && write === '')
      this.#report('a write was acknowledged although no majority can store it');
  }

  /** Stops a voter if the signals allow that. An unharmed one is preferred, since its loss weighs most. */
  async #checkTolerance(harmed: readonly Machine[]): Promise<void> {
    const { status, ready } = await this.#observer.signals();
    const canSurvive = status.summary.includes('can survive');
    const machines = shuffled(this.#random, this.#fleet.machines);
    const allowed = machines.filter(
      (machine) =>
        canSurvive || machines.every((other) => other === machine || ready.includes(other)),
    );
    const victim = allowed.find((machine) => !harmed.includes(machine)) ?? allowed.at(0);
    const claim = canSurvive
      ? `status says "${status.summary}"`
      : '/readyz of the others gives 200';
    if (victim !== undefined) await this.#expectSurvival(victim, claim);
  }

  async #expectSurvival(victim: Machine, claim: string): Promise<void> {
    this.#say(`  ${victim.name} is killed`);
    await victim.process.stop('SIGKILL');
    let failure = '';
    const works = async (): Promise<boolean> => {
      failure = (await this.#observer.write()) || (await this.#observer.read());
      return failure === '';
    };
    await eventually('reads and writes', FAILOVER_MS, works).catch(() =>
      this.#report(`${claim}, but without ${victim.name}: ${failure}`),
    );
  }

  async #awaitHealth(): Promise<void> {
    await eventually(`health after ${this.#round}`, RECOVERY_MS, async () => {
      const write = await this.#observer.write();
      const signals = await this.#observer.signals();
      if (!this.#isHealthy(signals)) throw new Error(signalsText(signals));
      if (write !== '') throw new Error(write);
      return signals.status.members.every(({ lag }) => lag === 0);
    });
  }

  #isHealthy({ status, serving, ready }: Signals): boolean {
    const { length } = this.#fleet.machines;
    return (
      status.ok &&
      status.summary.includes('can survive') &&
      serving.length === length &&
      ready.length === length
    );
  }

  async #term(): Promise<number> {
    const states = await Promise.all(
      this.#fleet.machines.map((machine) => this.#fleet.status(machine)),
    );
    return Math.max(...states.map((state) => state?.term ?? 0));
  }

  #report(finding: string): void {
    this.#say(`  WRONG: ${finding}`);
    this.#fleet.report(`${this.#round}: ${finding}`);
  }
}

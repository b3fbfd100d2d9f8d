import type { ClusterHealth } from '../../../src/health/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { SimulatedProcess } from '../world/process.ts';
import type { Deployment } from './deployment.ts';
import {
  type Claim,
  expectMarker,
  expectRead,
  expectWrite,
  PROBED_DATABASE,
  writeMarker,
} from './probes.ts';

/** The signals must be true once a fault has lasted this long. */
export const NOTICE_MS = 15_000;
/** Time for members to catch up and get their roles back after a repair. */
const RECOVERY_MS = 30_000;
/** Time for a write to reach all replicas, and for a member that was just demoted to find that out. */
const SPREAD_MS = 7_000;
const POLL_MS = 500;

/** Tries out what the product says about itself. The rules are explained in DESIGN.md. */
export class Oracle {
  readonly #deployment: Deployment;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** QUIET: nothing is called unhealthy during this time. */
  async expectQuiet(durationMs: number): Promise<void> {
    await this.#poll(durationMs, async () => {
      const [complaint] = await this.#complaints();
      if (complaint !== undefined) throw new Violation('QUIET', `without a fault, ${complaint}`);
    });
  }

  /** QUIET: all complaints end. */
  async expectRecovery(): Promise<void> {
    const { world } = this.#deployment;
    const deadline = world.scheduler.now() + RECOVERY_MS;
    for (;;) {
      const [complaint] = await this.#complaints();
      if (complaint === undefined) return;
      if (world.scheduler.now() > deadline) {
        throw new Violation('QUIET', `${RECOVERY_MS} ms after the last fault, ${complaint}`);
      }
      await world.sleep(POLL_MS);
    }
  }

  /** NEWEST: without faults, the reads of every serving instance reach the newest write. */
  async expectNewestWrite(): Promise<void> {
    const { world, remote, instances } = this.#deployment;
    const marker = Math.round(world.scheduler.now());
    await world.persist(() => writeMarker(remote, marker));
    await world.sleep(SPREAD_MS);
    const serving = instances.filter((instance) => instance.whyNotServing() === '');
    const probes = serving.map(({ member, database }) => {
      const text = `/serving passes on the ${member.node?.status().memberRole} ${member.address}`;
      return expectMarker(database, marker, { rule: 'NEWEST', text });
    });
    await Promise.all(probes);
  }

  /** STEADY: during this time no election begins, and the load balancer keeps an instance. */
  async expectSteady(durationMs: number): Promise<void> {
    const { world, instances } = this.#deployment;
    const highestTerm = (): number =>
      Math.max(...instances.map(({ member }) => member.node?.status().term ?? 0));
    const term = highestTerm();
    let isPaused = false;
    await this.#poll(durationMs, async () => {
      if (highestTerm() > term) throw new Violation('STEADY', 'a delay has caused an election');
      // A paused process answers nobody. Afterwards it needs a round trip to learn that it has missed nothing.
      const wasPaused = isPaused;
      isPaused = instances.some(({ member }) => world.network.standstill(member.address) > 0);
      if (isPaused || wasPaused) return;
      const reasons = instances.map((instance) => instance.whyNotServing());
      if (!reasons.includes('')) {
        throw new Violation('STEADY', `/serving fails everywhere: ${reasons.join('; ')}`);
      }
    });
  }

  /** WORKS, SERVING and MAJORITY. The members in `intact` have no fault, and reach each other. */
  async checkService(intact: readonly SimulatedProcess[]): Promise<void> {
    const deployment = this.#deployment;
    const health = await deployment.status();
    deployment.world.note(`status: ${health.summary}`);
    const probes = [this.#probe({ rule: 'WORKS', text: saying(health) }, health)];
    for (const instance of deployment.instances) {
      const claim = { rule: 'SERVING', text: `/serving passes on ${instance.member.address}` };
      const read = (): Promise<void> => expectRead(instance.database, claim, deployment.probeMs);
      if (instance.whyNotServing() === '') probes.push(read());
      else if (deployment.world.profile.relays !== undefined)
        probes.push(instance.isServing().then((serves) => (serves ? read() : undefined)));
    }
    if (deployment.marginOf(intact) >= 0) {
      const claim = { rule: 'MAJORITY', text: 'a majority is intact and connected' };
      probes.push(expectWrite(deployment.remote, claim, deployment.probeMs));
    }
    await Promise.all(probes);
  }

  /** SURVIVES and READY: stops as many voters as a signal allows. Intact ones go first, since they are missed most. */
  async checkTolerance(intact: readonly SimulatedProcess[]): Promise<void> {
    const deployment = this.#deployment;
    const health = await deployment.status();
    const byStatus = Number(/can survive (\d+)/.exec(health.summary)?.[1] ?? 0);
    const ready = deployment.instances.filter((instance) => instance.whyNotReady() === '');
    const byReadiness = deployment.marginOf(ready.map(({ member }) => member));
    const claim =
      byStatus >= byReadiness
        ? { rule: 'SURVIVES', text: saying(health) }
        : { rule: 'READY', text: `/readyz passes on ${ready.map(({ member }) => member.address)}` };
    const failures = Math.max(byStatus, byReadiness);
    if (failures > 0) await this.expectSurvival(failures, intact, claim);
  }

  /** Stops this many voters, of `preferred` if possible, and expects reads and writes to work without them. */
  async expectSurvival(
    failures: number,
    preferred: readonly SimulatedProcess[],
    { rule, text }: Claim,
  ): Promise<void> {
    const { world, voters, pick } = this.#deployment;
    const stopped: string[] = [];
    while (stopped.length < failures) {
      const running = voters.filter((voter) => voter.running);
      const first = running.filter((voter) => preferred.includes(voter));
      const voter = pick(...(first.length > 0 ? first : running));
      const isSilent = pick(false, true);
      world.say(`${voter.address} ${isSilent ? 'vanishes' : 'is killed'}, because ${text}`);
      if (isSilent) voter.vanish();
      else voter.stop(false);
      stopped.push(voter.address);
    }
    const claim = { rule, text: `${text}, so ${stopped.join(' and ')} stopped` };
    await this.#probe(claim, { reads: true, writes: true });
  }

  async #probe(claim: Claim, works: Pick<ClusterHealth, 'reads' | 'writes'>): Promise<void> {
    const { probeMs } = this.#deployment;
    await this.#deployment.withNewClient((client) => {
      const database = client.database(PROBED_DATABASE);
      return Promise.all([
        works.reads && expectRead(database, claim, probeMs),
        works.writes && expectWrite(database, claim, probeMs),
      ]);
    });
  }

  async #complaints(): Promise<string[]> {
    const { world } = this.#deployment;
    const askedAt = world.scheduler.now();
    const health = await this.#deployment.status();
    const complaints = health.members.flatMap(({ address, problem }) =>
      problem === undefined ? [] : `status says that ${address} ${problem}`,
    );
    const blamesStalledClient = [...world.stalledUntil].some(
      ([host, until]) => askedAt < until && health.summary.includes(`BLOCKED: ${host} holds`),
    );
    const isRight = (health.ok || blamesStalledClient) && health.summary.includes('can survive');
    if (!isRight) complaints.push(saying(health));
    for (const instance of this.#deployment.instances) {
      const reason = instance.whyNotServing() || instance.whyNotReady();
      if (reason !== '') complaints.push(`${instance.member.address} fails a check: ${reason}`);
    }
    return complaints;
  }

  async #poll(durationMs: number, check: () => Promise<void>): Promise<void> {
    const { world } = this.#deployment;
    const end = world.scheduler.now() + durationMs;
    while (world.scheduler.now() < end) {
      await world.sleep(POLL_MS);
      await check();
    }
  }
}

function saying({ summary }: ClusterHealth): string {
  return `status says "${summary}"`;
}

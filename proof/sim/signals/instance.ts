import { MemberReadiness, RoleManager } from '../../../src/app/index.ts';
import { createClient, type Database } from '../../../src/client/index.ts';
import { type Readiness, whyNotReady } from '../../../src/common/base/index.ts';
import { nodeReadiness } from '../../../src/health/index.ts';
import type { Trial } from '../profile/trial.ts';
import { expectQuorateError } from '../workloads/index.ts';
import type { SimulatedProcess, StartedNode } from '../world/process.ts';
import { HostingProgram } from '../world/program.ts';
import type { World } from '../world/world.ts';
import { PROBED_DATABASE, WRITE } from './probes.ts';

/** Longest pause between two writes of an instance under light load. */
const LIGHT_PAUSE_MS = 2_000;
const DIAL_MS = 1_000;

/** An instance of an application, put together around one life of its node as `startNode` does it. */
export class Instance {
  readonly member: SimulatedProcess;
  readonly database: Database;
  readonly #started: StartedNode;
  readonly #readiness: MemberReadiness;
  #isWriting: boolean;

  constructor(world: World, trial: Trial, member: SimulatedProcess, started: StartedNode) {
    const { network, clock, random } = started;
    const { scheduler, invariants, fleet, profile } = world;
    const { address } = member;
    const failed = (error: unknown): void => {
      if (clock.alive) world.fail(error);
    };
    const program = new HostingProgram(member, { scheduler, network, random, invariants, failed });
    void clock.killed.then(() => program.clock.kill());
    // The node that has created a cluster is usually started without the addresses of the others.
    const servers = trial.spares > 0 && member === fleet.processes[0] ? [] : fleet.addresses;
    this.member = member;
    this.#started = started;
    const client = createClient({
      usesRelays: profile.relays !== undefined,
      network,
      clock,
      random,
      servers,
      inProcess: program,
      member: member.id,
      localServer: { address, dial: () => network.dial(address, DIAL_MS) },
    });
    this.database = client.database(PROBED_DATABASE);
    this.#readiness = new MemberReadiness(client.cluster, clock);
    if (trial.managesRoles) {
      const roles = { voters: profile.nodes, standbys: trial.standBys };
      // A longer status would change the recorded seeds of the other scenarios.
      if (trial.scenario.kind === 'drain')
        started.node.profile = { version: '', startedAt: 0, startFlags: [], wantedRoles: roles };
      new RoleManager(started, roles, false, servers).start();
    }
    this.#isWriting = trial.load !== 'idle';
    this.#write(trial.load === 'full' ? 0 : LIGHT_PAUSE_MS).catch(failed);
  }

  get isRunning(): boolean {
    return this.#started.clock.alive;
  }

  /** Whether `/serving` passes, perhaps only thanks to a relay. */
  async isServing(): Promise<boolean> {
    const asked = this.#readiness.of(this.#started.node.status());
    const readiness = await Promise.race([asked, this.#started.clock.killed]);
    return readiness?.state === 'serving';
  }

  /** The answer of `/available`; '' = 200. */
  async whyUnavailable(): Promise<string> {
    const status = this.#started.node.status();
    return this.#readiness.whyUnavailable(status, await this.#readiness.of(status));
  }

  /** The answer of `/serving` without a relay; '' = 200. */
  whyNotServing(): string {
    return this.#ask().reason;
  }

  /** The answer of `/readyz`; '' = 200. */
  whyNotReady(): string {
    return whyNotReady(this.#ask());
  }

  stopWriting(): void {
    this.#isWriting = false;
  }

  #ask(): Readiness {
    return nodeReadiness(this.#started.node.status());
  }

  async #write(longestPauseMs: number): Promise<void> {
    const { clock, random } = this.#started;
    while (this.#isWriting) {
      await new Promise<void>((resolve) => clock.after(random.float() * longestPauseMs, resolve));
      const write =
        random.float() < 0.5
          ? this.database.execute(WRITE)
          : this.database.transaction((transaction) => transaction.execute(WRITE));
      await write.catch(expectQuorateError);
    }
  }
}

import { randomBelow } from '../../../../src/common/base/index.ts';
import { around } from '../../profile/fault-plan.ts';
import { isFaultless } from '../../profile/profile.ts';
import { Fleet } from '../fleet.ts';
import { LogFormats } from '../log-formats.ts';
import type { Environment } from '../process.ts';
import { GRACEFUL, OF_THE_REPLICA, type ReplicaFaults, strike, WITH_THE_LEADER } from './faults.ts';
import type { ReplicaWorld } from './replica-world.ts';
import { ReplicaSlot } from './slot.ts';

/** Ids of replicas are above this one. */
const LAST_MEMBER_ID = 2000n;
/** Share of the applications that embed a replica. */
const EMBEDDED_SHARE = 0.5;

export interface ReplicaCounts {
  readonly starts: number;
  readonly leasedReads: number;
}

/** The replicas of a run, which come and go beside whatever else happens. There may be none. */
export class Replicas {
  readonly fleet: Fleet;
  readonly #world: ReplicaWorld;
  readonly #slots: readonly ReplicaSlot[];
  /** The last fault of each slot. */
  readonly #strikes = new Map<ReplicaSlot, Promise<void>>();
  #areFaultsOver = false;

  constructor(world: ReplicaWorld, environment: Environment, database: string) {
    const { profile } = world;
    const formats = profile.formats === 'wrong deltas' ? profile.formats : 'format 2';
    const own: Environment = {
      ...environment,
      random: world.stream('replica processes'),
      // A real replica waits for no sync.
      diskLatencyMs: { min: 0.05, max: 0.2 },
      isReticent: () => false,
      acceptsNodes: false,
      formats: new LogFormats(
        world.stream('replica log formats'),
        { ...profile, formats },
        LAST_MEMBER_ID + 1n,
      ),
    };
    this.#world = world;
    this.fleet = new Fleet(own, 0, LAST_MEMBER_ID);
    this.#slots = Array.from(
      { length: profile.replicas?.count ?? 0 },
      (_, i) => new ReplicaSlot(world, this.fleet, `replica-${i + 1}`, database),
    );
  }

  get counts(): ReplicaCounts {
    return {
      starts: this.#slots.reduce((sum, { starts }) => sum + starts, 0),
      leasedReads: this.#slots.reduce((sum, { leasedReads }) => sum + leasedReads, 0),
    };
  }

  /** Draws where the application at `host` runs; undefined = it embeds no replica. */
  slotOf(host: string): ReplicaSlot | undefined {
    const random = this.#world.stream(`replica of ${host}`);
    if (this.#slots.length === 0 || random.float() >= EMBEDDED_SHARE) return undefined;
    return this.#slots[
      isFaultless(this.#world.profile) ? 0 : randomBelow(random, this.#slots.length)
    ];
  }

  async start(): Promise<void> {
    await Promise.all(this.#slots.map((slot) => slot.start()));
  }

  beginFaults(): void {
    const { profile } = this.#world;
    if (profile.replicas === undefined) return;
    // A trial must know all faults of the members, and a migration beside fast writes needs a leader for some seconds.
    const sparesLeader = profile.trial !== undefined || profile.outrunsMigration === true;
    const allowed = sparesLeader ? OF_THE_REPLICA : WITH_THE_LEADER;
    // Without faults, no application may lose its replica.
    const faults = isFaultless(profile) ? GRACEFUL : allowed;
    for (const slot of this.#slots.slice(isFaultless(profile) ? 1 : 0)) {
      this.#disturb(slot, faults, profile.replicas.faultEveryMs).catch((error: unknown) =>
        this.#world.fail(error),
      );
    }
  }

  /** Resolves when each slot has a replica, which stays. */
  async endFaults(): Promise<void> {
    this.#areFaultsOver = true;
    for (const { disk } of this.fleet.processes) disk.relieve();
    await Promise.all(this.#strikes.values());
  }

  async #disturb(slot: ReplicaSlot, faults: ReplicaFaults, everyMs: number): Promise<void> {
    const world = this.#world;
    const random = world.stream(`faults of ${slot.address}`);
    for (;;) {
      await world.sleep(around(random, everyMs));
      // A frozen process cannot close.
      await world.sleep(world.network.standstill(slot.machine.address));
      if (this.#areFaultsOver) return;
      const struck = strike(faults, { world, slot, random });
      this.#strikes.set(slot, struck);
      await struck;
    }
  }
}

import { type Random, randomBelow } from '../../../../src/common/base/index.ts';
import { around } from '../../profile/fault-plan.ts';
import { routesOf } from '../../twins/bottlenecks.ts';
import { betweenMagnitudes } from '../../twins/statement-times.ts';
import { cutOrBlackhole, drawPartition, isolate } from '../partitions.ts';
import type { ReplicaWorld } from './replica-world.ts';
import type { ReplicaSlot } from './slot.ts';

/** Mean time until the next replica starts. */
const GAP_MS = 300;
/** Some faults last long enough for the leader to forget the replica. */
const DURATION_MS = { least: 100, most: 14_000 };

interface Scene {
  readonly world: ReplicaWorld;
  readonly slot: ReplicaSlot;
  readonly random: Random;
}

/** Faults by name. Each resolves when the slot has a replica again, and may last beyond that. */
export type ReplicaFaults = Readonly<Record<string, (scene: Scene) => Promise<void> | void>>;

export const GRACEFUL: ReplicaFaults = {
  close: async (scene) => {
    await scene.slot.close();
    await startNext(scene);
  },
};

export const OF_THE_REPLICA: ReplicaFaults = {
  ...GRACEFUL,
  kill: (scene) => {
    scene.slot.kill(scene.random.float() < 0.5);
    return startNext(scene);
  },
  freeze: ({ world, slot, random }) => slot.machine.pause(world.scheduler.now() + duration(random)),
  'slow disk': (scene) =>
    endLater(scene, scene.slot.machine.disk.slowDown(betweenMagnitudes(scene.random, 5, 300))),
  'full or hung disk': (scene) => {
    const { disk } = scene.slot.machine;
    endLater(scene, scene.random.float() < 0.5 ? disk.fillUp(disk.usedBytes) : disk.hang('all'));
  },
  'narrow link': (scene) => {
    const bytesPerMs = betweenMagnitudes(scene.random, 30, 3000);
    endLater(scene, scene.world.network.narrow(routesOf(scene.slot.machine.address), bytesPerMs));
  },
  'new IP address': ({ world: { network, fleet }, slot }) => {
    network.strand((from, to) => from === slot.machine.address && fleet.addresses.includes(to));
  },
  partition: (scene) => {
    const { address } = scene.slot.machine;
    const cuts = drawPartition(scene.random, [address, ...scene.world.fleet.addresses]);
    const own = cuts.filter((hosts) => hosts.includes(address));
    endLater(scene, cutOrBlackhole(scene.world.network, scene.random, own));
  },
};

/** These also let another leader commit while the replica hears nothing of it (R13, R14, M37). */
export const WITH_THE_LEADER: ReplicaFaults = {
  ...OF_THE_REPLICA,
  'partition with the leader': (scene) => {
    const { fleet, scheduler, profile } = scene.world;
    const side = [scene.slot.machine.address, ...(fleet.leader ? [fleet.leader.address] : [])];
    const others = fleet.addresses.filter((address) => !side.includes(address));
    const cuts = side.flatMap((address) => isolate(others, address));
    scheduler.after(
      around(scene.random, 3 * profile.electionTimeoutMs),
      cutOrBlackhole(scene.world.network, scene.random, cuts),
    );
  },
  'partition during a handover': (scene) => {
    const { fleet, admin } = scene.world;
    endLater(
      scene,
      cutOrBlackhole(
        scene.world.network,
        scene.random,
        isolate(fleet.addresses, scene.slot.machine.address),
      ),
    );
    admin.cluster.transfer(undefined, { timeoutMs: 2000 }).catch(() => undefined);
  },
};

/** Draws one of the faults, and carries it out. */
export async function strike(faults: ReplicaFaults, scene: Scene): Promise<void> {
  const names = Object.keys(faults);
  const name = names[randomBelow(scene.random, names.length)];
  scene.world.say(`fault of ${scene.slot.machine.address}: ${name}`);
  await faults[name](scene);
}

async function startNext({ world, slot, random }: Scene): Promise<void> {
  await world.sleep(around(random, GAP_MS));
  await slot.start();
}

function duration(random: Random): number {
  return betweenMagnitudes(random, DURATION_MS.least, DURATION_MS.most);
}

function endLater({ world, random }: Scene, end: () => void): void {
  world.scheduler.after(duration(random), end);
}

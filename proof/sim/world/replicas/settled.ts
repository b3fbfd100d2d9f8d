import { Violation } from '../../invariants/violation.ts';
import type { World } from '../world.ts';

/** A replica whose copies were futile pauses for a minute. */
const SETTLE_MS = 90_000;
const LOOK_MS = 250;

/**
 * Call this when the faults have ended. Each replica must become current, with the pages of the members, and those that
 * have gone must be forgotten. Under a leader that serves no replicas, each must say that it forwards.
 */
export async function checkReplicasSettle(world: World): Promise<void> {
  const deadline = world.scheduler.now() + SETTLE_MS;
  for (let problem = findProblem(world); problem !== undefined; problem = findProblem(world)) {
    if (world.scheduler.now() > deadline) throw new Violation('LIVE', problem);
    await world.sleep(LOOK_MS);
  }
  if (world.fleet.leader?.servesReplicas) await world.agree(world.replicas.fleet.processes);
}

function findProblem({ fleet, replicas }: World): string | undefined {
  const { leader } = fleet;
  if (leader === undefined) return 'the replicas have no leader';
  const running = replicas.fleet.processes;
  const expected = leader.servesReplicas ? 'current' : 'forwarding';
  for (const { id, node } of running) {
    const report = node?.status().replica;
    if (report?.state !== expected)
      return `replica ${id} is ${report?.state} instead of ${expected}: ${report?.reason}`;
  }
  for (const member of fleet.processes) {
    const listed = idsOf(member.node?.status().replicas ?? []);
    const fed = idsOf(member === leader && leader.servesReplicas ? running : []);
    if (listed !== fed) return `${member.id} lists the replicas [${listed}] instead of [${fed}]`;
  }
  return undefined;
}

function idsOf(nodes: readonly { readonly id: bigint }[]): string {
  return nodes
    .map(({ id }) => id)
    .sort()
    .join();
}

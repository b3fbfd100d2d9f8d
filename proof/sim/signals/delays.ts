import { must } from '../../../src/common/base/index.ts';
import type { Delay } from '../profile/trial.ts';
import { expectQuorateError } from '../workloads/index.ts';
import type { Deployment } from './deployment.ts';
import { NOTICE_MS } from './oracle.ts';
import { probeMs, WRITE } from './probes.ts';

/** Begins a delay. Those of disks last until the repair, and the others end before `NOTICE_MS`. */
export function beginDelay(deployment: Deployment, delay: Delay): void {
  const { world, pick, random, remote } = deployment;
  const { processes } = world.fleet;
  const leader = must(world.fleet.leader);
  const durationMs = Math.round(NOTICE_MS * (0.3 + 0.6 * random.float()));
  switch (delay) {
    case 'slow-disk': {
      const longestMs = pick(100, 300, 1000);
      deployment.probeMs = probeMs(longestMs);
      for (const { address, disk } of pick(processes, [leader], [pick(...processes)])) {
        world.say(`fault: ${delay} ${address}, up to ${longestMs} ms for each call`);
        disk.slowDown(longestMs / world.profile.diskLatencyMs.max);
      }
      return;
    }
    case 'long-statement':
      world.say(`fault: ${delay} ${leader.address}, ${durationMs} ms`);
      leader.statementTimes.sql.slowDownNext({ ms: durationMs });
      remote
        .executeMultiple(WRITE)
        .catch(expectQuorateError)
        .catch((error: unknown) => world.fail(error));
      return;
    case 'all-disks-stall': {
      const scope = pick('all', 'syncs');
      world.say(`fault: ${delay}, ${scope}`);
      for (const { disk } of processes) disk.hang(scope);
      return;
    }
    case 'all-pause':
      world.say(`fault: ${delay}, ${durationMs} ms`);
      for (const member of processes) member.pause(world.scheduler.now() + durationMs);
      return;
  }
}

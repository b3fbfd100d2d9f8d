import { must } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import { routesOf } from '../twins/bottlenecks.ts';
import type { Deployment } from './deployment.ts';
import type { Oracle } from './oracle.ts';

const MISSED_WRITE = 'INSERT OR REPLACE INTO probes VALUES (?, randomblob(20000))';
const POLL_MS = 20;
/** Under load a member may never catch up over a narrow link, so the link is repaired after this time. */
const NARROW_MS = 20_000;
const CATCH_UP_MS = 60_000;

/** READY: restarts a voter that has missed writes, and stops the next ones the moment that its `/readyz` passes. */
export async function restartInTurn(deployment: Deployment, oracle: Oracle): Promise<void> {
  const { world, pick, remote, voters } = deployment;
  const { scheduler, network, fleet } = world;
  const member = pick(...voters);
  const [writes, bytesPerMs] = [pick(1, 10, 40), pick(60, 250, 10_000)];
  world.say(`${member.address} misses ${writes} writes, and gets ${bytesPerMs} bytes per ms`);
  member.stop(pick(false, true));
  for (let id = 1; id <= writes; id++) {
    await world.persist(() => remote.execute(MISSED_WRITE, [id]));
  }
  const missed = world.invariants.highestCommitted;
  scheduler.after(NARROW_MS, network.narrow(routesOf(member.address), bytesPerMs));
  await member.start('resume');

  const instance = must(deployment.instances.find((each) => each.member === member));
  const deadline = scheduler.now() + CATCH_UP_MS;
  while (instance.whyNotReady() !== '') {
    if (scheduler.now() > deadline) {
      throw new Violation('QUIET', `${member.address} never gets ready: ${instance.whyNotReady()}`);
    }
    await world.sleep(POLL_MS);
  }
  const text = `/readyz passes on ${member.address}`;
  const { applied } = must(member.node).status();
  if (deployment.voters.includes(member) && applied < missed) {
    throw new Violation('READY', `${text}, which has applied ${applied} of ${missed} entries`);
  }
  const others = fleet.processes.filter((other) => other !== member);
  const failures = deployment.marginOf(fleet.processes);
  await oracle.expectSurvival(failures, others, { rule: 'READY', text });
}

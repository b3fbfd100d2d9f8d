import { joinCluster } from '../../../src/app/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { Outage } from '../profile/trial.ts';
import { routesOf } from '../twins/bottlenecks.ts';
import type { SimulatedProcess } from '../world/process.ts';
import type { Deployment } from './deployment.ts';
import { NOTICE_MS } from './oracle.ts';
import { beginOutage } from './outages.ts';
import { expectWrite } from './probes.ts';

const EVICTIONS = 3;
const DATA = 'INSERT OR REPLACE INTO probes VALUES (?, randomblob(20000))';
const POLL_MS = 50;
/** Under load a member may never catch up over a narrow link, so the link is repaired after this time. */
const NARROW_MS = 15_000;
/** Nor may it catch up under a load that saturates the disks, so that ends after this time. */
const FULL_LOAD_MS = 30_000;
const ROLLOUT_STEP_MS = 60_000;

/**
 * DRAIN: evicts members as the example's disruption budget allows it, namely the moment that all others pass
 * `/available`. Most return with an empty disk. Then it tries once more during `outage`.
 */
export async function drainInTurn(deployment: Deployment, outage: Outage): Promise<void> {
  const { world, pick, remote } = deployment;
  for (let id = pick(1, 10, 30); id > 0; id--)
    await world.persist(() => remote.execute(DATA, [id]));
  for (let i = 0; i < EVICTIONS; i++) {
    const member = pick(...deployment.voters, ...world.fleet.processes);
    await evict(deployment, member);
    const repair = world.network.narrow(routesOf(member.address), pick(60, 250, 10_000));
    world.scheduler.after(NARROW_MS, repair);
    if (pick(true, true, false)) await startEmpty(deployment, member);
    else await member.start('resume');
    await untilAllAvailable(deployment);
  }
  const faulty = beginOutage(deployment, outage, world.fleet.processes);
  await world.sleep(NOTICE_MS);
  const member = pick(...deployment.voters.filter((voter) => voter !== faulty));
  const complaints = await complaintsOf(deployment, member);
  if (complaints.length === 0) await evict(deployment, member);
  else world.say(`${member.address} is not evicted, because ${complaints[0]}`);
}

async function evict(
  { world, remote, probeMs }: Deployment,
  member: SimulatedProcess,
): Promise<void> {
  const text = `/available passes on all others, so ${member.address} is evicted`;
  world.say(text);
  member.stop(false);
  await expectWrite(remote, { rule: 'DRAIN', text }, probeMs);
}

/** Replaces a machine. The new one joins as `quorate start` does, under a new id. */
async function startEmpty(deployment: Deployment, former: SimulatedProcess): Promise<void> {
  const { fleet } = deployment.world;
  deployment.world.say(`${former.address} returns with an empty disk`);
  fleet.scrap(former);
  const member = fleet.create(former.address);
  const { id, address } = member;
  member.onStarted = (started) => {
    deployment.runInstance(member, started);
    joinCluster(started, started.network, { id, address }, fleet.addresses);
  };
  await member.start('wait');
}

async function untilAllAvailable(deployment: Deployment): Promise<void> {
  const { world } = deployment;
  const beganAt = world.scheduler.now();
  for (; ; await world.sleep(POLL_MS)) {
    const [complaint] = await complaintsOf(deployment);
    if (complaint === undefined) return;
    const waitedMs = world.scheduler.now() - beganAt;
    if (waitedMs > FULL_LOAD_MS && deployment.trial.load === 'full')
      for (const instance of deployment.instances) instance.stopWriting();
    if (waitedMs > ROLLOUT_STEP_MS)
      throw new Violation('QUIET', `the drain waits for ever, because ${complaint}`);
  }
}

/** Probes all members but one. */
async function complaintsOf(deployment: Deployment, except?: SimulatedProcess): Promise<string[]> {
  const members = deployment.world.fleet.processes.filter((member) => member !== except);
  const probes = members.map(async (member) => {
    const instance = deployment.instances.find((each) => each.member === member);
    const reason = (await instance?.whyUnavailable()) ?? 'it is down';
    return reason === '' ? [] : [`${member.address} fails /available: ${reason}`];
  });
  return (await Promise.all(probes)).flat();
}

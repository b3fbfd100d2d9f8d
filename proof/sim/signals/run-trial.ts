import type { Delay, Outage, Trial } from '../profile/trial.ts';
import type { World } from '../world/world.ts';
import { beginDelay } from './delays.ts';
import { demoteOne } from './demotion.ts';
import { Deployment } from './deployment.ts';
import { NOTICE_MS, Oracle } from './oracle.ts';
import { drainInTurn } from './orchestrator.ts';
import { beginOutage } from './outages.ts';
import { restartInTurn } from './rolling-restart.ts';

/** Longer than any evidence of health stays fresh. */
const QUIET_MS = 7_000;
/** The end of a delay must cause no election either. */
const AFTERMATH_MS = 3_000;
/** Longest time between two outages. */
const APART_MS = 8_000;

/** Takes a formed cluster through a time without faults, one scenario, and its repair. Rejects with a Violation. */
export async function runTrial(world: World, trial: Trial): Promise<void> {
  const deployment = new Deployment(world, trial);
  const oracle = new Oracle(deployment);
  const { scenario } = trial;
  await deployment.start();
  await oracle.expectRecovery();
  if (trial.spares > 0) {
    await demoteOne(deployment);
    await oracle.expectRecovery();
    await oracle.expectNewestWrite();
  }
  await oracle.expectQuiet(QUIET_MS);
  if (scenario.kind === 'outages') await underOutages(deployment, oracle, scenario.outages);
  else if (scenario.kind === 'delay') await underDelay(deployment, oracle, scenario.delay);
  else if (scenario.kind === 'drain') await drainInTurn(deployment, scenario.outage);
  else await restartInTurn(deployment, oracle);
  await deployment.repair();
  await oracle.expectRecovery();
  for (const instance of deployment.instances) instance.stopWriting();
  await oracle.expectNewestWrite();
}

async function underOutages(
  deployment: Deployment,
  oracle: Oracle,
  outages: readonly Outage[],
): Promise<void> {
  const { world, random } = deployment;
  let intact = world.fleet.processes;
  for (const [i, outage] of outages.entries()) {
    if (i > 0) await world.sleep(random.float() * APART_MS);
    const victim = beginOutage(deployment, outage, intact);
    intact = intact.filter((member) => member !== victim);
  }
  await world.sleep(NOTICE_MS);
  await oracle.checkService(intact);
  await oracle.checkTolerance(intact);
}

async function underDelay(deployment: Deployment, oracle: Oracle, delay: Delay): Promise<void> {
  const intact = delay === 'all-disks-stall' ? [] : deployment.world.fleet.processes;
  beginDelay(deployment, delay);
  await oracle.expectSteady(NOTICE_MS);
  await oracle.checkService(intact);
  if (deployment.pick(true, false)) await oracle.checkTolerance(intact);
  else await Promise.all([oracle.expectSteady(AFTERMATH_MS), deployment.repair()]);
}

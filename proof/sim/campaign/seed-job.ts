import process from 'node:process';
import { inspect } from 'node:util';
import type { ProfileName } from '../profile/profile.ts';
import type { Reduction } from '../profile/reduction.ts';
import { type RunOptions, runSeed } from '../run.ts';
import type { Platform } from '../world/world.ts';
import type { SeedResult } from './campaign.ts';
import { releasedCode } from './released-code.ts';
import { strayErrors } from './stray-errors.ts';
import { symptomOf } from './symptom.ts';

/** A seed to run, in the form in which another process gets it. */
export interface SeedJob {
  readonly seed: number;
  readonly hours: number;
  readonly profile: ProfileName;
  readonly reduction: Reduction;
  readonly twice: boolean;
  /** Whether some members begin with the code of the previous release. */
  readonly released?: boolean;
}

/** What a run needs of the platform; `sabotage` is for tests. */
type Surroundings = Platform & Pick<RunOptions, 'sabotage'>;

/**
 * Runs one seed and returns the result. Never rejects. An error that is thrown where nobody awaits it fails this seed,
 * and no other.
 */
export async function runJob(
  job: SeedJob,
  platform: Surroundings,
  trace?: (line: string) => void,
): Promise<SeedResult> {
  const results: SeedResult[] = [];
  const stray = await strayErrors(async () => {
    results.push(await runAwaited(job, platform, trace));
  });
  const [result] = results;
  // A failed run often leaves rejected promises behind. The first error is the one to report.
  if (stray.length === 0 || result.kind === 'failed') return result;
  const [error] = stray;
  const now = result.report.simulatedMs.toFixed(3);
  trace?.(`${now} world note the run fails: thrown where nobody awaits it: ${error}`);
  return failed(job, error, Number.POSITIVE_INFINITY);
}

function failed(job: SeedJob, error: unknown, atMs: number): SeedResult {
  const { seed, profile } = job;
  const failure = { symptom: symptomOf(error), atMs };
  return { kind: 'failed', profile, seed, error: inspect(error), failure };
}

async function runAwaited(
  job: SeedJob,
  platform: Surroundings,
  trace?: (line: string) => void,
): Promise<SeedResult> {
  const { seed, hours, profile: profileName, reduction } = job;
  let atMs = 0;
  const failedAt = (sinceFaultsMs: number): void => {
    atMs = sinceFaultsMs;
  };
  try {
    const olderCode = job.released ? await releasedCode() : undefined;
    const options = { ...platform, seed, hours, profileName, reduction, failedAt, olderCode };
    const startedAt = process.cpuUsage();
    const report = await runSeed({ ...options, trace });
    const { user, system } = process.cpuUsage(startedAt);
    if (job.twice && (await runSeed(options)).traceHash !== report.traceHash) {
      throw new Error('two runs of one seed differ');
    }
    const cpuMs = (user + system) / 1000;
    return { kind: 'passed', profile: profileName, report, cpuMs };
  } catch (error) {
    return failed(job, error, atMs);
  }
}

import { printable } from '../common/base/index.ts';
import type { FailingJob } from '../common/metrics/index.ts';

/** The number of jobs that get a warning each. One job may fail in the databases of all tenants. */
const NAMED_MAX = 5;

/** Returns the warnings about the scheduled jobs that the leader knows to fail. */
export function jobWarnings(jobs: readonly FailingJob[] = []): string[] {
  const named = jobs.slice(0, NAMED_MAX).map(jobWarning);
  if (jobs.length <= NAMED_MAX) return named;
  const summary = `at least ${jobs.length} scheduled jobs are failing. The metric quorate_job_failed_runs lists them`;
  return [...named, summary];
}

function jobWarning({ database, name, failures, instance }: FailingJob): string {
  const runs = failures === 1 ? 'last run' : `last ${failures} runs`;
  const where = instance === '' ? '' : `. Its latest run began in ${instance}`;
  return `the scheduled job "${name}" in ${printable(database)} has failed in its ${runs}. Look for the error in the application's log${where}`;
}

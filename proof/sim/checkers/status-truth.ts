import { describeNamespace, type SchemaOverview } from '../../../src/migrations/index.ts';
import { Violation } from '../invariants/violation.ts';

/** The record of a migration that is not applied. */
export interface StoredJob {
  readonly attempts: number;
  readonly error: string;
  readonly done: number;
  /** Whether an online migration only keeps its complete copy up to date. */
  readonly isReady: boolean;
}

/** What the committed entries have made of the migrations, from one change until the next. */
export interface RolloutStep {
  readonly version: number;
  readonly applied: readonly string[];
  readonly jobs: Readonly<Record<string, StoredJob>>;
}

/** A status that was asked for at the step `from`, and answered at the step `to`. */
export interface Sighting {
  readonly from: number;
  readonly to: number;
  readonly overview: SchemaOverview;
}

const TARGET = { servers: '', database: '', tls: [] };

/** MI18: compares a status with the rollout, whose later steps show which attempts were running. Throws Violation. */
export function checkStatus(steps: readonly RolloutStep[], { from, to, overview }: Sighting): void {
  const [status] = overview.statuses;
  if (status === undefined) return;
  const { progress, problems } = describeNamespace(status, overview, TARGET);
  const during = Array.from({ length: to - from + 1 }, (_, i) => from + i);
  const refuse = (what: string): never => {
    const said = [...progress, ...problems.map(({ text }) => text)].join(' / ');
    throw new Violation('MI18', `at the steps ${from} to ${to}, the status ${what}: ${said}`);
  };
  if (!during.some((at) => steps[at].version === status.version))
    refuse(`has the version ${status.version}`);
  for (const { name } of status.running ?? []) {
    if (steps[from].applied.includes(name)) refuse(`says that ${name} runs, which is applied`);
  }
  for (const { name, error } of [...status.pending, ...(overview.failures ?? [])]) {
    const hasFailed = (at: number): boolean =>
      steps[at].jobs[name]?.error === error && !isRunning(steps, at, name);
    if (error !== '' && !during.some(hasFailed)) refuse(`says that ${name} has failed`);
  }
  for (const { name, error, done } of status.pending) {
    const jobs = during.map((at): StoredJob | undefined => steps[at].jobs[name]);
    if (!jobs.some((job) => (job?.done ?? 0) === done)) refuse(`has ${done} rows of ${name}`);
    if (error === '' && jobs.every((job) => job?.error && !isUnfinished(job)))
      refuse(`hides that ${name} has failed`);
    if (!during.every((at) => isAttemptRunning(steps, at, name))) continue;
    if (overview.waits.some(({ migration }) => migration === name))
      refuse(`says that ${name} waits`);
    if (!progress.some((line) => line.startsWith(`${name}: `))) refuse(`hides that ${name} runs`);
  }
}

function isRunning(steps: readonly RolloutStep[], at: number, name: string): boolean {
  const [before, job] = [steps[at - 1]?.jobs[name], steps[at].jobs[name]];
  const hasCopied = before !== undefined && job.done > before.done && !job.isReady;
  return hasCopied || isAttemptRunning(steps, at, name);
}

/** An attempt was running if it has later been applied, or was taken back because it had to wait or to go online. */
function isAttemptRunning(steps: readonly RolloutStep[], at: number, name: string): boolean {
  const job: StoredJob | undefined = steps[at].jobs[name];
  if (job === undefined || !isUnfinished(job)) return false;
  const next = steps.slice(at).find(({ jobs }) => {
    return jobs[name]?.attempts !== job.attempts || jobs[name].error !== job.error;
  });
  if (next?.applied.includes(name)) return true;
  return next?.jobs[name]?.attempts === job.attempts - 1 && next.jobs[name].error === '';
}

function isUnfinished({ error }: StoredJob): boolean {
  return error.includes('did not finish');
}

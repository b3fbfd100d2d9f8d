import { type Database, schemaAccess } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import type { DryRunReport, Trial } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { dryRunOf } from '../inspect/plan.ts';
import { asOperator } from '../operate.ts';
import { RecordedHistory } from '../recorded.ts';
import type { Instance } from './reconciliation.ts';

/** Time limit of the dry run of one database. */
export const DRY_RUN_MS = 3_600_000;
/** Pause before a dry run is requested again after a temporary error, as when the node is busy with another. */
const RETRY_MS = 250;
const TOO_SLOW = new Set(['TIMEOUT', 'SNAPSHOT_TOO_OLD']);

type TrialResult = Pick<Trial, 'outcome' | 'text' | 'outageMs'>;

/**
 * Dry-runs the pending migrations on the instance's database, and on all that match `pattern` and so follow it. Ends at
 * the first failure. Throws QuorateError.
 */
export async function runTrial(
  instance: Instance,
  migrations: Migrations,
  pattern: string | undefined,
): Promise<TrialResult> {
  const { database, observer, closing } = instance;
  // A replica that lags may lack the very rows on which a migration fails.
  const call = {
    consistency: 'linearizable',
    timeoutMs: DRY_RUN_MS,
    signal: closing.signal,
  } as const;
  const tryOn = async (target: Database, list: Migrations): Promise<TrialResult> => {
    const report = await dryRunOf(target, list, call);
    return { ...trialResultOf(report, list), outageMs: estimateOutageMs(report, list) };
  };
  let result = await patiently(instance, () => tryOn(observer, migrations));
  if (pattern === undefined || result.outcome === 'failed') return result;
  const access = schemaAccess(database);
  // A request waits for the template, and then for its own database.
  let longestMs = 0;
  for (const name of await access.context.cluster().databases(pattern, { signal: call.signal })) {
    if (name === database.name) continue;
    const tenant = access.observer(name);
    asOperator(tenant);
    const {
      outcome,
      text,
      outageMs = 0,
    } = await patiently(instance, async () => {
      // The database may have recorded other kinds and checksums than its template.
      const lists = [migrations];
      await new RecordedHistory(tenant).syncLists(lists, true, call);
      return await tryOn(tenant, lists[0]);
    }).finally(() => tenant.close());
    longestMs = Math.max(longestMs, outageMs);
    const isWorse = outcome !== 'passed' || (text !== '' && result.text === '');
    if (isWorse) result = { outcome, text: `database ${name}: ${text}` };
    if (outcome === 'failed') return result;
  }
  return { ...result, outageMs: (result.outageMs ?? 0) + longestMs };
}

/** Whether a dry run has ended with an error that another attempt would probably meet again. */
function cannotFinish({ code, retryable }: QuorateError): boolean {
  return TOO_SLOW.has(code) || !(retryable || code === 'REHEARSAL_BUSY');
}

/** Repeats one dry run after temporary errors, so that they do not restart a pass over many databases. */
async function patiently(
  { clock, closing }: Instance,
  attempt: () => Promise<TrialResult>,
): Promise<TrialResult> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof QuorateError) || closing.signal.aborted) throw error;
      if (cannotFinish(error)) return { outcome: 'unknown', text: error.message };
    }
    await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
  }
}

/** Estimates the downtime in ms: how long the migrations that the instance needs take, with pauses between batches. */
function estimateOutageMs({ migrations }: DryRunReport, declared: Migrations): number {
  const { program } = declared;
  const times = migrations.map(({ name, ms, stallMs, batches }) => {
    if ((program.ordinal(name) ?? Number.POSITIVE_INFINITY) > program.min) return 0;
    if (batches === 0) return stallMs;
    const own = declared.step(name);
    return ms + (own?.step === 'batch' && own.pauseMs !== undefined ? batches * own.pauseMs : ms);
  });
  return Math.ceil(times.reduce((sum, each) => sum + each, 0));
}

/**
 * Reduces a dry run to passed, failed or unknown. Ignores `contract` (clean-up) migrations, which no instance needs.
 */
function trialResultOf({ migrations }: DryRunReport, declared: Migrations): TrialResult {
  const needed = migrations.filter(({ kind }) => kind !== 'contract');
  for (const { name, outcome, message, stallMs, stallLimitMs } of needed) {
    if (outcome === 'failed') {
      return { outcome, text: message.startsWith(name) ? message : `${name}: ${message}` };
    }
    if (stallMs > stallLimitMs) {
      const text = `${name} blocks writers for ${stallMs} ms, replication included, but its limit is ${stallLimitMs} ms (stallMs)`;
      return { outcome: 'failed', text };
    }
  }
  const skipped = needed.find(({ outcome }) => outcome === 'skipped');
  if (skipped === undefined) return { outcome: 'passed', text: '' };
  // A function may act outside the database, so no dry run ever calls it. Waiting for one would stop every such rollout.
  if (declared.step(skipped.name)?.step === 'code') {
    const text = `${skipped.name} is a function, so the dry run has tested neither it nor later migrations`;
    return { outcome: 'passed', text };
  }
  return { outcome: 'unknown', text: `${skipped.name}: ${skipped.message}` };
}

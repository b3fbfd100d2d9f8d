import { type Database, schemaAccess } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import {
  DRY_RUN_MS,
  type DryRunReport,
  isTooSlow,
  type MigrationDryRun,
  notOnlineText,
  runsOnline,
  type Trial,
  tooSlowText,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { TOO_LARGE } from '../inspect/dry-run-findings.ts';
import { dryRunOf } from '../inspect/dry-run-request.ts';
import { readTables } from '../inspect/status.ts';
import { asOperator } from '../operate.ts';
import { RecordedHistory } from '../recorded.ts';
import { pendingElsewhere, provableSteps } from './dry-run-scope.ts';
import type { Instance } from './reconciliation.ts';

/** Pause before a dry run is requested again after a temporary error, as when the node is busy with another. */
const FIRST_RETRY_MS = 5;
const RETRY_MS = 250;
/** A dry run is not repeated for this many times its duration. */
export const VALID_FACTOR = 9;
/** An online migration takes up to this many times as long as it would in one transaction. */
const ONLINE_FACTOR = 50;
const TOO_SLOW = new Set(['TIMEOUT', 'SNAPSHOT_TOO_OLD']);
const SEVERITY = { passed: 0, partial: 1, unknown: 2, failed: 3 };

/** The options of a dry run that decides whether a release may go ahead. */
export const TRIAL = { passesFunctions: true, withoutCounts: true } as const;

export interface TrialResult extends Pick<Trial, 'outcome' | 'text' | 'outageMs' | 'online'> {
  /** The migration that has failed, and its error code. */
  readonly failing?: string;
  readonly code?: string;
}

/**
 * Dry-runs the pending migrations on the instance's database, and on all that match `pattern` and so follow it. Ends at
 * the first failure. Throws QuorateError.
 */
export async function runTrial(
  instance: Instance,
  migrations: Migrations,
  pattern: string | undefined,
): Promise<TrialResult> {
  const { database, observer, closing, clock } = instance;
  // A replica that lags may lack the very rows on which a migration fails.
  const call = {
    consistency: 'linearizable',
    timeoutMs: DRY_RUN_MS,
    signal: closing.signal,
  } as const;
  // Repeatable SQL may need the pending migrations of another namespace, which the copy lacks.
  const repeats = instance.migrations.length === 1;
  const tryOn = async (target: Database, list: Migrations): Promise<TrialResult> => {
    const sight = instance.migrations.length > 1 ? await readTables(target, call) : undefined;
    const versionOf = (namespace: string): number => sight?.tables.of(namespace).state.version ?? 0;
    const others = pendingElsewhere(instance.migrations, list.namespace, versionOf);
    const options = { ...TRIAL, others, repeats, repeatsAtOnce: target !== observer };
    const report = await dryRunOf(target, list, call, options);
    const result = trialResultOf(report, list);
    // Only the next migration of the instance's own database is copied while older instances still serve.
    const next = report.migrations.find(({ kind }) => kind !== 'contract')?.name;
    const late = result.online?.filter((name) => target !== observer || name !== next) ?? [];
    return { ...result, outageMs: estimateOutageMs(report, list, result.online ?? [], late) };
  };
  let result = await patiently(clock, call.signal, () => tryOn(observer, migrations));
  // Any node may have done the dry run, also one that is newer than the leader.
  const [large] = result.online ?? [];
  if (large !== undefined && !(await instance.client.ask({ op: 'presence' }, call)).runsOnline) {
    const text = `${large} has to run online, which the leader's version of Quorate cannot do: upgrade that node`;
    return { outcome: 'failed', text };
  }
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
    } = await patiently(clock, call.signal, async () => {
      // The database may have recorded other kinds and checksums than its template.
      const lists = [migrations];
      await new RecordedHistory(tenant).syncLists(lists, true, call);
      return await tryOn(tenant, lists[0]);
    }).finally(() => tenant.close());
    longestMs = Math.max(longestMs, outageMs);
    const isWorse = SEVERITY[outcome] > SEVERITY[result.outcome];
    if (isWorse) result = { outcome, online: result.online, text: `database ${name}: ${text}` };
    if (outcome === 'failed') return result;
  }
  return { ...result, outageMs: (result.outageMs ?? 0) + longestMs };
}

/** Whether a dry run has ended with an error that another attempt would probably meet again. */
function cannotFinish({ code, retryable }: QuorateError): boolean {
  return TOO_SLOW.has(code) || !(retryable || code === 'REHEARSAL_BUSY');
}

/** Repeats one dry run after temporary errors, so that they do not restart a pass over many databases. */
export async function patiently(
  clock: Instance['clock'],
  signal: AbortSignal,
  attempt: () => Promise<TrialResult>,
): Promise<TrialResult> {
  for (let pauseMs = FIRST_RETRY_MS; ; pauseMs = Math.min(RETRY_MS, 2 * pauseMs)) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof QuorateError) || signal.aborted) throw error;
      if (cannotFinish(error)) return { outcome: 'unknown', text: error.message };
    }
    await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
  }
}

/** Estimates the downtime in ms: how long the migrations that the instance needs take, with pauses between batches. */
function estimateOutageMs(
  { migrations }: DryRunReport,
  declared: Migrations,
  online: readonly string[],
  late: readonly string[],
): number {
  const { program } = declared;
  const times = migrations.map(({ name, ms, stallMs, batches }) => {
    if ((program.ordinal(name) ?? Number.POSITIVE_INFINITY) > program.min) return 0;
    if (online.includes(name)) return late.includes(name) ? ms * ONLINE_FACTOR : 0;
    if (batches === 0) return stallMs;
    const own = declared.step(name);
    return ms + (own?.step === 'batch' && own.pauseMs !== undefined ? batches * own.pauseMs : ms);
  });
  return Math.ceil(times.reduce((sum, each) => sum + each, 0));
}

/** Reduces a dry run to its outcome. Ignores `contract` (clean-up) migrations, which no instance needs. */
function trialResultOf({ migrations, version }: DryRunReport, declared: Migrations): TrialResult {
  const needed = migrations.filter(({ kind }) => kind !== 'contract');
  // A function's own result is that of its `checks.before`.
  const steps = provableSteps(declared, version, needed[0]?.name);
  const dependent = needed.findIndex(({ needsOthers }) => needsOthers);
  const [code] = needed.filter(({ name }) => declared.step(name)?.step === 'code');
  // The repeatable SQL follows the last migration, without waiting for its hook.
  const isWhole = code === undefined && needed[steps.length]?.name === 'repeatable';
  const end = Math.min(steps.length + Number(isWhole), dependent < 0 ? needed.length : dependent);
  const proven = resultOfSql(needed.slice(0, end));
  if (proven.outcome !== 'passed') return proven;
  // The later ones may rely on what the dry run has left out, so their failure proves nothing.
  const later = resultOfSql(needed.slice(end));
  if (code !== undefined) {
    const hint =
      later.outcome === 'passed'
        ? ''
        : `. Without its changes, a later migration fails: ${later.text}`;
    const text = `${code.name} is a function, which no dry run calls. Test it on a restored backup${hint}`;
    return { ...proven, outcome: 'partial', text };
  }
  if (later.outcome !== 'failed') return resultOfSql(needed);
  const cause =
    end === dependent ? 'another namespace to go first' : 'a hook or a task to run first';
  const text = `${later.failing} may need ${cause}, and fails without that: ${later.text}`;
  return { ...proven, outcome: 'partial', text };
}

/** Returns why the first of these migrations that would not be applied has not passed. */
export function resultOfSql(migrations: readonly MigrationDryRun[]): TrialResult {
  const online: string[] = [];
  for (const migration of migrations) {
    const { name, outcome, code, message, stallMs, stallLimitMs, exceeds } = migration;
    const failed = { outcome: 'failed', failing: name } as const;
    if (outcome !== 'applied') {
      const text = message.startsWith(name) ? message : `${name}: ${message}`;
      return outcome === 'failed' ? { ...failed, code, text } : { outcome: 'unknown', text };
    }
    if (runsOnline(migration)) {
      online.push(name);
      continue;
    }
    if (exceeds === 'transactionBytes') {
      const text = `${name} ${TOO_LARGE}${notOnlineText(migration)}: do the work in batches`;
      return { ...failed, code: 'MIGRATION_TOO_LARGE', text };
    }
    if (isTooSlow(migration)) {
      const text = tooSlowText(
        name,
        `${stallMs} ms, but its limit is ${stallLimitMs} ms`,
        migration,
      );
      return { ...failed, code: 'MIGRATION_STALL', text };
    }
  }
  return { outcome: 'passed', text: '', ...(online.length > 0 && { online }) };
}

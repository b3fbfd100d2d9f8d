import { type Database, schemaAccess } from '../../client/index.ts';
import {
  DRY_RUN_MS,
  type DryRunReport,
  isInconclusive,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { dryRunOf } from '../inspect/dry-run-request.ts';
import { isNeeded } from '../inspect/goal.ts';
import { readTables } from '../inspect/status.ts';
import { asOperator } from '../operate.ts';
import { historyOf } from '../recorded.ts';
import { DECIDING, type DryRunOutcome, outcomeOfSql, patiently } from './dry-run-outcome.ts';
import type { Instance } from './reconciliation.ts';
import { pendingElsewhere, provableSteps } from './release.ts';

/** An online migration takes up to this many times as long as it would in one transaction. */
const ONLINE_FACTOR = 50;
const SEVERITY = { passed: 0, partial: 1, unknown: 2, failed: 3 };

/**
 * Dry-runs the pending migrations on the instance's database, and on all that match `pattern` and so follow it. Ends at
 * the first failure. Throws QuorateError.
 */
export async function dryRunRollout(
  instance: Instance,
  migrations: Migrations,
  pattern: string | undefined,
): Promise<DryRunOutcome> {
  const { database, observer, closing, clock } = instance;
  // A node that lags may lack the very rows on which a migration fails.
  const call = {
    consistency: 'linearizable',
    timeoutMs: DRY_RUN_MS,
    signal: closing.signal,
  } as const;
  // Repeatable SQL may need the pending migrations of another namespace, which the copy lacks.
  const repeats = instance.migrations.length === 1;
  const tryOn = async (target: Database, list: Migrations): Promise<DryRunOutcome> => {
    const sight = instance.migrations.length > 1 ? await readTables(target, call) : undefined;
    const versionOf = (namespace: string): number => sight?.tables.of(namespace).state.version ?? 0;
    const others = pendingElsewhere(instance.migrations, list.namespace, versionOf);
    const options = { ...DECIDING, others, repeats, repeatsAtOnce: target !== observer };
    const report = await dryRunOf(target, list, call, options);
    const result = outcomeOf(report, list);
    // Only the next migration of the instance's own database is copied while older instances still serve.
    const next = report.migrations.find(({ kind }) => kind !== 'contract')?.name;
    const late = result.online?.filter((name) => target !== observer || name !== next) ?? [];
    return { ...result, outageMs: estimateOutageMs(report, list, result.online ?? [], late) };
  };
  let result = await patiently(clock, call.signal, () => tryOn(observer, migrations));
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
      const history = await historyOf(tenant, migrations.namespace, 0, call);
      return await tryOn(tenant, migrations.asRecorded(history));
    }).finally(() => tenant.close());
    longestMs = Math.max(longestMs, outageMs);
    const isWorse = SEVERITY[outcome] > SEVERITY[result.outcome];
    if (isWorse) result = { outcome, online: result.online, text: `database ${name}: ${text}` };
    if (outcome === 'failed') return result;
  }
  return { ...result, outageMs: (result.outageMs ?? 0) + longestMs };
}

/** Estimates the downtime in ms: how long the migrations that the instance needs take, with pauses between batches. */
function estimateOutageMs(
  { migrations }: DryRunReport,
  declared: Migrations,
  online: readonly string[],
  late: readonly string[],
): number {
  const times = migrations.map(({ name, ms, stallMs, batches }) => {
    if (!isNeeded(declared, name)) return 0;
    if (online.includes(name)) return late.includes(name) ? ms * ONLINE_FACTOR : 0;
    if (batches === 0) return stallMs;
    const own = declared.step(name);
    return ms + (own?.step === 'batch' && own.pauseMs !== undefined ? batches * own.pauseMs : ms);
  });
  return Math.ceil(times.reduce((sum, each) => sum + each, 0));
}

/** Reduces a dry run to its outcome. Ignores `contract` (clean-up) migrations, which no instance needs. */
function outcomeOf({ migrations, version }: DryRunReport, declared: Migrations): DryRunOutcome {
  const needed = migrations.filter(({ kind }) => kind !== 'contract');
  // A function's own result is that of its `checks.before`.
  const steps = provableSteps(declared, version, needed[0]?.name);
  const dependent = needed.findIndex(isInconclusive);
  const [code] = needed.filter(({ name }) => declared.step(name)?.step === 'code');
  // The repeatable SQL follows the last migration, without waiting for its hook.
  const isWhole = code === undefined && needed[steps.length]?.name === 'repeatable';
  const end = Math.min(steps.length + Number(isWhole), dependent < 0 ? needed.length : dependent);
  const proven = outcomeOfSql(needed.slice(0, end));
  if (proven.outcome !== 'passed') return proven;
  // The later ones may rely on what the dry run has left out, so their failure proves nothing.
  const later = outcomeOfSql(needed.slice(end));
  if (code !== undefined) {
    const hint =
      later.outcome === 'passed'
        ? ''
        : `. Without its changes, a later migration fails: ${later.text}`;
    const text = `${code.name} is a function, which no dry run calls. Test it on a restored backup${hint}`;
    return { ...proven, outcome: 'partial', text };
  }
  if (later.outcome !== 'failed') return outcomeOfSql(needed);
  const cause =
    end === dependent
      ? 'another namespace or a contract to go first'
      : 'a hook or a task to run first';
  const text = `${later.failing} may need ${cause}, and fails without that: ${later.text}`;
  return { ...proven, outcome: 'partial', text };
}

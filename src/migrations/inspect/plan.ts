import { schemaAccess } from '../../client/index.ts';
import type { AnyDatabase, CallOptions, NamespaceReport, Wait } from '../../client/public.ts';
import { ignore, QuorateError } from '../../common/base/index.ts';
import { effectiveEntry, waitsOf } from '../../common/migration-rules/index.ts';
import type { DryRunReport, MigrationDryRun } from '../../common/migration-rules/public.ts';
import type { Migrations } from '../define.ts';
import { finding, type LintFinding } from '../lint/finding.ts';
import { lintTried } from '../lint/lint.ts';
import { historyOf } from '../recorded.ts';
import { SchemaClient } from '../schema-client.ts';
import { dryRunFindings, failureFinding, verdictFindings } from './dry-run-findings.ts';
import { dryRunOf, dryRunRequest, requestDryRun } from './dry-run-request.ts';
import { isNeeded, missingEntries } from './goal.ts';
import { judgeOrder } from './merged-order.ts';
import { type Precheck, runPrechecks } from './prechecks.ts';
import { fileRefusal } from './refused-files.ts';
import { readTables, type TablesAndPresence } from './status.ts';

/** Default timeout of a dry run. It is long because a dry run counts rows and runs all pending migrations. */
const TIMEOUT_MS = 600_000;

/** Predicts, for one namespace of migrations, what would happen if a new build of the application started now. */
export interface PreflightReport {
  readonly namespace: string;
  /**
   * 'fine': the build serves at once, or after applying its migrations. 'waits': a migration that the build needs is
   * blocked for now. 'refused': the build can never serve.
   */
  readonly verdict: 'fine' | 'waits' | 'refused';
  /** Whether the build could serve the database as it is now. */
  readonly canServe: boolean;
  /** Version of the database; undefined if the build is refused. */
  readonly version: number | undefined;
  /** Why the build cannot serve now, and the error code; '' if it can. */
  readonly code: string;
  readonly reason: string;
  /** Migrations that the build would apply, in order. */
  readonly pending: readonly { readonly name: string; readonly kind: string }[];
  /** What would block the pending migrations. A blocked `contract` (clean-up) does not stop the build from serving. */
  readonly waits: readonly Wait[];
  /** Lint findings about the SQL of the pending migrations. */
  readonly findings: readonly LintFinding[];
  /** Results of running the pending migrations' precondition queries (`checks.before`) on the current data. */
  readonly checks: readonly Precheck[];
}

/** Options of `planMigrations`. */
export interface PlanOptions extends CallOptions {
  /** Also tries all pending migrations on a copy of the live data. Default false. */
  readonly dryRun?: boolean | undefined;
  /** @internal Ignored, because the leader knows the cluster's members. */
  readonly members?: ReadonlySet<string> | undefined;
}

/** What applying the pending migrations of one namespace would do to the database. */
export interface MigrationPlan extends PreflightReport {
  /** Problems found in the pending migrations by linting their SQL, comparing with the history, and the dry run. */
  readonly findings: readonly LintFinding[];
  /** Report of the dry run. Set only with `dryRun`, and not if the build would be refused. */
  readonly rehearsal: DryRunReport | undefined;
  /** Whether no finding is an error, no migration has failed, and the build is not refused. */
  readonly ok: boolean;
}

const REFUSED = new Set([
  'SCHEMA_TOO_NEW',
  'SCHEMA_DIVERGED',
  'SCHEMA_EPOCH_GAP',
  'CHECKSUM_MISMATCH',
  'MIGRATION_OUT_OF_ORDER',
]);

/**
 * Checks a build against a database before the build is deployed. Reports whether it could serve, which migrations it
 * would apply, what they would wait for, questionable SQL (lint), and the current results of their `checks.before`.
 * These checks run on the node that `readFrom` names, 'any' by default. Writes nothing. Needs a leader. Throws
 * QuorateError.
 * @example const [report] = await preflight(database, [migrations]);
 */
export async function preflight(
  database: AnyDatabase,
  migrations: readonly Migrations[],
  options: CallOptions & { readonly members?: ReadonlySet<string> | undefined } = {},
): Promise<readonly PreflightReport[]> {
  // The option `members` is ignored, because the leader knows the cluster's members.
  const { members: _, ...call } = options;
  return await plansOf(database, migrations, call, undefined);
}

/**
 * Returns what these migrations would do to a database: which are pending, what they would wait for, and questionable
 * SQL. With `dryRun`, the code of the real run applies them to a copy of the data, on the node that `readFrom` names
 * (default 'any': a nearby one). The report then says what each writes, how long writers wait, and what fails. The
 * database itself is not written. Needs a leader. Throws QuorateError: REHEARSAL_TOO_LARGE, REHEARSAL_BUSY,
 * SNAPSHOT_TOO_OLD, TIMEOUT (of `timeoutMs`; by default the dry run may take 10 minutes).
 * @example const [plan] = await planMigrations(database, [migrations], { dryRun: true, signal });
 */
export async function planMigrations(
  database: AnyDatabase,
  migrations: readonly Migrations[],
  options: PlanOptions = {},
): Promise<readonly MigrationPlan[]> {
  const { dryRun = false, members: _, ...given } = options;
  const { readFrom: __, ...elsewhere } = given;
  return await plansOf(database, migrations, elsewhere, dryRun ? given : undefined);
}

/** Builds a plan for each list of migrations. `dryRun` holds the dry run's request options; undefined skips it. */
async function plansOf(
  database: AnyDatabase,
  migrations: readonly Migrations[],
  call: CallOptions,
  dryRun: CallOptions | undefined,
): Promise<readonly MigrationPlan[]> {
  const client = new SchemaClient(schemaAccess(database));
  const sight = await readTables(database, call);
  const statements = dryRun === undefined ? [] : await client.sentStatements(call);
  // Checks and dry runs may read all data, so they get a long timeout. The read above fails fast if the cluster is
  // down.
  const { timeoutMs = TIMEOUT_MS } = call;
  const plans: MigrationPlan[] = [];
  for (const declared of migrations) {
    const each = declared.asRecorded(await historyOf(database, declared.namespace, 0, call));
    const { refusal: misordered, migration } = await judgeOrder(database, declared, each, call);
    const answer =
      misordered ??
      (await fileRefusal(database, each, call)) ??
      (await simulateRegistration(client, each, call));
    if (answer instanceof QuorateError) {
      plans.push(refusal(each, answer, migration));
      continue;
    }
    const report =
      dryRun && (await dryRunOf(database, each, { ...dryRun, timeoutMs }, { statements }));
    const missing = missingEntries(each, answer);
    const isJudged = missing.length > 0 && (sight === undefined || sight.presence.judges);
    const tried = report?.migrations ?? (isJudged ? await verdictsOf(database, each, call) : []);
    const names = missing.map(({ name }) => name);
    const anywhere: CallOptions = { readFrom: 'any', ...call, timeoutMs };
    const checks = await runPrechecks(database, each, names, anywhere);
    plans.push(planOf(each, answer, sight, tried, { rehearsal: report, checks }));
  }
  return plans;
}

/** Lets the leader judge the pending migrations on a copy of the schema alone. Empty if it cannot. */
async function verdictsOf(
  database: AnyDatabase,
  migrations: Migrations,
  call: CallOptions,
): Promise<readonly MigrationDryRun[]> {
  const request = dryRunRequest(migrations, 'without rows');
  const report = await requestDryRun(schemaAccess(database), request, {
    ...call,
    readFrom: 'leader',
  }).catch(ignore('REHEARSAL_BUSY', 'REHEARSAL_TOO_LARGE'));
  // A migration may fail for lack of rows, which says nothing about the real database. A dangling object does.
  return (report?.migrations ?? []).flatMap((tried): MigrationDryRun[] => {
    if (tried.outcome === 'applied' || tried.code === 'DANGLING_OBJECT') return [tried];
    return tried.follows === undefined ? [] : [{ ...tried, outcome: 'skipped' }];
  });
}

async function simulateRegistration(
  client: SchemaClient,
  migrations: Migrations,
  call: CallOptions,
): Promise<NamespaceReport | QuorateError> {
  // Use a dummy identity: with `pretend`, the leader says how it would treat these migrations, but stores nothing.
  const participant = { id: 'preflight', kind: 'client', boot: 'preflight', release: '' } as const;
  try {
    const options = { ...call, pretend: true };
    const [report] = (await client.register(participant, [migrations], options)).namespaces;
    if (report !== undefined) return report;
    throw new QuorateError(
      'PROTOCOL',
      "the leader's response to a migration request has an unexpected format",
    );
  } catch (error) {
    if (error instanceof QuorateError && REFUSED.has(error.code)) return error;
    throw error;
  }
}

/** The leader's errors have no field for the `migration`, so by default it is the first one that the message names. */
function refusal(
  migrations: Migrations,
  { code, message }: QuorateError,
  migration = message.split(' ').find((word) => migrations.program.entry(word) !== undefined),
): MigrationPlan {
  return {
    namespace: migrations.namespace,
    verdict: 'refused',
    canServe: false,
    version: undefined,
    code,
    reason: message,
    pending: [],
    waits: [],
    findings: [
      ...historyFindings(migration ?? migrations.namespace, code, message),
      ...lintTried(migrations),
    ],
    checks: [],
    rehearsal: undefined,
    ok: false,
  };
}

function planOf(
  migrations: Migrations,
  report: NamespaceReport,
  sight: TablesAndPresence | undefined,
  tried: readonly MigrationDryRun[],
  { rehearsal, checks }: Pick<MigrationPlan, 'rehearsal' | 'checks'>,
): MigrationPlan {
  const { namespace, version, canServe, code, reason } = report;
  const missing = missingEntries(migrations, report);
  const situation = sight?.tables.of(namespace);
  const effective = missing.map((entry) => {
    const { kind } =
      tried.find(({ name, outcome }) => name === entry.name && outcome === 'applied') ?? {};
    // In doubt, a migration without a stated kind counts as breaking.
    const isBreaking = kind === 'breaking' || (entry.auto !== undefined && kind === undefined);
    if (isBreaking) return { ...entry, renames: undefined, auto: undefined };
    if (situation && sight) return effectiveEntry(situation, entry, sight.presence);
    return kind === 'expand' ? { ...entry, kind: 'expand' as const } : entry;
  });
  const waits = effective.flatMap((entry) =>
    situation && sight ? waitsOf(situation, entry, sight.presence) : [],
  );
  // If a precondition (`checks.before`) of the next migration fails, deployment waits until the data is corrected.
  const stops = checks.filter(({ outcome, isNext }) => outcome === 'failed' && isNext);
  const isDelayed = (contract: string): boolean =>
    waits.some(({ migration }) => migration === contract) ||
    Boolean(migrations.step(contract)?.soakMs);
  const inTheWay = [
    ...tried.flatMap(({ name, follows = [] }) =>
      follows.some(({ contract }) => isDelayed(contract)) ? name : [],
    ),
    ...[...waits, ...stops].map(({ migration }) => migration),
    ...tried.filter(({ broken }) => broken.length > 0).map(({ name }) => name),
  ].some((name) => isNeeded(migrations, name));
  const failed = tried.filter(({ outcome }) => outcome === 'failed');
  const findings = [
    ...lintTried(migrations, tried, new Set(missing.map(({ name }) => name))),
    ...tried.flatMap((each) => verdictFindings(migrations, each)),
    ...(rehearsal === undefined
      ? failed.map((each) => failureFinding(migrations, each, 'error'))
      : dryRunFindings(migrations, rehearsal)),
  ];
  return {
    namespace,
    verdict: !canServe && inTheWay ? 'waits' : 'fine',
    canServe,
    version,
    code,
    reason,
    pending: effective.map(({ name, kind }) => ({ name, kind })),
    waits,
    findings,
    checks,
    rehearsal,
    ok: failed.length === 0 && findings.every(({ level }) => level !== 'error'),
  };
}

/** Returns findings about the order or the texts of migrations that prevent a build from using the database. */
function historyFindings(migration: string, code: string, text: string): LintFinding[] {
  if (code === 'MIGRATION_OUT_OF_ORDER') {
    const merge = 'merge the branches as docs/migrations/hot-fixes.md describes';
    return [finding('O1', 'error', migration, text, merge)];
  }
  const fix =
    'restore the applied migrations as they were, and add new migrations at the end of the list';
  return code === 'SCHEMA_DIVERGED' ? [finding('O2', 'error', migration, text, fix)] : [];
}

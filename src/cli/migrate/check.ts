import { checkWithoutCluster } from '../../app/index.ts';
import { type Member, printable } from '../../common/base/index.ts';
import {
  type ClusterDatabase,
  type CommandTarget,
  type MigrationPlan,
  type Migrations,
  type Precheck,
  planMigrations,
  withTargetOptions,
} from '../../migrations/index.ts';
import type { CommandInput } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { withDevelopmentDatabase } from '../development-node.ts';
import { isPattern } from '../each-database.ts';
import { printResult } from '../terminal/output.ts';
import { withWaitingNotice } from '../terminal/waiting-notice.ts';
import {
  COMMON_OPTIONS,
  type Reporter,
  reportOnEach,
  targetOf,
  timeoutOption,
  withOwnDatabase,
} from './common.ts';
import { dryRunLines, findingLines } from './display/plan-lines.ts';
import { waitJson, waitLines } from './display/wait.ts';
import { changedSince } from './since.ts';
import { declaredMigrations, SOURCE_OPTIONS } from './source.ts';

const EXIT = { fine: 0, waits: 3, bad: 4 } as const;
const PROBE_MS = 2000;
/** Timeout for the first request, which finds out whether the cluster answers at all. */
const ANSWER_MS = 10_000;
/** `--dry-run` tries migrations on a follower's data only if at most this many committed entries are unapplied. */
const BEHIND_MAX = 1000;

export const checkCommand: Command = {
  name: 'check',
  summary:
    'check migrations before you deploy them, optionally with a dry run on a copy of the live data',
  usage:
    "quorate migrate check -m PATH [-s HOST:PORT,… -d DATABASE|'PATTERN' [--dry-run]] [options]",
  description: [
    'Without a cluster, applies the migrations to an empty database in memory, and reports statements that fail or lose data, ' +
      'and why a migration would have to wait for older instances. ' +
      'With a database, also reports whether this build of the application could use the database, which migrations it would apply, and which running instances would block them.',
    'With --dry-run, one node (by default the one that runs on ./quorate-data) applies the pending migrations to a private copy of its data, ' +
      'and reports what changes, what fails, and how long writers would be blocked.',
    'The database is not modified. docs/migrations/check-migrations.md explains the findings.',
    'With a pattern, checks every matching database and groups those with the same result. The worst result determines the exit code.',
    'Exit codes: 0 if the build is ready to deploy, 3 if a migration would have to wait for an instance that is running, ' +
      '4 if the build would be refused, a migration would fail or a finding is an error.',
  ].join('\n\n'),
  options: {
    ...SOURCE_OPTIONS,
    ...COMMON_OPTIONS,
    '--since NAME':
      'report only the migrations after the migration NAME, or those changed since the git reference NAME; for use without --servers',
    '--dry-run': 'apply the pending migrations to a private copy of the live data',
    '--on HOST:PORT': 'the node that does the dry run; default: a follower',
    ...timeoutOption('10m'),
  },
  examples: [
    'quorate migrate check -m migrations --since main',
    'quorate migrate check -m migrations -s 127.0.0.1:9001 -d app --dry-run',
    "quorate migrate check -m migrations -s 127.0.0.1:9001 -d 'customer-*' --dry-run",
  ],
  maxArguments: 0,
  run: runCheck,
};

async function runCheck(given: CommandInput): Promise<number> {
  const input = given.has('dry-run') ? await withDevelopmentDatabase(given) : given;
  return await (input.has('servers') ? check(input) : checkSql(input));
}

async function checkSql(input: CommandInput): Promise<number> {
  const since = input.text('since');
  const lists = await declaredMigrations(input);
  const only: ReadonlySet<string>[] = [];
  if (since !== undefined) {
    for (const each of lists)
      only.push(await changedSince(each, input.required('migrations'), since));
  }
  const findings = checkWithoutCluster(lists, only);
  printResult(input, findings, () => findingLines(findings).join('\n') || 'no findings');
  return findings.some(({ level }) => level === 'error') ? EXIT.bad : 0;
}

async function check(input: CommandInput): Promise<number> {
  const migrations = await declaredMigrations(input);
  const dryRun = input.has('dry-run');
  const timeoutMs = input.quantity('timeout');
  if (isPattern(input.required('database'))) return await checkEach(input, migrations);
  const target = targetOf(input);
  return await withOwnDatabase(input, async (database, servers) => {
    const plans = await withWaitingNotice(servers, async (answered) => {
      const members = await database.cluster.members({ timeoutMs: ANSWER_MS });
      answered();
      const on = input.text('on');
      const source = dryRun ? { readFrom: on ?? (await follower(database, members)) } : {};
      return await planMigrations(database, migrations, { dryRun, timeoutMs, ...source });
    });
    printResult(input, plansJson(plans, target), () =>
      plans.flatMap((plan) => planLines(plan, target)).join('\n'),
    );
    return checkExit(plans);
  });
}

function checkEach(input: CommandInput, migrations: readonly Migrations[]): Promise<number> {
  const dryRun = input.has('dry-run');
  const timeoutMs = input.quantity('timeout');
  let source: Promise<string> | undefined;
  const chooseSource = async (database: ClusterDatabase): Promise<string> =>
    input.text('on') ??
    (await follower(database, await database.cluster.members({ timeoutMs: ANSWER_MS })));
  const check: Reporter = async (database, target, signal) => {
    if (dryRun) source ??= chooseSource(database);
    const readFrom = await source;
    const options = { dryRun, timeoutMs, signal, ...(readFrom && { readFrom }) };
    const plans = await planMigrations(database, migrations, options);
    // Leave out the figures of the dry run, which differ for each database.
    const lines = plans.flatMap((plan) => [
      ...planLines({ ...plan, rehearsal: undefined }, target),
      ...(plan.rehearsal?.migrations ?? []).flatMap(({ name, outcome, message }) =>
        outcome === 'applied'
          ? []
          : printable(
              `  ${name} ${outcome === 'failed' ? 'FAILS' : 'was skipped in the dry run'}: ${message}`,
            ),
      ),
    ]);
    return { json: plansJson(plans, target), lines, code: checkExit(plans) };
  };
  // A node runs one dry run at a time.
  return reportOnEach(input, check, dryRun ? 1 : undefined);
}

function plansJson(plans: readonly MigrationPlan[], target: CommandTarget): readonly object[] {
  return plans.map((plan) => ({
    ...plan,
    waits: plan.waits.map((wait) => waitJson(wait, target)),
  }));
}

/** Returns the exit code of `migrate check`: 4 if any plan is refused or has errors, 3 if any must wait, else 0. */
export function checkExit(plans: readonly Pick<MigrationPlan, 'ok' | 'verdict'>[]): number {
  if (plans.some(({ ok }) => !ok)) return EXIT.bad;
  return plans.some(({ verdict }) => verdict === 'waits') ? EXIT.waits : EXIT.fine;
}

const VERDICTS = {
  fine: 'this build would be able to use the database',
  waits: 'this build would wait for a blocked migration',
  refused: 'this build would be REFUSED',
} as const;

export function planLines(plan: MigrationPlan, target: CommandTarget): readonly string[] {
  const { namespace, verdict, version, canServe, code, reason, pending, rehearsal } = plan;
  const names = pending.map(({ name, kind }) => `${name} (${kind})`).join(', ');
  const at = version === undefined ? '' : `version ${version}, `;
  const lines = [
    ...(verdict === 'refused'
      ? [printable(`${code}: ${withTargetOptions(reason, namespace, target)}`)]
      : []),
    ...(names === '' ? [] : [printable(`migrations to apply: ${names}`)]),
    ...plan.waits.flatMap((wait) => waitLines(wait, target)),
    ...plan.checks.flatMap(checkLines),
    ...(rehearsal === undefined ? [] : dryRunLines(rehearsal)),
    ...findingLines(plan.findings),
  ];
  return [
    printable(`namespace ${namespace}: ${at}${VERDICTS[verdict]}${canServe ? ' immediately' : ''}`),
    ...lines.map((line) => `  ${line}`),
  ];
}

function checkLines({ migration, check: text, outcome, detail, isNext }: Precheck): string[] {
  if (outcome === 'passed') return [];
  if (outcome === 'unknown')
    return [printable(`${migration}: a check could not be run in advance: ${text}: ${detail}`)];
  const later = isNext
    ? ''
    : ' (on the current data, which earlier pending migrations may still change)';
  return [printable(`${migration} would FAIL its check${later}: ${text}: ${detail}`)];
}

/** Returns a member that answers and does not lead; if there is none, the leader. */
async function follower({ cluster }: ClusterDatabase, members: readonly Member[]): Promise<string> {
  const leader = await cluster.leader();
  for (const { id, address, role } of members) {
    if (id === leader?.id || role === 'spare') continue;
    const status = await cluster.status(address, { timeoutMs: PROBE_MS }).catch(() => undefined);
    // Skip a member that is far behind, because the dry run would use stale data.
    if (status !== undefined && status.commit - status.applied <= BEHIND_MAX) return address;
  }
  return leader?.address ?? 'leader';
}

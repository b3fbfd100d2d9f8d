import { ignoreFailure, QuorateError } from '../../common/base/index.ts';
import {
  allowsRollout,
  DRY_RUN_MS,
  type DryRunDemand,
  type DryRunReport,
  type DryRunState,
  inLine,
  type MigrationClaim,
  type MigrationDryRun,
  stallLimit,
  type Trial,
  unfinishedTrial,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { dryRunRequest, type PendingList, requestDryRun } from '../inspect/dry-run-request.ts';
import { knownEntries } from '../inspect/goal.ts';
import { changeLineOf, REASON_MAX } from '../schema-client.ts';
import type { Step } from '../steps.ts';
import { provableSteps } from './dry-run-scope.ts';
import { DryRunFailure, type Instance } from './reconciliation.ts';
import { patiently, resultOfSql, TRIAL, type TrialResult, VALID_FACTOR } from './trial.ts';

/** A dry run that has failed is not repeated for at least this long. */
const FAILED_MS = 3_000;
const REPORT_MS = 10_000;

export interface GateOptions extends Pick<Instance, 'client' | 'clock'> {
  readonly signal: AbortSignal;
  /** Whether the instance runs repeatable SQL that needs no other namespace. */
  readonly repeats: boolean;
  readonly repeatsAtOnce?: boolean | undefined;
}

/** A migration that is due in a database with the schema `version`. */
export interface DueMigration {
  readonly migrations: Migrations;
  readonly step: Step;
  readonly version: number;
  readonly claim: MigrationClaim;
  readonly others: readonly PendingList[];
}

/** The migrations that must pass a dry run together with one that is due. */
interface Release {
  readonly names: readonly string[];
  /** Whether anything that the instance needs can still fail after the one that is due. */
  readonly goesOn: boolean;
  /** Returns the request for their dry run. */
  request(): string;
}

interface Passed {
  readonly names: ReadonlySet<string>;
  /** The next migration, if it needs another namespace to go first. */
  readonly dependent?: string | undefined;
  /** Missing if the dry run was waived. */
  readonly run?: {
    readonly version: number;
    readonly ms: number;
    readonly index?: number | undefined;
    readonly online: Trial['online'];
  };
}

/** Sends a migration to the leader, and returns the answer. */
type Send = (
  state: DryRunState & { readonly rehearsal?: { readonly failure: string } },
) => Promise<string>;

/**
 * Lets no migration be committed before the release's pending ones have passed a dry run together (MI16). The leader
 * asks for that once nothing else is in the way, so a migration that waits costs no dry run here.
 */
export class ReleaseGate {
  readonly #options: GateOptions;
  /** By the digest of a list. */
  readonly #passed = new Map<string, Passed>();
  /** By the digest of a list and the name of the migration that was due. */
  readonly #failed = new Map<string, { readonly result: TrialResult; readonly until: number }>();

  constructor(options: GateOptions) {
    this.#options = options;
  }

  /** Call this when a dry run that has failed may pass now. */
  forgetFailures(): void {
    this.#failed.clear();
  }

  /** Returns the leader's answer to a migration, after the dry runs that it has asked for. Throws QuorateError. */
  async send(due: DueMigration, send: Send): Promise<string> {
    const { migrations, step } = due;
    const { digest } = migrations.program;
    const release = releaseOf(due, this.#options);
    let known = this.#passed.get(digest);
    // Sending it too early would use up its attempts.
    if (known?.dependent === step.name && due.others.length > 0) {
      const found = await this.#dryRun(due, release, undefined);
      this.#passed.set(digest, 'outcome' in found ? known : found);
      if ('outcome' in found) throw errorOf(due, found, {});
      known = found;
    }
    const isChange = changeLineOf(step) !== undefined;
    let passed = known?.names.has(step.name) && !isChange ? known : undefined;
    let state = stateOf(passed, release, step);
    for (;;) {
      const answer = await send(state);
      const demand: DryRunDemand | { readonly outcome: 'applied' } = JSON.parse(answer);
      if (demand.outcome !== 'rehearse') return answer;
      // A column change is begun only if it can be finished, in a new database too.
      const waived =
        passed === undefined && (demand.maySkip || !isChange) && waiver(due, release, demand);
      const wasTooSlow = state.passed?.again !== undefined && demand.report === undefined;
      const found = waived || (await this.#dryRun(due, release, demand.report));
      if ('outcome' in found) {
        const isOwn = found.failing === undefined || stepsOfChange(step).includes(found.failing);
        if (isChange && isOwn) return await send({ rehearsal: { failure: textOf(step, found) } });
        throw errorOf(due, found, demand);
      }
      // An online copy takes long, so a dry run from before its start is outdated at the switch.
      const beginsCopy = isOnline(found, step) && !isOnline(passed, step);
      passed = found;
      this.#passed.set(digest, passed);
      if (isChange) return await send({ rehearsal: { failure: '' } });
      state = stateOf(passed, release, step);
      // What cannot be repeated under the write lock has just been, and others may never stop writing.
      if (!waived && !beginsCopy && (wasTooSlow || state.passed?.again === undefined)) state = {};
    }
  }

  /** Does the dry run on the leader's data, unless it has failed lately. Returns what has passed, or why not all has. */
  async #dryRun(
    { migrations, step, version, claim }: DueMigration,
    release: Release,
    repeated: DryRunReport | undefined,
  ): Promise<Passed | TrialResult> {
    const { client, clock, signal } = this.#options;
    const key = `${migrations.program.digest} ${step.name}`;
    const failed = this.#failed.get(key);
    if (failed !== undefined && clock.now() < failed.until) return failed.result;
    const call = {
      readFrom: 'leader',
      consistency: 'linearizable',
      timeoutMs: DRY_RUN_MS,
      signal,
    } as const;
    let report = repeated;
    let startedAt = clock.now();
    const result = await patiently(clock, signal, async () => {
      startedAt = clock.now();
      report ??= await requestDryRun(client.access, release.request(), call);
      return resultOfSql(judged(report, release, step));
    });
    if (report !== undefined && result.outcome === 'passed') {
      const ms = report.migrations.reduce((sum, each) => sum + each.ms, 0);
      // The leader must know which migrations are to run online.
      const tried = { op: 'tried', ...claim, ...result, ms: Math.ceil(ms) } as const;
      if (result.online !== undefined) await client.ask(tried, { timeoutMs: REPORT_MS, signal });
      const run = { version, ms, index: report.index, online: result.online };
      const names = provenNames(report, release, step);
      return { names: new Set(names), dependent: release.names[names.length], run };
    }
    const ms = Math.ceil(clock.now() - startedAt);
    this.#passed.delete(migrations.program.digest);
    // The leader counts the failures of a column change as attempts.
    if (changeLineOf(step) === undefined)
      this.#failed.set(key, {
        result,
        until: clock.now() + Math.max(FAILED_MS, ms * VALID_FACTOR),
      });
    const text = result.text.slice(0, REASON_MAX);
    await client
      .ask({ op: 'tried', ...claim, ...result, text, ms }, { timeoutMs: REPORT_MS, signal })
      .catch(ignoreFailure);
    return result;
  }
}

/** Returns the pending migrations that the instance needs, or all once it can serve, as far as they can be tried. */
function releaseOf(due: DueMigration, options: GateOptions): Release {
  const { migrations, step, version, others } = due;
  const { program } = migrations;
  const needed = version < program.min ? program.min : program.max;
  const end = Math.max(needed, ...stepsOfChange(step).map((name) => program.ordinal(name) ?? 0));
  const line = provableSteps(migrations, version, step.name).filter(
    ({ name }) => (program.ordinal(name) ?? 0) <= end,
  );
  const last = line.at(-1);
  const isWhole = last && last.step !== 'code' && program.ordinal(last.name) === program.max;
  const repeats = options.repeats && migrations.repeatable !== '' && isWhole === true;
  const names = [...new Set([step, ...line].map(({ name }) => name))];
  const request = (): string => {
    const contracts = program.manifest.entries.filter((each) => !inLine(each));
    const only = new Set([...names, ...contracts.map(({ name }) => name)]);
    const { repeatsAtOnce } = options;
    return dryRunRequest(migrations, 'with rows', {
      ...TRIAL,
      only,
      others,
      repeats,
      repeatsAtOnce,
    });
  };
  return { names, goesOn: names.length > 1 || repeats, request };
}

function stateOf(passed: Passed | undefined, release: Release, step: Step): DryRunState {
  if (passed === undefined) return { rehearse: release.goesOn ? 'always' : 'if-slow' };
  if (passed.run === undefined || !release.goesOn || step.step === 'batch') return {};
  const { version, index, ms } = passed.run;
  const again = 2 * ms < stallLimit(step) ? release.request() : undefined;
  return { passed: { version, index, again } };
}

function isOnline(passed: Passed | undefined, { name }: Step): boolean {
  return passed?.run?.online?.includes(name) === true;
}

/** Returns what needs no dry run now: the database is new, an operator says so, or one has passed beside older code. */
function waiver(
  { migrations, version }: DueMigration,
  { names }: Release,
  { isNew, maySkip, trial }: DryRunDemand,
): Passed | undefined {
  if (isNew) return { names: new Set(knownEntries(migrations).map(({ name }) => name)) };
  if (maySkip) return { names: new Set(names) };
  return trial && allowsRollout(trial)
    ? { names: new Set(names), run: { version, ms: trial.ms, online: trial.online } }
    : undefined;
}

function stepsOfChange(step: Step): string[] {
  const { name } = step;
  return changeLineOf(step) === undefined ? [] : [name, `${name}.fill`, `${name}.drop`];
}

/** The release ends before a later migration that needs another namespace. That one gets its own dry run when it is due. */
function provenNames(
  { migrations }: DryRunReport,
  { names }: Release,
  step: Step,
): readonly string[] {
  const end = names.indexOf(migrations.find(({ needsOthers }) => needsOthers)?.name ?? step.name);
  return end > 0 ? names.slice(0, end) : names;
}

/** Returns the results that count. */
function judged(report: DryRunReport, release: Release, step: Step): MigrationDryRun[] {
  const { migrations } = report;
  const names = provenNames(report, release, step);
  // The last step of a column change cannot be judged without a contract that is a function.
  const lacksContract = migrations.some(
    ({ kind, outcome }) => kind === 'contract' && outcome === 'skipped',
  );
  const last = lacksContract ? undefined : stepsOfChange(step).at(-1);
  const wanted = new Set([...names, 'repeatable']);
  return migrations.filter(
    ({ name, outcome }) => wanted.has(name) || (name === last && outcome === 'failed'),
  );
}

function textOf({ name }: Step, { outcome, text }: TrialResult): string {
  return (outcome === 'failed' ? text : unfinishedTrial(name, text)).slice(0, REASON_MAX);
}

/** A release that may have to wait for older instances anyway goes on waiting, so that fixing the data is enough. */
function errorOf(
  { migrations, step }: DueMigration,
  result: TrialResult,
  { isBesideOlderCode }: Pick<DryRunDemand, 'isBesideOlderCode'>,
): QuorateError {
  const { failing, code = '' } = result;
  const text = textOf(step, result);
  if (failing === undefined) return new QuorateError('MIGRATION_BLOCKED', `${step.name}: ${text}`);
  const { kind = 'breaking' } = migrations.program.entry(failing) ?? {};
  if (isBesideOlderCode && kind === 'breaking') {
    const why = `${step.name} is waiting, because the release has failed its dry run. Keep the older instances running, and fix the data or the migration: ${text}`;
    return new QuorateError('MIGRATION_BLOCKED', why);
  }
  const spared = failing === step.name ? '' : `, so ${step.name} was not applied either`;
  return new DryRunFailure(failing, code, `${text} (found by a dry run${spared})`);
}

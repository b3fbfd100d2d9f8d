import { ignoreFailure, QuorateError } from '../../common/base/index.ts';
import {
  DRY_RUN_MS,
  type DryRunReport,
  type MigrationClaim,
  type Trial,
} from '../../common/migration-rules/index.ts';
import { requestDryRun } from '../inspect/dry-run-request.ts';
import { changeLineOf, REASON_MAX } from '../schema-client.ts';
import { type DryRunOutcome, outcomeOfSql, patiently } from './dry-run-outcome.ts';
import type { Instance } from './reconciliation.ts';
import { type DueMigration, judged, provenNames, type Release } from './release.ts';

/** A dry run is not repeated for this many times its duration. */
const VALID_FACTOR = 9;
/** Nor before this time: that of a rollout, whose data changes meanwhile, and a failed one of a release. */
const ROLLOUT_MS = 15_000;
const FAILED_MS = 3_000;
const REPORT_MS = 10_000;

/** The migrations that may be committed, because they have passed a dry run together or need none. */
export interface Passed {
  readonly names: ReadonlySet<string>;
  /** The next migration, if it needs another namespace or a contract's code to go first. */
  readonly dependent?: string | undefined;
  /** Missing if the dry run was waived. */
  readonly run?: {
    readonly version: number;
    readonly ms: number;
    readonly index?: number | undefined;
    readonly online: Trial['online'];
  };
}

/** A release that waits for older instances to stop. */
export interface Rollout {
  /** Names the migration that waits. */
  readonly claim: MigrationClaim;
  /** The last result that any instance has reported to the leader, and the time of the leader's clock. */
  readonly stored: Trial | undefined;
  readonly nowMs: number;
  readonly signal: AbortSignal;
  /** Does the dry run. Throws QuorateError. */
  dryRun(): Promise<DryRunOutcome>;
  onResult(): void;
}

/**
 * Starts an instance's dry runs in one database, keeps their results, and reports them to the leader. That of a release
 * decides whether a migration may be committed (MI16), and that of a rollout whether older instances may stop.
 */
export class DryRuns {
  readonly #client: Instance['client'];
  readonly #clock: Instance['clock'];
  /** By the digest of a list. */
  readonly #passed = new Map<string, Passed>();
  /** By the digest of a list and the name of the migration that was due. */
  readonly #failed = new Map<string, { readonly result: DryRunOutcome; readonly until: number }>();
  /** By the digest of a list. They count until the leader has stored one. */
  readonly #rollouts = new Map<string, Trial>();
  #isTryingRollout = false;

  constructor({ client, clock }: Pick<Instance, 'client' | 'clock'>) {
    this.#client = client;
    this.#clock = clock;
  }

  /** Call this when a dry run that has failed may pass now. */
  forgetFailures(): void {
    this.#failed.clear();
  }

  passed({ claim }: DueMigration): Passed | undefined {
    return this.#passed.get(claim.manifest);
  }

  waive({ claim }: DueMigration, passed: Passed): Passed {
    this.#passed.set(claim.manifest, passed);
    return passed;
  }

  /**
   * Does the dry run of a release on the leader's data, unless it has failed lately, or the leader has `repeated` it.
   * Returns what has passed, or why not all has.
   */
  async forRelease(
    { step, version, claim }: DueMigration,
    release: Release,
    signal: AbortSignal,
    repeated?: DryRunReport,
  ): Promise<Passed | DryRunOutcome> {
    const clock = this.#clock;
    const key = `${claim.manifest} ${step.name}`;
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
      report ??= await requestDryRun(this.#client.access, release.request(), call);
      return outcomeOfSql(judged(report, release, step));
    });
    if (report !== undefined && result.outcome === 'passed') {
      const ms = report.migrations.reduce((sum, each) => sum + each.ms, 0);
      // The leader must know which migrations are to run online.
      if (result.online !== undefined) await this.#report(claim, result, ms, signal);
      const run = { version, ms, index: report.index, online: result.online };
      const names = provenNames(report, release, step);
      const passed = { names: new Set(names), dependent: release.names[names.length], run };
      this.#passed.set(claim.manifest, passed);
      return passed;
    }
    const ms = clock.now() - startedAt;
    if (this.#passed.get(claim.manifest)?.dependent !== step.name)
      this.#passed.delete(claim.manifest);
    // The leader counts the failures of a column change as attempts.
    if (changeLineOf(step) === undefined)
      this.#failed.set(key, { result, until: clock.now() + validMs(ms, FAILED_MS) });
    await this.#report(claim, result, ms, signal).catch(ignoreFailure);
    return result;
  }

  /** Returns the latest dry run of a rollout, and starts another if that one is outdated. */
  forRollout(rollout: Rollout): Trial | undefined {
    const { claim, stored, nowMs } = rollout;
    const last = stored ?? this.#rollouts.get(claim.manifest);
    const isValid = last !== undefined && nowMs < last.at + validMs(last.ms, ROLLOUT_MS);
    if (!isValid && !this.#isTryingRollout) void this.#tryRollout(rollout);
    return last;
  }

  async #tryRollout({ claim, signal, dryRun, onResult }: Rollout): Promise<void> {
    this.#isTryingRollout = true;
    const startedAt = this.#clock.now();
    try {
      const { outcome, outageMs, online, text } = await dryRun();
      const result = { outcome, outageMs, online, text: text.slice(0, REASON_MAX) };
      const ms = Math.ceil(this.#clock.now() - startedAt);
      this.#rollouts.set(claim.manifest, { ...result, ms, at: this.#clock.wallMs() });
      onResult();
      await this.#report(claim, result, ms, signal);
    } catch (error) {
      if (!(error instanceof QuorateError) && !signal.aborted) throw error;
    } finally {
      this.#isTryingRollout = false;
    }
  }

  async #report(
    claim: MigrationClaim,
    result: DryRunOutcome,
    ms: number,
    signal: AbortSignal,
  ): Promise<void> {
    const text = result.text.slice(0, REASON_MAX);
    const request = { op: 'tried', ...claim, ...result, text, ms: Math.ceil(ms) } as const;
    await this.#client.ask(request, { timeoutMs: REPORT_MS, signal });
  }
}

function validMs(tookMs: number, leastMs: number): number {
  return Math.max(leastMs, tookMs * VALID_FACTOR);
}

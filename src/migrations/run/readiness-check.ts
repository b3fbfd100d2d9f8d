import {
  notReady,
  overallReadiness,
  QuorateError,
  type Readiness,
} from '../../common/base/index.ts';
import {
  blockedOnlyByOlderCode,
  type DryRunReport,
  nextInLine,
  schemaReadiness,
  type Trial,
  whyChangeWaits,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { dryRunOf } from '../inspect/plan.ts';
import { readTables } from '../inspect/status.ts';
import { changeLineOf, claimOf, REASON_MAX } from '../schema-client.ts';
import type { Instance } from './reconciliation.ts';

/** A dry run's result is reused for HOLDS_MS, or HOLDS_TIMES times its duration if longer, as the data changes. */
const VALID_MS = 15_000;
const VALID_FACTOR = 9;
const CALL = { timeoutMs: 10_000 };
const TRIAL_MS = 600_000;
const TOO_SLOW = new Set(['TIMEOUT', 'SNAPSHOT_TOO_OLD']);

/**
 * Finds out what an instance waits for before it may serve. Meanwhile this class tries the migrations on a
 * copy of the data (a "trial"), so that no older instance is stopped for a migration that would fail.
 */
export class ReadinessCheck {
  readonly #instance: Instance;
  /** Dry-run results by hash of the migration list. A fallback for leaders whose release is too old to store them. */
  readonly #trials = new Map<string, Trial>();
  #isDryRunning = false;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  /** Returns whether this process can replace older ones, and dry-runs its migrations if due. Throws QuorateError. */
  async check(migrations: readonly Migrations[]): Promise<Readiness> {
    const { observer, clock, closing } = this.#instance;
    const sight = await readTables(observer, { ...CALL, signal: closing.signal });
    if (sight === undefined)
      return notReady('the instance has not registered its migrations with the leader yet');
    const { tables, presence } = sight;
    const nowMs = presence.nowMs ?? clock.wallMs();
    const parts = migrations.map((list) => {
      const { program, namespace } = list;
      const situation = tables.of(namespace);
      const next = list.step(nextInLine(program, situation.state)?.name ?? '');
      const isChange = next !== undefined && changeLineOf(next) !== undefined;
      const upgrade = isChange ? whyChangeWaits(next.name, presence) : undefined;
      if (upgrade !== undefined && situation.state.version < program.min) return notReady(upgrade);
      const blocked = blockedOnlyByOlderCode(program, situation, presence) ?? '';
      const recorded = situation.jobs.get(blocked)?.trials[program.digest];
      const trial = recorded ?? this.#trials.get(program.digest);
      if (blocked !== '' && !isStillValid(trial, nowMs)) void this.#dryRun(list, blocked);
      return schemaReadiness(program, situation, presence, trial);
    });
    return overallReadiness(parts);
  }

  async #dryRun(migrations: Migrations, blocked: string): Promise<void> {
    const { observer, client, participant, clock, poke } = this.#instance;
    if (this.#isDryRunning) return;
    this.#isDryRunning = true;
    const { signal } = this.#instance.closing;
    const startedAt = clock.now();
    try {
      const found = await dryRunOf(observer, migrations, { timeoutMs: TRIAL_MS, signal }).then(
        (report) => ({ ...trialResultOf(report), outageMs: estimateOutageMs(report, migrations) }),
        unknownResult,
      );
      const text = found.text.slice(0, REASON_MAX);
      const ms = Math.ceil(clock.now() - startedAt);
      const trial = { ...found, text, ms };
      this.#trials.set(migrations.program.digest, { ...trial, at: clock.wallMs() });
      poke();
      // Store the dry run's result at the leader. Older Quorate releases reject this request, which is ignored below.
      const claim = claimOf(migrations, blocked, participant, participant.boot);
      await client.ask({ op: 'tried', ...claim, ...trial }, { ...CALL, signal });
    } catch (error) {
      if (!(error instanceof QuorateError) && !signal.aborted) throw error;
    } finally {
      this.#isDryRunning = false;
    }
  }
}

type TrialResult = Pick<Trial, 'outcome' | 'text'>;

function isStillValid(trial: Trial | undefined, nowMs: number): boolean {
  if (trial === undefined) return false;
  return nowMs < trial.at + Math.max(VALID_MS, trial.ms * VALID_FACTOR);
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
function trialResultOf({ migrations }: DryRunReport): TrialResult {
  const needed = migrations.filter(({ kind }) => kind !== 'contract');
  for (const { name, outcome, message, stallMs, stallLimitMs } of needed) {
    if (outcome === 'failed') {
      return { outcome, text: message.startsWith(name) ? message : `${name}: ${message}` };
    }
    if (stallMs > stallLimitMs) {
      const text = `${name} blocks writers for ${stallMs} ms, but its limit is ${stallLimitMs} ms (stallMs)`;
      return { outcome: 'failed', text };
    }
  }
  const skipped = needed.find(({ outcome }) => outcome === 'skipped');
  if (skipped === undefined) return { outcome: 'passed', text: '' };
  return { outcome: 'unknown', text: `${skipped.name}: ${skipped.message}` };
}

/**
 * Turns an error that prevented the dry run, such as too much data or a timeout, into the outcome 'unknown'. Temporary
 * errors are rethrown instead, so that the dry run is attempted again soon.
 */
function unknownResult(error: unknown): TrialResult {
  if (!(error instanceof QuorateError)) throw error;
  const { code, retryable } = error;
  if (code === 'REHEARSAL_BUSY' || (retryable && !TOO_SLOW.has(code))) throw error;
  return { outcome: 'unknown', text: error.message };
}

import {
  notReady,
  overallReadiness,
  QuorateError,
  type Readiness,
} from '../../common/base/index.ts';
import {
  type DryRunReport,
  keptByOlderCode,
  schemaReadiness,
  type Trial,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { dryRunOf } from '../inspect/plan.ts';
import { readTables } from '../inspect/status.ts';
import { claimOf, REASON_MAX } from '../schema-client.ts';
import type { Program } from './reconciliation.ts';

/** Data changes, so a dry run is repeated after HOLDS_MS, or after HOLDS_TIMES its duration if that is longer. */
const HOLDS_MS = 15_000;
const HOLDS_TIMES = 9;
const CALL = { timeoutMs: 10_000 };
const TRIAL_MS = 600_000;
const TOO_SLOW = new Set(['TIMEOUT', 'SNAPSHOT_TOO_OLD']);

/**
 * Finds out what a copy of the program waits for before it may serve. Meanwhile this class tries the migrations on a
 * copy of the data (a "trial"), so that no older copy of the program is stopped for a migration that would fail.
 */
export class CopyOutlook {
  readonly #program: Program;
  /** This process's dry-run results, by digest of the migration list, in case the leader is too old to store them. */
  readonly #trials = new Map<string, Trial>();
  #isTrying = false;

  constructor(program: Program) {
    this.#program = program;
  }

  /** Returns the readiness of this copy of the program, and starts a trial if one is due. Throws QuorateError. */
  async look(migrations: readonly Migrations[]): Promise<Readiness> {
    const { observer, clock, closing } = this.#program;
    const sight = await readTables(observer, { ...CALL, signal: closing.signal });
    if (sight === undefined) return notReady('its migrations are not registered yet');
    const { tables, presence } = sight;
    const nowMs = presence.nowMs ?? clock.wallMs();
    const parts = migrations.map((list) => {
      const { program, namespace } = list;
      const situation = tables.of(namespace);
      const blocked = keptByOlderCode(program, situation, presence) ?? '';
      const recorded = situation.jobs.get(blocked)?.trials[program.digest];
      const trial = recorded ?? this.#trials.get(program.digest);
      if (blocked !== '' && !holds(trial, nowMs)) void this.#try(list, blocked);
      return schemaReadiness(program, situation, presence, trial);
    });
    return overallReadiness(parts);
  }

  async #try(migrations: Migrations, blocked: string): Promise<void> {
    const { observer, client, participant, clock, poke } = this.#program;
    if (this.#isTrying) return;
    this.#isTrying = true;
    const { signal } = this.#program.closing;
    const startedAt = clock.now();
    try {
      const found = await dryRunOf(observer, migrations, { timeoutMs: TRIAL_MS, signal }).then(
        (report) => ({ ...foundIn(report), outageMs: outageIn(report, migrations) }),
        notTried,
      );
      const text = found.text.slice(0, REASON_MAX);
      const ms = Math.ceil(clock.now() - startedAt);
      const trial = { ...found, text, ms };
      this.#trials.set(migrations.program.digest, { ...trial, at: clock.wallMs() });
      poke();
      // Leaders of older releases do not record trials.
      const claim = claimOf(migrations, blocked, participant, participant.boot);
      await client.ask({ op: 'tried', ...claim, ...trial }, { ...CALL, signal });
    } catch (error) {
      if (!(error instanceof QuorateError) && !signal.aborted) throw error;
    } finally {
      this.#isTrying = false;
    }
  }
}

type Found = Pick<Trial, 'outcome' | 'text'>;

function holds(trial: Trial | undefined, nowMs: number): boolean {
  if (trial === undefined) return false;
  return nowMs < trial.at + Math.max(HOLDS_MS, trial.ms * HOLDS_TIMES);
}

/** Returns the duration of the migrations that the program needs, in ms, with the pauses of backfills. */
function outageIn({ migrations }: DryRunReport, declared: Migrations): number {
  const { program } = declared;
  const times = migrations.map(({ name, ms, stallMs, batches }) => {
    if ((program.ordinal(name) ?? Number.POSITIVE_INFINITY) > program.min) return 0;
    if (batches === 0) return stallMs;
    const own = declared.step(name);
    return ms + (own?.step === 'batch' && own.pauseMs !== undefined ? batches * own.pauseMs : ms);
  });
  return Math.ceil(times.reduce((sum, each) => sum + each, 0));
}

/** Returns a trial's outcome from its dry run. Contracts are ignored: they never keep a program from serving. */
function foundIn({ migrations }: DryRunReport): Found {
  const needed = migrations.filter(({ kind }) => kind !== 'contract');
  for (const { name, outcome, message, stallMs, stallLimitMs } of needed) {
    if (outcome === 'failed') {
      return { outcome, text: message.startsWith(name) ? message : `${name}: ${message}` };
    }
    if (stallMs > stallLimitMs) {
      const text = `${name} keeps writers waiting for ${stallMs} ms, and may for ${stallLimitMs} ms (stallMs)`;
      return { outcome: 'failed', text };
    }
  }
  const skipped = needed.find(({ outcome }) => outcome === 'skipped');
  if (skipped === undefined) return { outcome: 'passed', text: '' };
  return { outcome: 'unknown', text: `${skipped.name}: ${skipped.message}` };
}

/**
 * Turns an error of the dry run itself, such as too much data or a timeout, into the outcome 'unknown'. Temporary
 * errors are rethrown instead, so that the next call of `look` tries again.
 */
function notTried(error: unknown): Found {
  if (!(error instanceof QuorateError)) throw error;
  const { code, retryable } = error;
  if (code === 'REHEARSAL_BUSY' || (retryable && !TOO_SLOW.has(code))) throw error;
  return { outcome: 'unknown', text: error.message };
}

import {
  type Logger,
  notReady,
  onAbort,
  overallReadiness,
  QuorateError,
  type Readiness,
  type Timer,
} from '../../common/base/index.ts';
import {
  blockedOnlyByOlderCode,
  graceLeftMs,
  neededNext,
  nextInLine,
  type Presence,
  partialTrial,
  type Situation,
  schemaReadiness,
  type Trial,
  trialObjection,
  whyChangeWaits,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { readTables } from '../inspect/status.ts';
import { changeLineOf, claimOf, REASON_MAX } from '../schema-client.ts';
import type { Instance } from './reconciliation.ts';
import { runTrial, VALID_FACTOR } from './trial.ts';

/** A dry run's result is reused for at least this long. Then it is repeated, as the data changes. */
const VALID_MS = 15_000;
const CALL = { timeoutMs: 10_000 };

/**
 * Finds out what an instance waits for before it may serve. Meanwhile this class tries the migrations on a
 * copy of the data (a "trial"), so that no older instance is stopped for a migration that would fail.
 */
export class ReadinessCheck {
  readonly #instance: Instance;
  readonly #log: Logger;
  readonly #databases: string | undefined;
  /** Dry-run results by hash of the migration list. A fallback for leaders whose release is too old to store them. */
  readonly #trials = new Map<string, Trial>();
  /** The lists whose partial dry run was logged. That comes before readiness, and before a policy excludes anybody. */
  readonly #warned = new Set<string>();
  #isDryRunning = false;
  #wakeUp: Timer | undefined;

  /** `databases` is the pattern of the databases that follow this one. */
  constructor(instance: Instance, databases: string | undefined, log: Logger) {
    this.#log = log;
    this.#databases = databases;
    this.#instance = instance;
    onAbort(instance.closing.signal, () => this.#wakeUp?.cancel());
  }

  /** Returns whether this process can replace older ones, and dry-runs its migrations if due. Throws QuorateError. */
  async check(migrations: readonly Migrations[]): Promise<Readiness> {
    const { observer, closing } = this.#instance;
    const sight = await readTables(observer, { ...CALL, signal: closing.signal });
    if (sight === undefined)
      return notReady('the instance has not registered its migrations with the leader yet');
    const { tables, presence } = sight;
    const parts = migrations.map((list) => {
      const { program, namespace } = list;
      const situation = tables.of(namespace);
      this.#wakeAfterGrace(situation, presence);
      const next = list.step(nextInLine(program, situation.state)?.name ?? '');
      const isChange = next !== undefined && changeLineOf(next) !== undefined;
      const upgrade = isChange ? whyChangeWaits(next.name, presence) : undefined;
      if (upgrade !== undefined && situation.state.version < program.min) return notReady(upgrade);
      const blocked = blockedOnlyByOlderCode(program, situation, presence);
      const trial =
        blocked === undefined ? undefined : this.#trialOf(list, blocked, situation, presence.nowMs);
      return schemaReadiness(program, situation, presence, trial);
    });
    return overallReadiness(parts);
  }

  /** Whether all migrations that the instance needs have passed their dry run. Starts it if due. Throws QuorateError. */
  async hasPassed(): Promise<boolean> {
    const { observer, migrations, closing } = this.#instance;
    const sight = await readTables(observer, { ...CALL, signal: closing.signal });
    if (sight === undefined) return false;
    return migrations.every((list) => {
      const situation = sight.tables.of(list.namespace);
      const name = neededNext(list.program, situation.state);
      if (name === undefined) return true;
      const trial = this.#trialOf(list, name, situation, sight.presence.nowMs);
      return trialObjection(situation, name, trial) === undefined;
    });
  }

  /** Begins a round as soon as the instances that have lost their connection stop counting. Nothing may serve until then. */
  #wakeAfterGrace({ participants }: Situation, presence: Presence): void {
    const { clock, poke, closing } = this.#instance;
    const leftMs = Math.max(...participants.map((each) => graceLeftMs(each, presence) ?? -1));
    if (leftMs < 0 || this.#wakeUp !== undefined || closing.signal.aborted) return;
    this.#wakeUp = clock.after(leftMs + 1, () => {
      this.#wakeUp = undefined;
      poke();
    });
  }

  /** Returns the latest dry run that began with the migration `name`, and starts another if that one is outdated. */
  #trialOf(
    list: Migrations,
    name: string,
    { jobs }: Situation,
    nowMs = this.#instance.clock.wallMs(),
  ): Trial | undefined {
    const { digest } = list.program;
    // An earlier leader refuses to store a partial result, and keeps the one before it.
    const stored = jobs.get(name)?.trials[digest];
    const own = this.#trials.get(digest);
    const trial =
      stored === undefined || (own?.outcome === 'partial' && own.at > stored.at) ? own : stored;
    if (trial?.outcome === 'partial' && !this.#warned.has(digest)) {
      this.#warned.add(digest);
      this.#log('warn', partialTrial(trial.text), { database: this.#instance.database.name });
    }
    if (!isStillValid(trial, nowMs)) void this.#dryRun(list, name);
    return trial;
  }

  async #dryRun(migrations: Migrations, blocked: string): Promise<void> {
    const { client, participant, clock, poke } = this.#instance;
    if (this.#isDryRunning) return;
    this.#isDryRunning = true;
    const { signal } = this.#instance.closing;
    const startedAt = clock.now();
    try {
      const found = await runTrial(this.#instance, migrations, this.#databases);
      const text = found.text.slice(0, REASON_MAX);
      const ms = Math.ceil(clock.now() - startedAt);
      const trial = {
        outcome: found.outcome,
        outageMs: found.outageMs,
        online: found.online,
        text,
        ms,
      };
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

function isStillValid(trial: Trial | undefined, nowMs: number): boolean {
  if (trial === undefined) return false;
  return nowMs < trial.at + Math.max(VALID_MS, trial.ms * VALID_FACTOR);
}

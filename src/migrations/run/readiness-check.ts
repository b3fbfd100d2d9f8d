import {
  type Logger,
  notReady,
  onAbort,
  overallReadiness,
  type Readiness,
  type Timer,
} from '../../common/base/index.ts';
import {
  blockedOnlyByOlderCode,
  dryRunObjection,
  graceLeftMs,
  neededNext,
  type Presence,
  partialDryRun,
  type Situation,
  schemaReadiness,
  type Trial,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { readTables } from '../inspect/status.ts';
import { claimOf } from '../schema-client.ts';
import type { DryRuns } from './dry-runs.ts';
import type { Instance } from './reconciliation.ts';
import { dryRunRollout } from './rollout-dry-run.ts';

const CALL = { timeoutMs: 10_000 };

/**
 * Finds out what an instance waits for before it may serve. Meanwhile its migrations get a dry run on a copy of the
 * data, so that no older instance is stopped for a migration that would fail.
 */
export class ReadinessCheck {
  readonly #instance: Instance;
  readonly #dryRuns: DryRuns;
  readonly #log: Logger;
  readonly #databases: string | undefined;
  /** The lists whose partial dry run was logged. That comes before readiness, and before a policy excludes anybody. */
  readonly #warned = new Set<string>();
  #wakeUp: Timer | undefined;

  /** `databases` is the pattern of the databases that follow this one. */
  constructor(instance: Instance, dryRuns: DryRuns, databases: string | undefined, log: Logger) {
    this.#dryRuns = dryRuns;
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
      const blocked = blockedOnlyByOlderCode(program, situation, presence);
      const last =
        blocked === undefined
          ? undefined
          : this.#lastDryRun(list, blocked, situation, presence.nowMs);
      return schemaReadiness(program, situation, presence, last);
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
      const last = this.#lastDryRun(list, name, situation, sight.presence.nowMs);
      return dryRunObjection(situation, name, last) === undefined;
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
  #lastDryRun(
    list: Migrations,
    name: string,
    { jobs }: Situation,
    nowMs = this.#instance.clock.wallMs(),
  ): Trial | undefined {
    const instance = this.#instance;
    const { participant, closing, database } = instance;
    const { digest } = list.program;
    const last = this.#dryRuns.forRollout({
      claim: claimOf(list, name, participant, participant.boot),
      stored: jobs.get(name)?.trials[digest],
      nowMs,
      signal: closing.signal,
      dryRun: () => dryRunRollout(instance, list, this.#databases),
      onResult: instance.poke,
    });
    if (last?.outcome === 'partial' && !this.#warned.has(digest)) {
      this.#warned.add(digest);
      this.#log('warn', partialDryRun(last.text), { database: database.name });
    }
    return last;
  }
}

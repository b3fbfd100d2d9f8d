import type { NamespaceReport, SchemaOptions } from '../../client/index.ts';
import {
  ignoreFailure,
  notReady,
  onAbort,
  QuorateError,
  type Readiness,
  SERVING,
  withResolvers,
} from '../../common/base/index.ts';
import { MIGRATION_FAILURES } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import type { RecordedHistory } from '../recorded.ts';
import type { Registered } from '../schema-client.ts';
import type { Step } from '../steps.ts';
import { type Applier, applyMigration } from './applier.ts';
import type { CopyOutlook } from './copy-outlook.ts';
import type { ProgramHooks } from './program-hooks.ts';
import { type MigrationError, migrationKey, type SchemaPlatform } from './reconciliation.ts';

/** How a program takes part in migrations. */
export interface CoordinatorOptions
  extends Pick<SchemaPlatform, 'pauses' | 'onReadiness'>,
    Omit<Applier, 'sleep' | 'isClosed'> {
  /**
   * The program's migration lists, shared with its other parts. The coordinator updates the array in place with the
   * kinds and checksums that the database stored for applied migrations.
   */
  readonly migrations: Migrations[];
  readonly history: Pick<RecordedHistory, 'agree' | 'token'>;
  readonly mode: NonNullable<SchemaOptions['mode']>;
  /** Runs the application's hooks, tasks and `schema.policy`, before each migration and after each check for work. */
  readonly migrationHooks?: ProgramHooks | undefined;
  /** Finds out what the program waits for while it may not serve. */
  readonly outlook: Pick<CopyOutlook, 'look'>;
}

/**
 * Average pause between two iterations of the coordinator's loop, while the program waits and while it serves. Each
 * pause is random, between 50 % and 150 % of this average.
 */
const WAITING_MS = 1_000;
const SERVING_MS = 5_000;
/** Interval at which a waiting program polls the nearest node for migration progress, which spares the leader. */
const WATCH_MS = 150;
/** Pause after a temporary error. */
const RETRY_MS = 250;
const CALL = { timeoutMs: 30_000 };
/** Delay of a timer that never fires. It keeps the process alive while a caller waits for the migration loop. */
const AWAKE_MS = 2 ** 31;
/** On closing, how long to wait for the request in flight, and then for the leader to deregister this program. */
const LEAVE_MS = 2_000;

/** Errors that waiting does not solve: they need other code or an operator. */
const FINAL = new Set([
  'SCHEMA_TOO_NEW',
  'SCHEMA_DIVERGED',
  'SCHEMA_EPOCH_GAP',
  'BAD_MIGRATIONS',
  'PARTICIPANT_CONFLICT',
  // Permanent only if the leader rejects the whole list with it: a new migration was inserted before an applied one.
  'MIGRATION_OUT_OF_ORDER',
]);
/** Errors for a migration that is blocked for now, and may succeed later. */
const PASSING = new Set([
  'MIGRATION_BLOCKED',
  'MIGRATION_HELD',
  'MIGRATION_OUT_OF_ORDER',
  'SCHEMA_UNREGISTERED',
  // A C dqlite member cannot lock out code that the migration breaks. An operator can replace it or force the
  // migration.
  'UNSAFE_MIGRATION',
]);

/** Errors that mean a migration has failed. Any other error may leave the outcome unknown, so the loop retries. */
const FAILED = new Set([
  ...MIGRATION_FAILURES,
  'MIGRATION_INVALID',
  'MIGRATION_STUCK',
  'MIGRATION_UNKNOWN',
  'DRIFT_DETECTED',
  'CHECKSUM_MISMATCH',
]);

/** The name that events use for the repeatable SQL (triggers, views), which has no migration name. */
const REPEATABLE = 'repeatable';

/** Errors for a rejected migration list that may go away once it uses the kinds and checksums in the database. */
const OTHERWISE = new Set(['SCHEMA_DIVERGED', 'SCHEMA_TOO_NEW', 'MIGRATION_OUT_OF_ORDER']);

const OLD_LEADER = new QuorateError(
  'MIGRATION_BLOCKED',
  'triggers and views wait for the leader, whose release cannot make them again: upgrade that node, or let a newer one lead (quorate cluster transfer)',
  { retryable: true },
);

const NOT_LOOKED = notReady('it has not looked at its migrations yet');

type Verdict =
  | { readonly kind: 'serving'; readonly error?: undefined }
  | { readonly kind: 'waiting' | 'refused'; readonly error: QuorateError };

/**
 * Runs a program's migration loop. Each iteration (a "look") sends the program's migration list to the leader, and
 * applies the migrations that may be applied. An iteration relies only on the database's current state, so a lost
 * message, a race or an unknown outcome costs only another iteration (ML1, ML2, ML3).
 */
export class Coordinator {
  readonly #options: CoordinatorOptions;
  readonly #applier: Applier;
  /** Callers waiting for the migration loop to decide next whether the program may use the database. */
  readonly #waiters = new Set<() => void>();
  /** The error of each migration that has failed in a way that waiting cannot fix, keyed by namespace and name. */
  readonly #stuck = new Map<string, QuorateError>();
  /**
   * True if an operator cleared a migration's failure (`repair`) during the current iteration of the loop. Failures
   * seen in the rest of that iteration may predate the repair, so they are ignored.
   */
  #isOutdated = false;
  /** Migrations requested with `schema.up()`. They are applied even if this program normally leaves that to others. */
  readonly #granted = new Set<string>();
  /** Migrations that the loop's current iteration found blocked. */
  #blocked: MigrationError[] = [];
  /** Keys of the migrations that this program has applied. */
  readonly #applied: string[] = [];
  #verdict: Verdict | undefined;
  #readiness: Readiness = NOT_LOOKED;
  #reports: readonly NamespaceReport[] = [];
  /**
   * Whether the repeatable SQL (triggers, views) must run: 'first' = this program has not run it yet; 'again' = the
   * schema may have changed since; undefined = no.
   */
  #mustRepeat: 'first' | 'again' | undefined = 'first';
  #closed = false;
  readonly #abandon = new AbortController();
  /** Ends the loop's current sleep, so that the next iteration starts at once. */
  #wake: () => void = () => undefined;
  #running: Promise<void> | undefined;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
    this.#applier = {
      ...options,
      onEvent: (event) => {
        if (event.kind === 'batch' && this.#readiness.state !== 'serving') {
          this.#show(notReady(`${event.name} is being applied: ${event.done} rows so far`));
        }
        options.onEvent(event);
      },
      sleep: (ms) => this.#sleep(ms),
      isClosed: () => this.#closed,
    };
  }

  /** The migration state of each namespace, from the leader's latest response to this program's migration list. */
  get reports(): readonly NamespaceReport[] {
    return this.#reports;
  }

  report(namespace: string): NamespaceReport | undefined {
    return this.#reports.find((each) => each.namespace === namespace);
  }

  /** Whether this copy of the program is ready to replace an older copy. */
  get readiness(): Readiness {
    return this.#readiness;
  }

  /** The permanent error that bars this program from the database; undefined if it serves or only has to wait. */
  get refusal(): QuorateError | undefined {
    return this.#verdict?.kind === 'refused' ? this.#verdict.error : undefined;
  }

  #show(readiness: Readiness): void {
    const { state, reason } = this.#readiness;
    if (readiness.state === state && readiness.reason === reason) return;
    this.#readiness = readiness;
    this.#options.onReadiness?.();
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Lets this program apply the named migrations, even if its `mode` normally leaves that to other programs. */
  allow(namespace: string, names: Iterable<string>): void {
    for (const name of names) this.#granted.add(migrationKey(namespace, name));
    this.poke();
  }

  /** Forgets the error of a migration, because an operator allowed another attempt. */
  forgive(namespace: string, name: string): void {
    this.#stuck.delete(migrationKey(namespace, name));
    this.#isOutdated = true;
    // Clear the error that bars this program from the database. If another one applies, the loop sets it again.
    if (this.#verdict?.kind === 'refused') this.#verdict = undefined;
  }

  /** Returns the first permanent error recorded for these pending migrations. */
  failure(namespace: string, names: Iterable<string>): QuorateError | undefined {
    const errors = Array.from(names, (name) => this.#stuck.get(migrationKey(namespace, name)));
    return errors.find(Boolean);
  }

  /**
   * Resolves after the coordinator's next look (one check of the database's migration state). Throws CLOSED, the
   * signal's reason, or an error that retrying cannot fix.
   */
  async looked(signal?: AbortSignal): Promise<void> {
    const refuse = (): void => {
      signal?.throwIfAborted();
      if (this.#verdict?.kind === 'refused') throw this.#verdict.error;
      if (this.#closed) throw new QuorateError('CLOSED', 'the schema is closed');
    };
    refuse();
    const { clock, pauses } = this.#options;
    // The loop's own timers do not keep the process alive, so this one does while a caller waits.
    const awake = pauses && clock.after(AWAKE_MS, () => undefined);
    const next = withResolvers<void>();
    this.#waiters.add(next.resolve);
    const unlisten = onAbort(signal, next.resolve);
    await next.promise;
    this.#waiters.delete(next.resolve);
    unlisten();
    awake?.cancel();
    refuse();
  }

  poke(): void {
    this.#wake();
  }

  /**
   * Resolves when the program may use the database. Throws errors that waiting does not solve: SCHEMA_TOO_NEW,
   * SCHEMA_DIVERGED, SCHEMA_EPOCH_GAP, MIGRATION_OUT_OF_ORDER, the error of a failed migration, and CLOSED.
   */
  async ready(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    while (this.#verdict?.kind !== 'serving') await this.looked(signal);
  }

  /** Stops the migration loop and deregisters this program at the leader, so that no migration waits for it. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.poke();
    for (const wake of this.#waiters) wake();
    const { client, participant, clock } = this.#options;
    // Abort the loop's request to the leader after a while. With no leader, it would delay closing until its timeout.
    const late = clock.after(LEAVE_MS, () => this.#abandon.abort());
    await this.#running;
    late.cancel();
    await client.ask({ op: 'leave', ...participant }, { timeoutMs: LEAVE_MS }).catch(ignoreFailure);
  }

  async #run(): Promise<void> {
    while (!this.#closed) {
      let waitMs = RETRY_MS;
      // Read the token that tracks migration changes first, so that a change during this iteration ends the next pause.
      const isWaiting = this.#verdict?.kind === 'waiting';
      const token = isWaiting ? await this.#options.history.token() : undefined;
      try {
        waitMs = await this.#look();
        if (this.#verdict?.kind === 'waiting') this.#show(await this.#outlook(this.#verdict.error));
      } catch (error) {
        if (this.#abandon.signal.aborted) return;
        if (!(error instanceof QuorateError)) throw error;
        if (FINAL.has(error.code)) {
          this.#settle({ kind: 'refused', error });
          waitMs = SERVING_MS;
        } else {
          this.#settle({ kind: 'waiting', error });
          // The leader may be only briefly unreachable, so report this error only if the program is already not ready.
          if (this.#readiness.state === 'not-ready') this.#show(notReady(error.message));
        }
      }
      await this.#pause(waitMs, token);
    }
  }

  /** Works out whether a program held up by the error `waiting` is ready to replace older ones. Throws QuorateError. */
  async #outlook(waiting: QuorateError): Promise<Readiness> {
    // The leader's Quorate release is too old to recreate triggers and views, so wait for a newer leader.
    if (waiting === OLD_LEADER) return { state: 'waiting', reason: waiting.message };
    const { migrations, outlook } = this.#options;
    return this.#behind() ? await outlook.look(migrations) : notReady(waiting.message);
  }

  /**
   * Pauses between two iterations of the loop. A change of the migration tables ends the pause early, because writers
   * may be waiting for the next migration.
   */
  async #pause(meanMs: number, token: string | undefined): Promise<void> {
    let isOver = false;
    // Poll for migration changes only if no migration has failed, or each change would retry the failed one at once.
    if (this.#verdict?.kind === 'waiting' && this.#stuck.size === 0) {
      void this.#watch(token, () => isOver || this.#closed);
    }
    await this.#sleep(meanMs);
    isOver = true;
  }

  async #watch(token: string | undefined, isOver: () => boolean): Promise<void> {
    const { history, clock, pauses = clock } = this.#options;
    const before = token ?? (await history.token());
    while (before !== undefined && !isOver()) {
      await new Promise<void>((resolve) => pauses.after(WATCH_MS, resolve));
      if (isOver()) return;
      const now = await history.token();
      if (now !== undefined && now !== before && !isOver()) return this.poke();
    }
  }

  #sleep(meanMs: number): Promise<void> {
    if (this.#closed) return Promise.resolve();
    const { clock, pauses = clock, random } = this.#options;
    return new Promise((resolve) => {
      const timer = pauses.after(meanMs * (0.5 + random.float()), resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  /** Sends the migration list to the leader and applies what it can. Returns the ms to pause before the next time. */
  async #look(): Promise<number> {
    this.#isOutdated = false;
    for (;;) {
      this.#note(await this.#register());
      if (!(await this.#applySome())) break;
      if (this.#closed) return 0;
    }
    const behind = this.#behind();
    const serving = behind === undefined;
    if (serving && this.#mustRepeat !== undefined && this.#options.mode === 'coordinate') {
      const obstacle = await this.#repeat(this.#mustRepeat === 'again');
      if (obstacle !== undefined) {
        this.#settle(obstacle);
        return obstacle.kind === 'waiting' ? WAITING_MS : SERVING_MS;
      }
    }
    // Let the program use the database now, without waiting for its hooks and tasks.
    if (serving) this.#settle({ kind: 'serving' });
    const applied = this.#applied;
    const look = { reports: this.#reports, serving, blocked: this.#blocked, applied };
    const refusal = await this.#options.migrationHooks?.afterReconciliation(look);
    if (serving) return SERVING_MS;
    this.#settle(refusal ? { kind: 'refused', error: refusal } : this.#judge(behind));
    return WAITING_MS;
  }

  /** Stores the leader's response to the migration list, and emits an event for each namespace that has changed. */
  #note({ declaration, namespaces }: Registered): void {
    const { client, onEvent } = this.#options;
    client.access.declare(declaration);
    const before = this.#reports;
    this.#reports = namespaces;
    for (const [i, { namespace, version, generation }] of namespaces.entries()) {
      if (before[i]?.generation === generation && before[i]?.version === version) continue;
      // The migration state has changed, so the error that barred this program from the database may no longer apply.
      if (this.#verdict?.kind === 'refused') this.#verdict = undefined;
      // Recreate triggers and views, because the program that changed the schema may have stopped before it did so.
      this.#mustRepeat ??= 'again';
      onEvent({ kind: 'registered', namespace, version, generation });
    }
  }

  /** Returns the first namespace in which the program may not serve. */
  #behind(): NamespaceReport | undefined {
    return this.#reports.find(({ canServe }) => !canServe);
  }

  /**
   * Runs the repeatable SQL (triggers, views) before the program serves. Code that is older than the database skips
   * this and leaves it to newer code. Returns the reason if the program may not serve.
   */
  async #repeat(again: boolean): Promise<Verdict | undefined> {
    const { client, migrations, participant } = this.#options;
    let isDone = true;
    for (const { namespace, program, repeatable: sql } of migrations) {
      if (sql === '' || (this.report(namespace)?.version ?? 0) > program.max) continue;
      const key = migrationKey(namespace, REPEATABLE);
      try {
        await client.ask({ op: 'repeat', namespace, sql, by: participant.id, again }, CALL);
        this.#stuck.delete(key);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        const isOldLeader = error.code === 'SCHEMA_BAD_REQUEST';
        if (error.code === 'DRIFT_DETECTED') {
          // The schema was changed outside of migrations. An operator must resolve that, but the program can serve
          // meanwhile.
          this.#noteFailure({ namespace, name: REPEATABLE, error });
        } else if (isOldLeader || PASSING.has(error.code)) {
          // Triggers and views cannot be recreated now. A starting program waits, a serving one carries on.
          if (this.#verdict?.kind !== 'serving') {
            return { kind: 'waiting', error: isOldLeader ? OLD_LEADER : error };
          }
        } else if (error.rawCode === undefined && !FAILED.has(error.code)) throw error;
        else return { kind: 'refused', error };
        isDone = false;
      }
    }
    if (isDone) this.#mustRepeat = undefined;
    return undefined;
  }

  async #register(): Promise<Registered> {
    const { client, participant, migrations, history } = this.#options;
    const call = { ...CALL, signal: this.#abandon.signal };
    for (let agreed = false; ; agreed = true) {
      try {
        const answer = await client.register(participant, migrations, call);
        const hasNews = answer.namespaces.some(({ generation }, i) => {
          return generation > 0 && this.#reports[i]?.generation !== generation;
        });
        if (agreed || !hasNews || !(await history.agree(migrations, false, call))) return answer;
      } catch (error) {
        const may = error instanceof QuorateError && OTHERWISE.has(error.code);
        if (agreed || !may || !(await history.agree(migrations, true, call))) throw error;
      }
    }
  }

  /** For a program whose needed migrations are not applied, decides whether it keeps waiting or fails for good. */
  #judge({ code, reason, namespace, pending, stuck }: NamespaceReport): Verdict {
    // Use this program's own failure, or else the leader's `stuck`, which reports one that happened in another program.
    const failure =
      this.failure(namespace, pending) ?? (stuck && new QuorateError('MIGRATION_STUCK', stuck));
    if (failure && !this.#isOutdated) return { kind: 'refused', error: failure };
    const error = new QuorateError(code, `namespace ${namespace}: ${reason}`, { retryable: true });
    return { kind: this.#options.mode === 'require' ? 'refused' : 'waiting', error };
  }

  /** Tries each pending migration once. Returns true if any was applied, since that may unblock further ones. */
  async #applySome(): Promise<boolean> {
    const { migrations, mode } = this.#options;
    this.#blocked = [];
    let any = false;
    for (const each of migrations) {
      for (const name of this.report(each.namespace)?.pending ?? []) {
        const step = each.step(name);
        const may = mode === 'coordinate' || this.#granted.has(migrationKey(each.namespace, name));
        if (step === undefined || this.#closed || !may) continue;
        if (await this.#tryOne(each, step)) any = true;
      }
    }
    return any;
  }

  async #tryOne(migrations: Migrations, step: Step): Promise<boolean> {
    const { onEvent, migrationHooks } = this.#options;
    const { namespace } = migrations;
    const { name } = step;
    const key = migrationKey(namespace, name);
    if (this.#readiness === NOT_LOOKED) this.#show(notReady(`${name} is being applied`));
    try {
      if ((await migrationHooks?.prepare(migrations, step)) === false) return false;
      const isOwn = await applyMigration(this.#applier, migrations, step);
      if (isOwn) this.#applied.push(key);
      this.#stuck.delete(key);
      this.#mustRepeat ??= 'again';
      return true;
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      if (PASSING.has(error.code)) {
        this.#stuck.delete(key);
        this.#blocked.push({ namespace, name, error });
        onEvent({ kind: 'blocked', namespace, name, error });
        return false;
      }
      // The migration may or may not have been applied. Rethrow, and let the loop's next iteration find out.
      if (!FAILED.has(error.code)) throw error;
      if (!this.#isOutdated) this.#noteFailure({ namespace, name, error });
      return false;
    }
  }

  /** Remembers a permanent error, and reports it unless the last attempt had the same code. */
  #noteFailure(failed: MigrationError): void {
    const { onEvent } = this.#options;
    const { code } = failed.error;
    const key = migrationKey(failed.namespace, failed.name);
    const isKnown = this.#stuck.get(key)?.code === code;
    this.#stuck.set(key, failed.error);
    if (isKnown) return;
    onEvent({ kind: 'failed', ...failed });
    if (code === 'DRIFT_DETECTED') onEvent({ kind: 'drift', ...failed });
    if (code === 'MIGRATION_STUCK') onEvent({ kind: 'stuck', ...failed });
  }

  #settle(verdict: Verdict): void {
    const before = this.#verdict;
    this.#verdict = verdict;
    if (verdict.kind === 'serving') this.#show(SERVING);
    if (verdict.kind === 'refused') this.#show(notReady(verdict.error.message));
    const isNews = before === undefined || before.error?.message !== verdict.error?.message;
    if (isNews) this.#announce(verdict, before?.kind === 'serving');
    for (const wake of this.#waiters) wake();
  }

  #announce({ kind, error }: Verdict, hasServed: boolean): void {
    const { onEvent } = this.#options;
    if (kind === 'serving') {
      for (const { namespace, version } of this.#reports) onEvent({ kind, namespace, version });
    } else if (kind === 'refused') {
      if (hasServed) onEvent({ kind: 'fenced', error });
      onEvent({ kind, error });
    } else {
      const namespace = this.#behind()?.namespace ?? '';
      onEvent({ kind, namespace, code: error.code, reason: error.message });
    }
  }
}

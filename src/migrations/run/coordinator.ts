import type { NamespaceReport } from '../../client/index.ts';
import {
  type Clock,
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
import type { MigrationError, MigrationName } from './reconciliation.ts';

/** How a program takes part in migrations. */
export interface CoordinatorOptions extends Omit<Applier, 'sleep' | 'isClosed'> {
  /** Clock for the loop's pauses, whose timers must not keep the process alive; default `clock`. */
  readonly pauses?: Pick<Clock, 'after'> | undefined;
  /**
   * Lists of migrations, shared by all parts of the program. The coordinator replaces each by the version that the
   * database has recorded.
   */
  readonly migrations: Migrations[];
  readonly history: Pick<RecordedHistory, 'agree' | 'token'>;
  /**
   * 'coordinate': applies what may be applied; 'wait': leaves that to others; 'require': fails unless everything is
   * applied.
   */
  readonly mode: 'coordinate' | 'wait' | 'require';
  /** Runs the program's hooks, tasks and policies before a migration and after each iteration of the loop. */
  readonly migrationHooks?: ProgramHooks | undefined;
  /** Finds out what the program waits for while it may not serve. */
  readonly outlook: Pick<CopyOutlook, 'look'>;
  /** Called when `readiness` has changed. */
  onReadiness(): void;
}

/**
 * Average pause between two iterations of the coordinator's loop, while the program waits and while it serves. Each
 * pause is random, between 50 % and 150 % of this average.
 */
const WAITING_MS = 1_000;
const SERVING_MS = 5_000;
/** Interval for polling the nearest node's fence token, which shows schema changes at no cost to the leader. */
const WATCH_MS = 150;
/** Pause after a temporary error. */
const RETRY_MS = 250;
const CALL = { timeoutMs: 30_000 };
/** Delay of a timer that never fires. It only keeps the process alive while a caller awaits `looked`. */
const AWAKE_MS = 2 ** 31;
/** Timeout of each of the two waits in `close`: for a running registration, and for the request to leave. */
const LEAVE_MS = 2_000;

/** Errors that waiting does not solve: they need other code or an operator. */
const FINAL = new Set([
  'SCHEMA_TOO_NEW',
  'SCHEMA_DIVERGED',
  'SCHEMA_EPOCH_GAP',
  'BAD_MIGRATIONS',
  'PARTICIPANT_CONFLICT',
  // Final only at registration, where it means that a new migration was inserted before an applied one.
  'MIGRATION_OUT_OF_ORDER',
]);
/** Errors for a migration that is blocked for now, and may succeed later. */
const PASSING = new Set([
  'MIGRATION_BLOCKED',
  'MIGRATION_HELD',
  'MIGRATION_OUT_OF_ORDER',
  'SCHEMA_UNREGISTERED',
  // A C dqlite node is a member and cannot keep older code out. An operator can replace the node, or override.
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

/** Registration errors that may only mean that the database recorded a migration with another kind or checksum. */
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

/** Returns a migration's key in maps. It includes the namespace, because names are unique only within one. */
function keyOf(namespace: string, name: string): string {
  return `${namespace} ${name}`;
}

/**
 * Runs a program's migration loop. Each iteration, called a "look", registers the program and applies the migrations
 * that may be applied. An iteration relies only on the database's current state, so a lost message, a race or an
 * unknown outcome costs only another iteration (ML1, ML2, ML3).
 */
export class Coordinator {
  readonly #options: CoordinatorOptions;
  readonly #applier: Applier;
  /** Callers that wait for the loop's next verdict: serving, waiting or refused. */
  readonly #waiters = new Set<() => void>();
  /** Permanent errors, by `keyOf`. */
  readonly #stuck = new Map<string, QuorateError>();
  /**
   * True if an operator allowed another attempt during the current iteration. Failures found in the rest of the
   * iteration may predate that decision, so they are ignored.
   */
  #isOutdated = false;
  /** Migrations (by `keyOf`) that `schema.up()` asked for. They are applied even in mode 'wait' or 'require'. */
  readonly #granted = new Set<string>();
  /** Migrations that the loop's current iteration found blocked. */
  #blocked: MigrationError[] = [];
  /** Applied migrations not yet reported to the hooks. Kept across iterations, since an iteration may end early. */
  readonly #applied: MigrationName[] = [];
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

  /** The state of each namespace, from the leader's latest response to a registration. */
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

  /** The error for which the program is refused, if waiting cannot fix it. */
  get refusal(): QuorateError | undefined {
    return this.#verdict?.kind === 'refused' ? this.#verdict.error : undefined;
  }

  #show(readiness: Readiness): void {
    const { state, reason } = this.#readiness;
    if (readiness.state === state && readiness.reason === reason) return;
    this.#readiness = readiness;
    this.#options.onReadiness();
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Lets the program apply these migrations in any mode. */
  allow(namespace: string, names: Iterable<string>): void {
    for (const name of names) this.#granted.add(keyOf(namespace, name));
    this.poke();
  }

  /** Forgets the error of a migration, because an operator allowed another attempt. */
  forgive(namespace: string, name: string): void {
    this.#stuck.delete(keyOf(namespace, name));
    this.#isOutdated = true;
    // Stop refusing the program. If another error still applies, the loop's next iteration refuses it again.
    if (this.#verdict?.kind === 'refused') this.#verdict = undefined;
  }

  /** Returns the first permanent error recorded for these pending migrations. */
  failure(namespace: string, names: Iterable<string>): QuorateError | undefined {
    return Array.from(names, (name) => this.#stuck.get(keyOf(namespace, name))).find(Boolean);
  }

  /**
   * Resolves after the coordinator's next look (one check of the database's migration state). Throws CLOSED, the
   * signal's reason, or an error that retrying cannot fix.
   */
  async looked(signal?: AbortSignal): Promise<void> {
    this.start();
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

  /** Stops taking part, and removes the participant so that no other program waits for it. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.poke();
    for (const wake of this.#waiters) wake();
    const { client, participant, clock } = this.#options;
    // Abort a running registration after a while. Without a leader it would delay closing by its whole timeout.
    const late = clock.after(LEAVE_MS, () => this.#abandon.abort());
    await this.#running;
    late.cancel();
    await client.ask({ op: 'leave', ...participant }, { timeoutMs: LEAVE_MS }).catch(ignoreFailure);
  }

  async #run(): Promise<void> {
    while (!this.#closed) {
      let waitMs = RETRY_MS;
      // Read the fence token first, so that a change during this iteration, which may miss it, ends the next pause.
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
          // The leader may be only briefly unreachable, so keep a readiness of 'serving' or 'waiting'.
          if (this.#readiness.state === 'not-ready') this.#show(notReady(error.message));
        }
      }
      await this.#pause(waitMs, token);
    }
  }

  /** Returns the readiness of a program that cannot serve yet, for the reason `waiting`. Throws QuorateError. */
  async #outlook(waiting: QuorateError): Promise<Readiness> {
    // The leader's release is too old to run the repeatable SQL, so the program waits for another leader.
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
    // Do not watch after a migration has failed, or each change would trigger another attempt at once.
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

  /** Runs one iteration: registers the program and applies what it can. Returns the pause before the next, in ms. */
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
    const applied = this.#applied.splice(0);
    const look = { reports: this.#reports, serving, blocked: this.#blocked, applied };
    const refusal = await this.#options.migrationHooks?.afterReconciliation(look);
    if (serving) return SERVING_MS;
    this.#settle(refusal ? { kind: 'refused', error: refusal } : this.#judge(behind));
    return WAITING_MS;
  }

  /** Stores the response to a registration, and reports the namespaces whose state has changed. */
  #note({ declaration, namespaces }: Registered): void {
    const { client, onEvent } = this.#options;
    client.access.declare(declaration);
    const before = this.#reports;
    this.#reports = namespaces;
    for (const [i, { namespace, version, generation }] of namespaces.entries()) {
      if (before[i]?.generation === generation && before[i]?.version === version) continue;
      // The state of the database has changed, so an earlier refusal may no longer hold.
      if (this.#verdict?.kind === 'refused') this.#verdict = undefined;
      // The program that changed the schema may have stopped before it recreated the triggers and views.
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
      const key = keyOf(namespace, REPEATABLE);
      try {
        await client.ask({ op: 'repeat', namespace, sql, by: participant.id, again }, CALL);
        this.#stuck.delete(key);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        const isOldLeader = error.code === 'SCHEMA_BAD_REQUEST';
        if (error.code === 'DRIFT_DETECTED') {
          // An operator must resolve the schema drift, but the program can serve meanwhile.
          this.#noteFailure({ namespace, name: REPEATABLE, error });
        } else if (isOldLeader || PASSING.has(error.code)) {
          // A program that is already serving continues to serve.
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

  /** Decides whether waiting helps a program that may not serve. */
  #judge({ code, reason, namespace, pending, stuck }: NamespaceReport): Verdict {
    // The leader reports `stuck`, so a program also learns of a migration that failed in another program.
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
        const may = mode === 'coordinate' || this.#granted.has(keyOf(each.namespace, name));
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
    const key = keyOf(namespace, name);
    if (this.#readiness === NOT_LOOKED) this.#show(notReady(`${name} is being applied`));
    try {
      if ((await migrationHooks?.prepare(migrations, step)) === false) return false;
      const isOwn = await applyMigration(this.#applier, migrations, step);
      if (isOwn) this.#applied.push({ namespace, name });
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
      // The outcome may be unknown. The next registration shows whether the migration was applied.
      if (!FAILED.has(error.code)) throw error;
      if (!this.#isOutdated) this.#noteFailure({ namespace, name, error });
      return false;
    }
  }

  /** Remembers a permanent error, and reports it unless the last attempt had the same code. */
  #noteFailure(failed: MigrationError): void {
    const { onEvent } = this.#options;
    const { code } = failed.error;
    const key = keyOf(failed.namespace, failed.name);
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

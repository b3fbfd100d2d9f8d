import type { Timer } from '../../../common/base/index.ts';
import {
  MIGRATION_LOG_MS,
  migrationLogLine,
  type RunningMigration,
} from '../../../common/metrics/index.ts';
import type { PhaseReport } from '../../machine/index.ts';
import type { NodeContext } from '../context.ts';
import type { Trail, TrailMigration } from './trail.ts';

/** A migration that runs in batches is listed until none has begun for this long. Its instance may have ended. */
const BATCH_KEPT_MS = 60_000;

/** Lists and logs what this node's threads are doing for migrations. */
export class RunningMigrations {
  readonly #node: NodeContext;
  readonly #trails: () => readonly Trail[];
  /** The migrations that run in batches. Every other phase ends with its trail. */
  readonly #batched = new Map<string, TrailMigration>();
  #nextLog: Timer | undefined;

  /** `trails` returns those of all requests and transactions that have not ended. */
  constructor(node: NodeContext, trails: () => readonly Trail[]) {
    this.#node = node;
    this.#trails = trails;
  }

  /** `trail` is undefined if the client has gone. */
  note({ database, namespace, name, doing }: PhaseReport, trail: Trail | undefined): void {
    const key = JSON.stringify([database, namespace, name]);
    const now = this.#node.options.clock.now();
    const last = doing?.isBatch ? this.#batched.get(key) : trail?.migration;
    const goesOn = last?.phase === doing?.phase ? last : undefined;
    const { since = now, logged = 0 } = goesOn ?? {};
    const migration = doing && { database, namespace, name, ...doing, since, logged, lastAt: now };
    if (trail !== undefined) trail.migration = migration;
    if (migration?.isBatch) this.#batched.set(key, migration);
    else if (trail?.isDryRun !== true) this.#batched.delete(key);
    this.#watch();
  }

  /** Call this when the leadership ends, since the next leader gets the batches. */
  forgetBatches(): void {
    this.#batched.clear();
  }

  list(): readonly RunningMigration[] {
    return this.#current().map((migration) => this.#entryOf(migration));
  }

  stop(): void {
    this.#nextLog?.cancel();
  }

  #current(): readonly TrailMigration[] {
    const now = this.#node.options.clock.now();
    for (const [key, { lastAt }] of this.#batched) {
      if (now - lastAt > BATCH_KEPT_MS) this.#batched.delete(key);
    }
    const own = this.#trails().flatMap(({ migration }) => migration ?? []);
    return [...new Set([...own.filter(({ isBatch }) => !isBatch), ...this.#batched.values()])];
  }

  #entryOf(migration: TrailMigration): RunningMigration {
    const { database, namespace, name, phase, progress, isBatch, since, lastAt } = migration;
    const { address: node, clock } = this.#node.options;
    const ageMs = Math.round(clock.now() - since);
    const idleMs = isBatch ? Math.round(clock.now() - lastAt) : 0;
    return { node, database, namespace, name, phase, progress, ageMs, idleMs };
  }

  #watch(): void {
    if (this.#node.stopping) return;
    this.#nextLog ??= this.#node.options.clock.after(MIGRATION_LOG_MS, () => this.#log());
  }

  /** Batches are logged by the instance that sends them. */
  #log(): void {
    this.#nextLog = undefined;
    const current = this.#current();
    for (const migration of current) {
      const entry = this.#entryOf(migration);
      if (migration.isBatch || entry.ageMs < MIGRATION_LOG_MS / 2) continue;
      const [level, message] = migrationLogLine(entry, ++migration.logged);
      this.#node.options.logger(level, message, { database: entry.database });
    }
    if (current.length > 0) this.#watch();
  }
}

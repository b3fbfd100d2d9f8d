import type { LockReason } from '../base/index.ts';
import { type Classification, classify, statementShape } from '../sql/index.ts';

/** How much the latest attempt counts in the share of wasted drafts. */
const WEIGHT = 1 / 16;
/** Above this share, waiting for the write lock is faster than trying a draft first. */
const WASTED_MAX = 0.8;
/** How long transactions then take the lock. The time doubles whenever the drafts after it are wasted again. */
const LOCKED_MS_MIN = 1_000;
const LOCKED_MS_MAX = 8_000;
const KINDS_MAX = 1_000;
const SHAPE_LENGTH_MAX = 500;

/** Why a draft was wasted: it had a conflict, or its transaction took the lock because it would show the time. */
export type Waste = Extract<LockReason, 'contention' | 'clock'>;

/** How often the drafts of one kind of transaction are wasted. */
export class WasteRate {
  #share = 0;
  #locked: { readonly reason: Waste; readonly untilMs: number; readonly ms: number } | undefined;

  /** Returns why these transactions begin with the write lock for now; undefined = they begin with a draft. */
  lockReason(nowMs: number): Waste | undefined {
    const locked = this.#locked;
    return locked !== undefined && nowMs < locked.untilMs ? locked.reason : undefined;
  }

  record(waste: Waste | undefined, nowMs: number): void {
    if (this.lockReason(nowMs) !== undefined) return;
    this.#share += ((waste === undefined ? 0 : 1) - this.#share) * WEIGHT;
    if (waste === undefined || this.#share <= WASTED_MAX) return;
    const last = this.#locked;
    const isRenewed = last !== undefined && nowMs < last.untilMs + LOCKED_MS_MAX;
    const ms = isRenewed ? Math.min(2 * last.ms, LOCKED_MS_MAX) : LOCKED_MS_MIN;
    this.#locked = { reason: waste, untilMs: nowMs + ms, ms };
    // The first drafts afterwards conflict with those that still wait for the lock. They alone must not renew it.
    this.#share = 0;
  }
}

/** Rates of waste. Transactions are of one kind if they begin with the same SQL, apart from its literals, in one database. */
export class Contention {
  readonly #rates = new Map<string, WasteRate>();

  rateOf(database: string, firstSql: string): WasteRate {
    const key = `${database} ${shapeOf(firstSql)}`;
    const known = this.#rates.get(key);
    if (known !== undefined) return known;
    if (this.#rates.size >= KINDS_MAX) this.#rates.clear();
    const rate = new WasteRate();
    this.#rates.set(key, rate);
    return rate;
  }
}

const shapes = new WeakMap<Classification, string>();

function shapeOf(sql: string): string {
  const statement = classify(sql);
  const shape = shapes.get(statement) ?? (statementShape(sql) ?? sql).slice(0, SHAPE_LENGTH_MAX);
  shapes.set(statement, shape);
  return shape;
}

import { ONLINE_BATCH_MS } from '../../../common/migration-rules/index.ts';
import { GivenUp } from './given-up.ts';

/** No batch aims at more than this share of the migration's `stallMs`. Writers also wait while it is encoded for the log. */
const STALL_SHARE = 0.25;
/** The size of the batches is reconsidered after this many. */
const WINDOW_BATCHES = 8;
/** Batches grow if writers add more than the first share of the work that is done, and shrink below the second. */
const GROW_SHARE = 3 / 4;
const SHRINK_SHARE = 1 / 8;
/** A migration is given up after this many periods of its largest batches in which the backlog has not shrunk. */
const LOST_PERIODS_MAX = 5;
const PERIOD_MS = 20_000;

/** The work that a migration has done so far, and the work that is left. Any unit will do. */
interface Sample {
  readonly atMs: number;
  readonly done: number;
  readonly backlog: number;
}

/** The work that the migration has done and that writers have added, within `ms`. */
export interface Race {
  readonly ms: number;
  readonly done: number;
  readonly added: number;
}

/**
 * Sizes the batches of a migration so that its backlog shrinks, and notices if the largest ones cannot do that (ML5).
 *
 * Only the backlog is judged, never the duration of a batch, so a slow host or a long wait for the write lock changes
 * nothing. A bulk write loses one period, however large it is. Lost periods are forgiven when the backlog is smaller than
 * ever, so writers cannot prolong a migration for ever by pausing now and then.
 */
export class Pace {
  #scale: number;
  #scaleMax = 1;
  #done = 0;
  #lowest = Number.POSITIVE_INFINITY;
  #window: Sample | undefined;
  #batches = 0;
  #period: Sample | undefined;
  #lost: Race[] = [];

  /** `scale` is that of an earlier leader's last batch. */
  constructor(scale = 1) {
    this.#scale = scale;
  }

  /** Returns how many times its usual size the next batch is. */
  nextScale(stallMs: number): number {
    this.#scaleMax = Math.max(1, (stallMs * STALL_SHARE) / ONLINE_BATCH_MS);
    this.#scale = Math.min(this.#scale, this.#scaleMax);
    return this.#scale;
  }

  /** Call this after a batch that has left nothing. */
  noteCaughtUp(): void {
    this.#lowest = Number.POSITIVE_INFINITY;
    this.#window = undefined;
    this.#batches = 0;
  }

  /**
   * Call this after a batch that has left a backlog, which may be off by a constant. Returns the lost periods, added up,
   * if the migration must be given up.
   */
  noteBehind(done: number, backlog: number, atMs: number): Race | undefined {
    this.#done += done;
    const now = { atMs, done: this.#done, backlog };
    if (backlog < this.#lowest) {
      this.#lowest = backlog;
      this.#period = undefined;
      this.#lost = [];
    }
    this.#window ??= now;
    if (this.#window === now || ++this.#batches < WINDOW_BATCHES) return undefined;
    const race = raceBetween(this.#window, now);
    this.#window = now;
    this.#batches = 0;
    if (this.#scale === this.#scaleMax) this.#judgePeriod(now);
    // A batch that is smaller than one unit of work finishes none while writers keep changing that.
    if (race.added >= GROW_SHARE * race.done) this.#scale *= 2;
    else if (race.added < SHRINK_SHARE * race.done && backlog === this.#lowest)
      this.#scale = Math.max(1, this.#scale / 2);
    return this.#lost.length < LOST_PERIODS_MAX ? undefined : this.#lost.reduce(sumOf);
  }

  #judgePeriod(now: Sample): void {
    this.#period ??= now;
    const race = raceBetween(this.#period, now);
    if (race.ms < PERIOD_MS) return;
    this.#period = now;
    if (race.added >= race.done) this.#lost.push(race);
  }
}

function raceBetween(first: Sample, last: Sample): Race {
  const done = last.done - first.done;
  return { ms: last.atMs - first.atMs, done, added: done + last.backlog - first.backlog };
}

function sumOf(a: Race, b: Race): Race {
  return { ms: a.ms + b.ms, done: a.done + b.done, added: a.added + b.added };
}

export interface OutrunFacts {
  readonly tables: readonly string[];
  /** In rows. */
  readonly race: Race;
  /** The ways to make the migration faster. */
  readonly remedies: readonly string[];
}

export const RAISE_STALL_MS =
  "raise the migration's stallMs, which lets it block writers for longer";

/** Returns the error of a migration that is given up because writers are faster. */
export function outrun(name: string, { tables, race, remedies }: OutrunFacts): GivenUp {
  const seconds = race.ms / 1000;
  const [added, done] = [race.added, race.done].map((rows) => Math.round(rows / seconds));
  return new GivenUp(
    name,
    `it cannot keep up with the writes to ${tables.join(', ')}. ` +
      `For ${Math.round(seconds)} s, writes added about ${added} rows a second to its work, and its largest batches did ${done}. ` +
      ['Reduce the writes while it runs', ...remedies].join(', or '),
  );
}

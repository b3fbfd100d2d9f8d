import type { Value } from '../../../common/base/index.ts';
import {
  type Attempts,
  type BrokenCode,
  LATE_PAUSE_MS,
  type ManifestEntry,
  NO_ATTEMPTS,
  type Trial,
} from '../../../common/migration-rules/index.ts';
import { type SchemaSql, text } from './sql.ts';

export interface BatchProgress {
  readonly after: Value;
  /** Highest key when this pass began, as SQL; undefined = not known. */
  readonly end?: string | undefined;
  /** Rows changed in this pass. */
  readonly done: number;
  readonly batches: number;
}

/** What the batches of a backfill have done to its table. */
export interface BatchEffect {
  /** Whether a row was changed in this pass or an earlier one. */
  readonly changed: boolean;
  /** Columns that were written, in lower case; undefined = not known. */
  readonly writes?: readonly string[] | undefined;
}

interface EarlierBatches extends BatchEffect {
  /** Whether the migration had the same text then. */
  readonly sameText: boolean;
  /** Whether an operator allows another text to start again at the first key. */
  readonly mayBeginAnew: boolean;
}

/** The column `x`. Releases that do not know it leave it as it is when they change the row. */
interface Details {
  /** Attempts by the checksum of the text, since copies with the old and the corrected text may run together. */
  readonly texts?: Readonly<Record<string, Attempts>>;
  readonly filled?: Filled;
  readonly anew?: boolean;
  /** Trials by the digest of the program, the newest last. */
  readonly trials?: Readonly<Record<string, Trial>>;
}

/** If `done` or `batches` differ from the counters of the row, an older release has continued since. */
interface Filled extends BatchEffect, Omit<BatchProgress, 'after'> {
  /** Checksum of the text. */
  readonly text: string;
}

/** Number of texts of a migration whose attempts are kept. */
const TEXTS_MAX = 10;
/** Number of programs whose trials are kept. */
const TRIALS_MAX = 3;
/** Pause after the first attempt that took too long; each further one doubles it. */
const FIRST_PAUSE_MS = 5_000;

/** Progress of a backfill that has not begun. */
export const BEGINNING: BatchProgress = { after: null, done: 0, batches: 0 };

/**
 * Record of a migration that has begun and is not applied yet. A corrected text has attempts and progress of its own.
 */
export class MigrationJob {
  readonly #sql: SchemaSql;
  readonly #key: { readonly ns: string; readonly name: string };
  readonly #checksum: string;

  constructor(sql: SchemaSql, ns: string, entry: Pick<ManifestEntry, 'name' | 'checksum'>) {
    this.#sql = sql;
    this.#key = { ns, name: entry.name };
    this.#checksum = entry.checksum;
  }

  /** Attempts with this text. */
  get attempts(): Attempts {
    return this.#read().details.texts?.[this.#checksum] ?? NO_ATTEMPTS;
  }

  /** Records the start of an attempt. `error` is the reason of its failure unless `failed` gives a better one. */
  attempt(error: string): void {
    this.#count(1, { error });
  }

  /** Records why the last attempt failed. */
  failed(error: string): void {
    if (this.attempts.attempts > 0) this.#putAttempts({ ...this.attempts, error });
  }

  /**
   * The last attempt took too long. The machine may only have been busy, so the attempt does not count. The pause
   * before the next one grows, for the sake of other writers.
   */
  tookTooLong(error: string, nowMs: number): void {
    const times = (this.attempts.late?.times ?? 0) + 1;
    const pauseMs = Math.min(LATE_PAUSE_MS, FIRST_PAUSE_MS * 2 ** (times - 1));
    this.#count(-1, { error, late: { times, again: nowMs + pauseMs } });
  }

  /** The last attempt would have broken older code. It does not count. The next one waits until that code is gone. */
  breaks(breaks: BrokenCode): void {
    this.#count(-1, { breaks });
  }

  /** Counts an attempt, or takes the last one back. */
  #count(change: 1 | -1, found: Partial<Attempts>): void {
    const { attempts, late } = this.attempts;
    this.#putAttempts({ ...NO_ATTEMPTS, attempts: Math.max(0, attempts + change), late, ...found });
  }

  #putAttempts(own: Attempts): void {
    const { details, ...row } = this.#read();
    const texts = withNewest(details.texts, this.#checksum, own, TEXTS_MAX);
    this.#put({ ...row, attempts: own.attempts, error: own.error }, { ...details, texts });
  }

  /** Records how the migration went when `program` tried it on a copy of the data. */
  tried(program: string, trial: Trial): void {
    const { details, ...row } = this.#read();
    const trials = withNewest(details.trials, program, trial, TRIALS_MAX);
    this.#put(row, { ...details, trials });
  }

  get progress(): BatchProgress {
    const { after_key: after, done, total: batches, details } = this.#read();
    return { after, end: details.filled?.end, done, batches };
  }

  /** Undefined if no batch is recorded. */
  get earlier(): EarlierBatches | undefined {
    const { after_key: after, done, total: batches, details } = this.#read();
    const { filled, anew = false } = details;
    if (filled !== undefined && filled.done === done && filled.batches === batches) {
      const { changed, writes } = filled;
      return { sameText: filled.text === this.#checksum, changed, writes, mayBeginAnew: anew };
    }
    if (filled === undefined && after === null && done === 0 && batches === 0) return undefined;
    return { sameText: this.#isOnlyText(), changed: true, writes: undefined, mayBeginAnew: anew };
  }

  /** Whether all known programs have the same text. Then batches of an older release were made with it, too. */
  #isOnlyText(): boolean {
    const { ns, name } = this.#key;
    return !this.#sql
      .has`select 1 from __quorate_schema_manifest m, json_each(m.body, '$.entries') e where m.ns = ${ns}
       and json_extract(e.value, '$.name') = ${name}
       and json_extract(e.value, '$.checksum') <> ${this.#checksum}`;
  }

  /** Records a batch. `effect` describes what this and all earlier batches have done to the table. */
  putProgress(
    { after, end, done, batches }: BatchProgress,
    { changed, writes }: BatchEffect,
  ): void {
    const { details } = this.#read();
    const texts = withNewest(details.texts, this.#checksum, NO_ATTEMPTS, TEXTS_MAX);
    const before = details.filled?.text ?? this.#checksum;
    if (before !== this.#checksum) texts[before] = { ...NO_ATTEMPTS, replaced: true };
    const filled: Filled = { text: this.#checksum, changed, writes, end, done, batches };
    this.#put(
      { after_key: after, done, total: batches, attempts: 0, error: '' },
      { texts, filled },
    );
  }

  #put(row: Readonly<Record<string, Value>>, details: Details): void {
    this.#sql.put('job', { ...this.#key, ...row, x: JSON.stringify(details) }, 'ns', 'name');
  }

  #read() {
    const { ns, name } = this.#key;
    const found = this.#sql
      .first`select attempts, error, after_key, done, total, x from __quorate_schema_job
       where ns = ${ns} and name = ${name}`;
    const [attempts = 0, error = '', after = null, done = 0, total = 0, x = ''] = found ?? [];
    const details: Details = JSON.parse(text(x) || '{}');
    return { attempts, error, after_key: after, done: Number(done), total: Number(total), details };
  }
}

/** Returns the entries with this one as the last, and without the oldest ones beyond `most`. */
function withNewest<T>(
  entries: Readonly<Record<string, T>> = {},
  key: string,
  value: T,
  most: number,
): Record<string, T> {
  const others = Object.entries(entries).filter(([other]) => other !== key);
  return Object.fromEntries([...others.slice(1 - most), [key, value]]);
}

/** Deletes the record of a migration that was applied. */
export function forgetJob(sql: SchemaSql, namespace: string, name: string): void {
  sql.rows`delete from __quorate_schema_job where ns = ${namespace} and name = ${name}`;
}

/** Lets a migration be tried again. A backfill continues where it stopped, unless its text was corrected. */
export function retryJob(sql: SchemaSql, namespace: string, name: string): void {
  sql.rows`delete from __quorate_schema_job where ns = ${namespace} and name = ${name} and after_key is null`;
  sql.rows`update __quorate_schema_job set attempts = 0, error = '',
    x = json_set(json_remove(x, '$.texts'), '$.anew', json('true')) where ns = ${namespace} and name = ${name}`;
}

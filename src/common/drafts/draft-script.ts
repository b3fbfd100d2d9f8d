import { addToCount, type Clock, DecodeError, type LockReason, THRESHOLDS } from '../base/index.ts';
import type { DraftWork, ReplayWork } from '../wire/index.ts';
import { conflictAt } from './conflict.ts';
import type { DraftAnswer, StepResult } from './draft-answer.ts';
import { type Shown, shownOf } from './same-result.ts';
import { bytesOf, encodeSteps, lockReasonOf, SCHEMA_STEP, type Step } from './step.ts';
import type { IdUses, Ticket, WantedIds } from './ticket.ts';

const LABEL_LENGTH_MAX = 512;

/** A step that has run. Its row id counts as seen only once `readRowid` has returned it. */
export class RecordedStep implements Step {
  readonly sql: string;
  readonly parameters: Step['parameters'];
  readonly rows: Step['rows'];
  readonly format: Step['format'];
  readonly sequences: Step['sequences'];
  readonly random: Uint8Array;
  readonly shown: Shown;
  readonly first: StepResult;
  /** The row id of the latest run; undefined while that is not known, as during the commit. */
  rowid: bigint | undefined;
  /** Returns how many rows the application has read, once it has given up the others. */
  rowsRead: (() => number | undefined) | undefined;

  constructor({ sql, parameters, rows, format, sequences }: Step, first: StepResult) {
    this.sql = sql;
    this.parameters = parameters;
    this.rows = rows;
    this.format = format;
    this.sequences = sequences;
    this.random = first.random;
    this.first = first;
    this.shown = shownOf(first.result, first.rows, first.failure);
    this.shown.lastInsertRowid = undefined;
    this.rowid = first.result.lastInsertRowid;
  }

  readRowid(): bigint | undefined {
    this.shown.lastInsertRowid ??= this.rowid;
    return this.shown.lastInsertRowid;
  }
}

/**
 * All that a concurrent transaction is until it commits: its statements, and what they have shown. The pages of its
 * draft are only a cache, which any thread of any node can build again from this script.
 */
export class DraftScript {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #beganAt: number;
  readonly #database: string;
  readonly #idUses: IdUses;
  readonly #steps: RecordedStep[] = [];
  #baseIndex = 0;
  #hasAskedForTicket = false;
  /** About how much memory the script takes. */
  bytes = 0;
  hasWritten = false;
  /** Number of the transaction's ticket; 0 = it has none. */
  ticket = 0;

  constructor(clock: Pick<Clock, 'now'>, database: string, idUses: IdUses) {
    this.#database = database;
    this.#idUses = idUses;
    this.#clock = clock;
    this.#beganAt = clock.now();
  }

  get isEmpty(): boolean {
    return this.#steps.length === 0;
  }

  /** Returns why these statements cannot run in the draft; undefined = they may. */
  lockReason(steps: readonly Step[]): LockReason | undefined {
    let { bytes } = this;
    for (const step of steps) {
      const reason = lockReasonOf(step.sql);
      if (reason !== undefined) return reason;
      bytes += bytesOf(step);
    }
    return THRESHOLDS.draftBytes.isExceededBy(bytes) ? 'size' : undefined;
  }

  /** Returns the ids for which the transaction should take a ticket before these steps; undefined = none. */
  wantedIds(steps: readonly Step[]): WantedIds | undefined {
    if (this.ticket !== 0 || steps.length === 0) return undefined;
    return this.#idUses.wanted(this.#database, steps[0].sql);
  }

  /** Returns the steps, of which the first makes SQLite go on with the ticket's ids. */
  withTicket(steps: readonly Step[], { number, sequences }: Ticket): readonly Step[] {
    const [first, ...others] = steps;
    this.#hasAskedForTicket = true;
    if (sequences.length === 0) {
      this.#idUses.forget(this.#database, first.sql);
      return steps;
    }
    this.ticket = number;
    return [{ ...first, sequences }, ...others];
  }

  /**
   * Call this after a commit or a conflict, so that later transactions get tickets for the ids that this one has read.
   * Returns true if they will ask for one, and this one has not.
   */
  noteIdUse(isConflict: boolean): boolean {
    if (!isConflict && this.ticket === 0) return false;
    const inserts = this.#steps.filter(({ first }) => first.table !== '' && !first.isRowidHidden);
    const seen = inserts.filter(
      ({ shown }) => shown.lastInsertRowid !== undefined || shown.rows.length > 0,
    );
    const rows = new Map(seen.map(({ first }) => [first.table, 0]));
    const counted = inserts.filter(({ first }) => rows.has(first.table));
    for (const { first } of counted) addToCount(rows, first.table, first.result.rowsAffected);
    if (counted.length === 0) return false;
    this.#idUses.record(this.#database, counted[0].sql, rows);
    return !this.#hasAskedForTicket;
  }

  /** Returns what a new draft must run in order to continue with `steps`. */
  withEarlier(steps: readonly Step[]): readonly Step[] {
    return [...(this.isEmpty ? [SCHEMA_STEP] : this.#seenSteps()), ...steps];
  }

  draftWork(steps: readonly Step[], begins: boolean): DraftWork {
    const encoded = encodeSteps(begins ? this.withEarlier(steps) : steps);
    return { action: 'draft', steps: encoded, label: labelOf(steps), ageMs: this.#ageMs(), begins };
  }

  /** Without a `lockReason`, the request commits. Row ids that were not read are unknown from then on, until `replayed`. */
  replayWork(lockReason?: LockReason): ReplayWork {
    if (lockReason === undefined) for (const step of this.#steps) step.rowid = undefined;
    return {
      action: 'replay',
      steps: encodeSteps(this.#seenSteps()),
      label: labelOf(this.#steps),
      ageMs: this.#ageMs(),
      baseIndex: this.#baseIndex,
      ticket: this.ticket,
      lockReason,
    };
  }

  #ageMs(): number {
    return Math.max(0, Math.floor(this.#clock.now() - this.#beganAt));
  }

  #seenSteps(): readonly Step[] {
    for (const step of this.#steps) step.shown.rowsRead = step.rowsRead?.();
    return this.#steps;
  }

  /**
   * Adds the steps that have run on the version at `index`, and returns them. The last one may have failed. Throws the
   * conflict of `replayed`.
   */
  record(
    steps: readonly Step[],
    { rowids, results }: Extract<DraftAnswer, { readonly kind: 'ran' }>,
    index: number,
  ): readonly RecordedStep[] {
    if (rowids.length > 0) this.replayed(rowids);
    const isFirst = this.isEmpty;
    if (isFirst) this.#baseIndex = index;
    const sent = isFirst ? [SCHEMA_STEP, ...steps] : steps;
    const hasFailed = results.at(-1)?.failure !== undefined;
    if (results.length > sent.length || (results.length < sent.length && !hasFailed))
      throw new DecodeError(`the server sent ${results.length} results for ${sent.length} steps`);
    const recorded = results.map((result, at) => new RecordedStep(sent[at], result));
    for (const step of recorded) {
      this.#steps.push(step);
      this.hasWritten ||= step.first.writes;
      this.bytes += bytesOf(step) + step.random.length;
      for (const batch of step.shown.rows) this.bytes += batch.length;
    }
    return isFirst ? recorded.slice(1) : recorded;
  }

  /** Takes the row ids of another run. Throws a conflict if the application has read a different one meanwhile. */
  replayed(rowids: readonly bigint[]): void {
    for (const [at, step] of this.#steps.entries()) {
      step.rowid = rowids[at];
      const seen = step.shown.lastInsertRowid;
      if (seen !== undefined && seen !== step.rowid) throw conflictAt(step.sql, 'row-id');
    }
  }
}

function labelOf(steps: readonly Step[]): string {
  return steps.at(-1)?.sql.slice(0, LABEL_LENGTH_MAX) ?? '';
}

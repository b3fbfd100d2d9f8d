import { type Clock, SlowStatements, type Value } from '../../../common/base/index.ts';
import type { ExtensionParameters } from '../../../common/wire/index.ts';
import type { ShortAnswer, ShortReader, ShortWork } from '../../machine/index.ts';
import type { NodeRequest } from '../contract.ts';

const TEXT_MAX = 4 * 1024;
/** Longest value, in bytes or characters, that the consensus thread copies into SQLite. */
const VALUE_MAX = 16 * 1024;

/** Number of reads that skip batching after a batch held only one read. Batching is then tried again. */
const ALONE = 16;

/** Answers short reads on the consensus thread, since a round trip to another thread would cost more. */
export class ShortReads {
  /** Runs the reads, and aborts those that take longer than expected. */
  readonly #reader: Pick<ShortReader, 'answer' | 'mayBegin'> | undefined;
  /** Statements that `#reader` recently aborted as too slow. */
  readonly #long = new SlowStatements();

  constructor(reader: Pick<ShortReader, 'answer' | 'mayBegin'> | undefined) {
    this.#reader = reader;
  }

  /** Whether a request is likely a quick read: its SQL and parameters are small, and it was not too slow lately. */
  mayAnswer({ work }: NodeRequest): boolean {
    if (this.#reader === undefined) return false;
    if (work.action !== 'statement' && work.action !== 'describe') return false;
    if (work.sql.length > TEXT_MAX || this.#long.skip(work.sql)) return false;
    return work.action === 'describe' || !isLong(work.parameters);
  }

  mayBegin({ database, declaration }: NodeRequest): boolean {
    return this.#reader?.mayBegin(database, declaration) === true;
  }

  /** Runs a read on the newest committed data. Returns undefined if it takes too long for the consensus thread. */
  answer({ work, database, declaration, format }: NodeRequest): ShortAnswer | undefined {
    if (work.action !== 'statement' && work.action !== 'describe') return undefined;
    const answer = this.#reader?.answer(database, declaration, work, format);
    if (answer === undefined) this.declined(work);
    return answer;
  }

  /** Marks a statement as too slow for this thread, so that other threads run it for a while. */
  declined({ sql }: ShortWork): void {
    this.#long.add(sql);
  }
}

/**
 * Collects the short reads that arrive in this and the next turn of the event loop, and runs them as one batch. A read
 * in a batch costs half as much as one that runs between socket events.
 */
export class Gathering {
  readonly #clock: Pick<Clock, 'after'>;
  #reads: (() => void)[] = [];
  #alone = ALONE;

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
  }

  add(read: () => void): void {
    if (this.#reads.length === 0 && this.#alone > 0) {
      this.#alone--;
      read();
    } else if (this.#reads.push(read) === 1) {
      this.#clock.after(0, () => this.#clock.after(0, () => this.#run()));
    }
  }

  #run(): void {
    const reads = this.#reads;
    this.#reads = [];
    if (reads.length === 1) this.#alone = ALONE;
    for (const read of reads) read();
  }
}

function isLong({ kind, values }: ExtensionParameters): boolean {
  return kind === 'positional'
    ? values.some(isLongValue)
    : values.some(([, value]) => isLongValue(value));
}

function isLongValue(value: Value): boolean {
  return (typeof value === 'string' || value instanceof Uint8Array) && value.length > VALUE_MAX;
}

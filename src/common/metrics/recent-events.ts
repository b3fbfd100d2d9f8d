import { type LogRecord, shortened } from '../base/index.ts';

const EVENTS = 200;
/** Maximum number of characters that are kept of a log message, or of one of its fields. */
const TEXT_LENGTH = 500;

/** The most recent log records. A record that repeats the previous record replaces it. */
export class RecentEvents {
  readonly #records: LogRecord[] = [];
  readonly #counts = { info: 0, warn: 0, error: 0 };

  add(record: LogRecord): void {
    if (record.level === 'debug') return;
    this.#counts[record.level]++;
    const entries = Object.entries(record.fields).map(([name, value]) => [name, short(value)]);
    const fields = Object.fromEntries(entries);
    const message = short(record.message);
    const last = this.#records.at(-1);
    const repeats =
      last?.message === message && JSON.stringify(last.fields) === JSON.stringify(fields);
    if (repeats) this.#records.pop();
    if (this.#records.length >= EVENTS) this.#records.shift();
    this.#records.push({ ...record, message, fields });
  }

  /** Counts by level, including records that were dropped since. */
  get counts(): { readonly info: number; readonly warn: number; readonly error: number } {
    return { ...this.#counts };
  }

  list(): readonly LogRecord[] {
    return [...this.#records];
  }
}

function short<T>(value: T): T | string {
  return typeof value === 'string' ? shortened(value, TEXT_LENGTH) : value;
}

import { randomUUID } from 'node:crypto';
import { must, type Value } from '../../common/base/index.ts';
import type { RowSpool } from './row-spool.ts';

/** The spools that iterators have not finished, by name. Like rows in memory, they outlast their connection. */
class RowSpools {
  readonly #open = new Map<string, RowSpool>();

  add(spool: RowSpool): string {
    spool.complete();
    const name = randomUUID();
    this.#open.set(name, spool);
    return name;
  }

  /** Returns undefined, and drops the spool, after the last batch. */
  next(name: string): Value[][] | undefined {
    const rows = must(this.#open.get(name)).shift();
    if (rows === undefined) this.drop(name);
    return rows;
  }

  drop(name: string): void {
    const spool = this.#open.get(name);
    this.#open.delete(name);
    spool?.close();
  }
}

export const spools = new RowSpools();

import type { Database, Row } from '../../../src/client/index.ts';
import { fillRandom, randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { crc32 } from '../../../src/common/wire/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError, outcomeOf } from './expected-errors.ts';
import { drawMode, readAnyWay } from './ways-in.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

const CREATE =
  'CREATE TABLE IF NOT EXISTS large_value (slot INTEGER PRIMARY KEY, id INTEGER, v BLOB)';
const WRITE = 'INSERT OR REPLACE INTO large_value VALUES (?, ?, ?)';
const READ = 'SELECT id, v FROM large_value WHERE slot >= ? ORDER BY slot LIMIT 2';
/** Together the rows exceed the memory that a node with little of it has for pages. */
const SLOTS = 16;
const LONGEST_BYTES = 30_000;

/**
 * Values of any length up to several pages, which are read from any node and in transactions, mostly from the disk.
 * Each must come back byte for byte.
 */
export class LargeValues implements Workload {
  readonly name = 'large-values';
  /** The first write creates the table, so that runs without this workload do not change. */
  readonly tables = '';
  acknowledged = 0;
  readonly #failed = new Set<number>();
  #lastId = 0;

  async step(actor: Actor): Promise<void> {
    const kind = actor.random.float();
    if (this.acknowledged === 0 || kind < 0.5) return this.#write(actor);
    const slot = randomBelow(actor.random, SLOTS);
    try {
      this.#checkRows(
        await (kind < 0.85
          ? readAnyWay(actor, READ, [slot], { readFrom: 'any' })
          : readAfterWriting(actor, slot)),
      );
    } catch (error) {
      expectQuorateError(error);
    }
  }

  async #write({ database }: Actor): Promise<void> {
    const id = ++this.#lastId;
    try {
      await database.batch([CREATE, [WRITE, [id % SLOTS, id, contentOf(id)]]], 'write', {
        timeoutMs: CALL_MS,
      });
      this.acknowledged++;
    } catch (error) {
      if (outcomeOf(error) === 'failed') this.#failed.add(id);
    }
  }

  #checkRows(rows: readonly Row[]): void {
    for (const { id, v } of rows) {
      if (this.#failed.has(Number(id)))
        throw new Violation('DEF', `value ${id} is stored, although its write was rolled back`);
      const isBlob = v instanceof ArrayBuffer || v instanceof Uint8Array;
      if (!isBlob || crc32(new Uint8Array(v)) !== crc32(contentOf(Number(id))))
        throw new Violation('ROWS', `value ${id} differs from what was written`);
    }
  }

  async check(database: Database): Promise<void> {
    if (this.acknowledged === 0) return;
    const rows = await database.query('SELECT id, v FROM large_value');
    if (rows.length === 0) throw new Violation('ACK', 'all large values are lost');
    this.#checkRows(rows);
  }
}

/** Reads in a transaction that has changed these rows, and rolls it back. Its pages may be in a temporary file. */
async function readAfterWriting(actor: Actor, slot: number): Promise<Row[]> {
  const mode = drawMode(actor, 'write');
  const transaction = await actor.database.transaction(mode, { timeoutMs: CALL_MS });
  try {
    await transaction.execute('UPDATE large_value SET slot = slot + ? WHERE slot = ?', [
      SLOTS,
      slot,
    ]);
    return await transaction.query(READ, [SLOTS]);
  } finally {
    transaction.close();
  }
}

function contentOf(id: number): Uint8Array {
  const random = new SeededRandom(id);
  const bytes = new Uint8Array(randomBelow(random, LONGEST_BYTES));
  fillRandom(random, bytes);
  return bytes;
}

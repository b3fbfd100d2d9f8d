import { afterAll, expect, test } from 'vitest';
import { EnginePair, rows } from '../../../../test/support/engine-pair.ts';
import { must, THRESHOLDS } from '../../../common/base/index.ts';
import { ExtensionRowsReader } from '../../../common/wire/index.ts';
import { BATCH_GROWTH_MAX, BATCH_GROWTH_MS, StatementRun } from './run.ts';

const USUAL_BYTES = THRESHOLDS.rowsBatchBytes.usual;
const engines = new EnginePair();
afterAll(() => engines.end());

function series(count: number, columns: string): string {
  return `with recursive n(i) as (select 1 union all select i + 1 from n limit ${count}) select ${columns} from n`;
}

/** Integers of every length and sign, and texts on both sides of the length up to which a loop copies them. */
const MIXED = series(
  8_000,
  "i << (i % 64), -(1 << (i % 64)) - i % 2, substr(printf('%.*c', 99, 'ä') || i, -(i % 40)), i / 4.0, null",
);

interface Pace {
  /** The time that passes whenever the clock is read, and before the client asks for each batch. */
  readonly readingMs?: number;
  readonly waitMs?: (batch: number) => number;
}

/** Returns the sizes of a query's full batches as multiples of the usual size, and checks all rows. */
function batchSizes(sql: string, pace?: Pace): number[] {
  let nowMs = 0;
  const now = (): number => {
    nowMs += pace?.readingMs ?? 0;
    return nowMs;
  };
  const statement = must(engines.writer.prepare(sql));
  const run = new StatementRun(statement, 'extension', 'send');
  const batches: Uint8Array[] = [];
  while (!run.done) {
    nowMs += pace?.waitMs?.(batches.length) ?? 0;
    batches.push(must(run.advance(pace && { now })));
  }
  statement.release();
  const reader = new ExtensionRowsReader();
  expect(batches.flatMap((batch) => reader.batch(batch))).toEqual(rows(engines.writer, sql));
  return batches.slice(0, -1).map(({ length }) => Math.floor(length / USUAL_BYTES));
}

test('batches grow once the client has shown that it is quick', () => {
  expect(batchSizes(MIXED, {}).slice(0, 5)).toEqual([1, 1, 1, BATCH_GROWTH_MAX, BATCH_GROWTH_MAX]);
});

test('batches keep the usual size without a clock, and for a slow client', () => {
  expect(new Set(batchSizes(MIXED))).toEqual(new Set([1]));
  const waitMs = (batch: number): number => (batch === 4 ? 0 : BATCH_GROWTH_MS);
  expect(batchSizes(MIXED, { waitMs }).slice(0, 6)).toEqual([1, 1, 1, 1, BATCH_GROWTH_MAX, 1]);
});

test('a batch stops growing when its time is over', () => {
  expect(batchSizes(MIXED, { readingMs: 0.4 * BATCH_GROWTH_MS }).slice(3, 5)).toEqual([2, 2]);
});

test('a row above the limit is alone in its batch', () => {
  const sql = series(5, `printf('%.*c', ${BATCH_GROWTH_MAX * USUAL_BYTES}, 'x')`);
  expect(batchSizes(sql, {})).toEqual(new Array(5).fill(BATCH_GROWTH_MAX));
});

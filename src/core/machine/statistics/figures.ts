import type { Index, IndexStatistics, Table } from './tables.ts';

/**
 * Without STAT4, SQLite takes every value of a column for equally common. It would scan an outbox for the few rows that
 * are pending, since the average status has nearly all rows. So no key counts as having more than this share of a table.
 */
const KEY_SHARE_MAX = 1 / 16;
/**
 * A key may always count as having this many rows. Otherwise a condition on a small table would seem to leave a single
 * row, and a join would scan a large table once for each that it really leaves.
 */
const KEY_ROWS_ALLOWED = 50;
/**
 * A table counts as having at least this many rows, so that one which fills up suddenly is still searched by its
 * indexes. With more, the application's own `PRAGMA optimize` would find an empty table outdated each time.
 */
const ROWS_MIN = 9;
/** Statistics whose number of rows is off by less than this factor are kept. */
const TOLERATED_FACTOR = 2;

/** Returns the first figure of a `stat`, which is the number of rows. */
export function rowsOf(stat: string): number {
  return Number.parseInt(stat, 10) || 0;
}

/** Returns what the planner is told of a table without a full index. */
export function tableFigures(rows: number): IndexStatistics {
  return [null, `${Math.max(ROWS_MIN, rows)}`];
}

/** Returns what the planner is told of an index. `stat` is the result of ANALYZE, which is '' for an empty table. */
export function indexFigures(index: Index, stat: string, tableRows: number): IndexStatistics {
  const [rows, ...perKey] = stat.split(' ').map(Number);
  const cap = Math.max(KEY_ROWS_ALLOWED, Math.floor(tableRows * KEY_SHARE_MAX));
  const capped = Array.from({ length: index.columns }, (_, i) =>
    Math.max(1, Math.min(cap, perKey.at(i) ?? 1)),
  );
  return [index.storedName, [Math.max(ROWS_MIN, rows), ...capped].join(' ')];
}

/**
 * Whether a table of `rows` rows needs no new statistics. SQLite estimates the size of a table from a few pages, so it
 * may list one with uneven rows again and again.
 */
export function isUpToDate({ indexes, statistics }: Table, rows: number): boolean {
  const isComplete = indexes.every(({ storedName }) =>
    statistics.some(([index]) => index === storedName),
  );
  const stored = Math.max(0, ...statistics.map(([, stat]) => rowsOf(stat)));
  const factor = stored / Math.max(ROWS_MIN, rows);
  return isComplete && factor > 1 / TOLERATED_FACTOR && factor < TOLERATED_FACTOR;
}

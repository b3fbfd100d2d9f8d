import { CREATE_ITEMS, filledItems, type Scenario, series } from './scenario.ts';

/** A document has one word from each of these vocabularies. */
const VOCABULARY_SIZES = [7, 53, 211, 997, 4_999, 20_011];
const SEARCHED_WORDS = VOCABULARY_SIZES[1];
const INSERT =
  "INSERT INTO item (owner, name, price, at) VALUES (?, ?, 1.5, '2026-01-01 10:00:00')";

export const FULL_TEXT: Scenario = {
  api: 'embedded',
  rows: { fts5: 'an FTS5 query, ranked, among N documents' },
  counts: { small: 20_000, large: 200_000 },
  async setUp(open, count) {
    const db = open('app');
    const words = VOCABULARY_SIZES.map((size) => `'w${size}x' || (i * 31 % ${size})`);
    await db.script(`CREATE VIRTUAL TABLE search USING fts5(text);
      ${series(count)} INSERT INTO search SELECT concat_ws(' ', ${words}) FROM n`);
    const search = 'SELECT rowid, text FROM search WHERE search MATCH ? ORDER BY rank LIMIT 10';
    const calls = 4_000_000 / count;
    return () => ({
      warmUp: 3 * calls,
      calls,
      call: (number) => db.query(search, [`w${SEARCHED_WORDS}x${number % SEARCHED_WORDS}`]),
    });
  },
};

export const RESULT: Scenario = {
  api: 'embedded',
  rows: { result: 'a row in a result of N' },
  counts: { small: 1_000, large: 100_000 },
  async setUp(open, count) {
    const db = open('app');
    await db.script(filledItems(count));
    const calls = 200_000 / count;
    return () => ({
      warmUp: calls,
      calls,
      units: count,
      call: () => db.query('SELECT * FROM item'),
    });
  },
};

export const DRIVER_RESULT: Scenario = {
  ...RESULT,
  api: 'better-sqlite3',
  rows: { 'result-driver': 'a row in a result of N, `quorate/better-sqlite3`' },
};

export const BULK_INSERT: Scenario = {
  api: 'embedded',
  rows: { 'bulk-insert': 'an INSERT in a transaction of N' },
  counts: { small: 10_000, large: 100_000 },
  async setUp(open, count) {
    const db = open('app');
    await db.script(`${CREATE_ITEMS}; CREATE INDEX item_owner ON item (owner)`);
    const insert = (rows: number): Promise<void> =>
      db.transaction(async (execute) => {
        for (let n = 0; n < rows; n++) await execute(INSERT, [n % 1000, `item ${n}`.padEnd(150)]);
      });
    return () => ({
      warmUp: 1,
      calls: 1,
      units: count,
      call: (number) => insert(number === 0 ? BULK_INSERT.counts.small : count),
      finish: () =>
        db.query('SELECT count(*), sum(id * owner), sum(id * substr(name, 6)) % 1000003 FROM item'),
    });
  },
};

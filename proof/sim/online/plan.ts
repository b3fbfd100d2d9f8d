import { type Random, randomBelow } from '../../../src/common/base/index.ts';

/** The ids of `article`. The negative ones are kept for single statements, each of which has a row to itself. */
export const ROWS = 400;
export const SINGLE_ROWS = 200;
export const OWNERS = 60;
/** Makes the table, and each new index, larger than a transaction may be. */
const NOTE_CHARACTERS = 900;
const ROWS_AT_ONCE = 20;

const KEYS = [
  'INTEGER PRIMARY KEY',
  'INTEGER PRIMARY KEY AUTOINCREMENT',
  'INT NOT NULL PRIMARY KEY',
];
const OLD_INDEX = 'CREATE INDEX article_owner ON article (owner)';
const NEW_INDEXES = [
  'CREATE INDEX article_note ON article (note)',
  'CREATE UNIQUE INDEX article_note ON article (note DESC, id)',
  'CREATE INDEX article_note ON article (qty, lower(note)) WHERE qty IS NOT 3',
  'CREATE INDEX article_note ON article (note COLLATE NOCASE, owner DESC)',
];

/** A migration whose result does not depend on whether it runs before or after the workload's writes. */
export interface PlannedMigration {
  readonly name: string;
  readonly sql: string;
  /** Whether it surely waits until the older release has stopped. */
  readonly isBreaking: boolean;
}

/** A schema with rows, and a migration that is too large for one transaction. */
export interface Plan {
  readonly tables: string;
  /** Statements that add the first rows. Each may be repeated. */
  readonly fill: readonly string[];
  readonly migration: PlannedMigration;
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[randomBelow(random, choices.length)];
}

/** Returns SQL for a long string that sorts at a random place. */
export function drawNote(random: Random): string {
  return `printf('%-${NOTE_CHARACTERS}s.', 'n${random.uint32()}')`;
}

/** Returns a statement's column list and values for a row. */
export function drawRow(random: Random, id: number, code = `c${id}`): string {
  const owner = id < 0 ? 'NULL' : randomBelow(random, OWNERS);
  return `(${id}, '${code}', ${randomBelow(random, 9)}, ${drawNote(random)}, ${owner})`;
}

export const COLUMNS = 'id, code, qty, note, owner';

export function drawPlan(random: Random): Plan {
  const key = pick(random, KEYS);
  const article = (name: string, more: string): string =>
    `CREATE TABLE ${name} (id ${key}, code TEXT COLLATE NOCASE UNIQUE, ${more} qty INTEGER, note TEXT,
      owner INTEGER REFERENCES owner ON DELETE CASCADE)`;
  const spare = "spare TEXT DEFAULT 'spare',";
  const index = { name: '2_index', sql: pick(random, NEW_INDEXES) };
  const drop = { name: '2_drop', sql: 'ALTER TABLE article DROP COLUMN spare' };
  const rebuild = (more: string) => ({
    name: '2_rebuild',
    sql: `PRAGMA foreign_keys = OFF;
      ${article('new_article', `${spare} added REAL NOT NULL DEFAULT 1.5,`)};
      INSERT INTO new_article (${COLUMNS}, spare) SELECT ${COLUMNS}, spare FROM article;
      DROP TABLE article; ALTER TABLE new_article RENAME TO article; ${OLD_INDEX}; ${more}
      PRAGMA foreign_keys = ON`,
  });
  const chosen = pick(random, [index, index, rebuild(''), rebuild(`${index.sql};`), drop, drop]);
  return {
    tables: `CREATE TABLE owner (id INTEGER PRIMARY KEY); ${article('article', spare)}; ${OLD_INDEX};
      CREATE TABLE part (article INTEGER PRIMARY KEY REFERENCES article ON DELETE CASCADE ON UPDATE CASCADE);
      CREATE TABLE journal (position INTEGER PRIMARY KEY, token INTEGER, sql TEXT)`,
    fill: drawFill(random),
    migration: { ...chosen, isBreaking: chosen === drop },
  };
}

function drawFill(random: Random): string[] {
  const owners = Array.from({ length: OWNERS }, (_, id) => `(${id})`);
  const fill = [`INSERT OR IGNORE INTO owner VALUES ${owners}`];
  // The odd ids are left free.
  for (let first = -SINGLE_ROWS; first < ROWS; first += 2 * ROWS_AT_ONCE) {
    const rows = Array.from({ length: ROWS_AT_ONCE }, (_, i) => drawRow(random, first + 2 * i));
    fill.push(`INSERT OR IGNORE INTO article (${COLUMNS}) VALUES ${rows}`);
  }
  return [...fill, 'INSERT OR IGNORE INTO part SELECT id FROM article WHERE id % 6 = 0'];
}

import { defineMigrations, type Migrations, sqlMigration } from '../../../src/migrations/index.ts';
import type { Feature } from '../profile/swarm.ts';

/** The rows of `item` have the ids from 1 to this. Only their column `sold` ever changes. */
export const ITEMS = 60;
const BODY_CHARACTERS = 500;

/** A build of the shop, and the names by which its code knows the tables. */
export interface Release {
  readonly name: string;
  readonly migrations: Migrations;
  /** Each sale adds the marks `n` and `-n` to this table, in this column, and raises `sold` of one item. */
  readonly sales: string;
  readonly mark: string;
  /** The column of `item` with a long text. */
  readonly body: string;
}

export function bodyOf(id: number): string {
  return String(1000 - id).padEnd(BODY_CHARACTERS);
}

const TABLES = sqlMigration(
  '1_tables',
  `CREATE TABLE item (id INTEGER PRIMARY KEY, body TEXT, sold INTEGER NOT NULL DEFAULT 0);
   CREATE TABLE sale (id INTEGER PRIMARY KEY AUTOINCREMENT, mark INTEGER);
   INSERT INTO item (id, body) WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${ITEMS})
     SELECT i, printf('%-${BODY_CHARACTERS}d', 1000 - i) FROM n`,
  { kind: 'expand' },
);
const RENAME = sqlMigration(
  '2_rename',
  `ALTER TABLE sale RENAME TO purchase; ALTER TABLE purchase RENAME COLUMN mark TO stamp;
   ALTER TABLE item RENAME COLUMN body TO description`,
  { kind: 'expand' },
);

/** Returns a row once the online migration is applied. */
export const FIND_INDEX = "SELECT 1 FROM sqlite_schema WHERE name = 'item_sold'";

export const FIRST_RELEASE: Release = {
  name: 'first',
  migrations: defineMigrations({ entries: [TABLES] }),
  sales: 'sale',
  mark: 'mark',
  body: 'body',
};

/** Returns the release that is deployed during the run. The first one goes on working beside it. */
export function secondRelease(features: readonly Feature[]): Release {
  const renames = features.includes('renames');
  const names = renames ? { sales: 'purchase', mark: 'stamp', body: 'description' } : FIRST_RELEASE;
  // It may block writers for less time than it needs, and so runs online.
  const index = sqlMigration('3_index', `CREATE INDEX item_sold ON item (sold, ${names.body})`, {
    kind: 'expand',
    stallMs: 1,
  });
  const entries = [
    TABLES,
    ...(renames ? [RENAME] : []),
    ...(features.includes('online') ? [index] : []),
  ];
  return { ...names, name: 'second', migrations: defineMigrations({ entries }) };
}

import { type Random, randomBelow, SeededRandom } from '../../src/common/base/index.ts';
import { between, happens } from '../load/standard/draws.ts';

export type Input = string | number | Uint8Array | null;

/** A table, in SQL that SQLite and PostgreSQL both take. Its first column is `id`, which counts from 1. */
export interface Table {
  /** The definitions of the other columns. */
  readonly columns: readonly string[];
  /** Draws their values. */
  draw(random: Random): Input[];
}

const SEED = 1;
const SYLLABLES = 'an bel cor da el fin gra ho is jun ka lo mer nü or pra'.split(' ');

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

function word(random: Random): string {
  const syllable = (): string => SYLLABLES[randomBelow(random, SYLLABLES.length)];
  return times(between(random, 1, 4), syllable).join('');
}

function timestamp(random: Random): string {
  return new Date(between(random, 1_700_000_000, 1_800_000_000) * 1000).toISOString();
}

export const TICKETS: Table = {
  columns: ['reporter INTEGER', 'subject TEXT', 'minutes INTEGER', 'opened TEXT'],
  draw: (random) => [
    between(random, 1, 5_000),
    times(between(random, 2, 7), () => word(random)).join(' '),
    between(random, 0, 600),
    timestamp(random),
  ],
};

const FIELDS: readonly (readonly [type: string, draw: (random: Random) => Input])[] = [
  ['TEXT', word],
  ['INTEGER', (random) => between(random, 0, 2_000_000)],
  ['TEXT', (random) => (happens(random, 30) ? null : word(random))],
  ['DOUBLE PRECISION', (random) => between(random, 0, 100_000) / 100],
  ['INTEGER', (random) => between(random, 0, 1)],
  ['TEXT', timestamp],
];
const PROFILE_FIELDS = times(59, (index) => FIELDS[index % FIELDS.length]);

/** 60 columns of all kinds, as an ORM reads them. */
export const PROFILES: Table = {
  columns: PROFILE_FIELDS.map(([type], index) => `field_${index} ${type}`),
  draw: (random) => PROFILE_FIELDS.map(([, draw]) => draw(random)),
};

/** A blob of 1 MiB that does not compress. PostgreSQL's driver replaces the type. */
export const PHOTOS: Table = {
  columns: ['content BLOB'],
  draw(random) {
    const words = new Uint32Array(2 ** 18).map(() => randomBelow(random, 2 ** 32));
    return [Buffer.from(words.buffer)];
  },
};

/** Returns the same rows in every process. */
export function rowsOf(table: Table, count: number): Input[][] {
  const random = new SeededRandom(SEED);
  return times(count, (index) => [index + 1, ...table.draw(random)]);
}

export function creation(name: string, { columns }: Table): string {
  return `CREATE TABLE ${name} (id INTEGER PRIMARY KEY, ${columns.join(', ')})`;
}

export function insertion(name: string, { columns }: Table, rows = 1): string {
  const row = `(?${', ?'.repeat(columns.length)})`;
  return `INSERT INTO ${name} VALUES ${times(rows, () => row).join(', ')}`;
}

/** Returns the names and scripts of an application's migrations. Two of three add a table, and the third a column. */
export function migrationsOf(count: number): [name: string, sql: string][] {
  return times(count, (index) => {
    const name = `${String(index + 1).padStart(4, '0')}_step`;
    if (index % 3 === 2) return [name, `ALTER TABLE model${index - 2} ADD COLUMN remark TEXT;`];
    const table = `model${index}`;
    return [
      name,
      `CREATE TABLE ${table} (id INTEGER PRIMARY KEY, owner INTEGER REFERENCES model0 (id), title TEXT NOT NULL);
       CREATE INDEX ${table}_owner ON ${table} (owner);`,
    ];
  });
}

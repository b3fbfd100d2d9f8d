// Statements that are deep, wide or slow to compile, in each way that SQLite recurses. Each gives one number.
import type { Random } from '../../src/common/base/index.ts';

export interface DeepStatement {
  readonly name: string;
  /** Creates what the statement needs, in an empty database. */
  readonly schema: string;
  /** A write that must run before the query. */
  readonly write?: string;
  /** Has one row, with the column `a`. */
  readonly query: string;
  readonly expected: number;
}

interface Shape {
  /** A size that must give an answer, and one far beyond what SQLite can do. */
  readonly sizes: readonly [answered: number, most: number];
  make(size: number): Omit<DeepStatement, 'name' | 'schema'> & { readonly schema?: string };
}

/** Every shape may read `c0`, and a test may write to `result`. */
const TABLES = 'CREATE TABLE c0 (a, b); INSERT INTO c0 VALUES (0, 1); CREATE TABLE result (a)';
const TERMS = 200;

/** Joins the parts with the numbers 1 to `count`. */
function list(count: number, part: (number: number) => string, separator = ', '): string {
  return Array.from({ length: count }, (_, i) => part(i + 1)).join(separator);
}

/** Wraps `core` in `count` levels. */
function nested(count: number, before: string, core: string, after: string): string {
  return before.repeat(count) + core + after.repeat(count);
}

/** A chain of common table expressions, in which `step` reads the one before. */
function chain(count: number, step: (from: string) => string, how = ''): string {
  return `WITH ${list(count, (i) => `c${i} AS ${how} (${step(`c${i - 1}`)})`)} SELECT a FROM c${count}`;
}

function views(count: number, step: (from: string) => string): string {
  return list(count, (i) => `CREATE VIEW c${i} AS ${step(`c${i - 1}`)}`, ';');
}

const longSum = (from: string): string => `SELECT a${' + b'.repeat(TERMS)} AS a, b FROM ${from}`;
const next = (from: string): string => `SELECT a + 1 AS a FROM ${from}`;
/** Uses `a` three times, so that inlining it triples the expression. */
const tripling = (from: string): string =>
  `SELECT CASE WHEN a < 0 THEN a - 1 ELSE a + 1 END AS a FROM ${from}`;

export const SHAPES = {
  'inlined sums': {
    sizes: [20, 600],
    make: (n) => ({ query: chain(n, longSum), expected: n * TERMS }),
  },
  'inlined sums in views': {
    sizes: [20, 600],
    make: (n) => ({ schema: views(n, longSum), query: `SELECT a FROM c${n}`, expected: n * TERMS }),
  },
  'inlined CASE': { sizes: [9, 40], make: (n) => ({ query: chain(n, tripling), expected: n }) },
  'inlined CASE in views': {
    sizes: [9, 40],
    make: (n) => ({ schema: views(n, tripling), query: `SELECT a FROM c${n}`, expected: n }),
  },
  'chain of CTEs': { sizes: [300, 30_000], make: (n) => ({ query: chain(n, next), expected: n }) },
  'chain of materialized CTEs': {
    sizes: [100, 30_000],
    make: (n) => ({ query: chain(n, next, 'MATERIALIZED'), expected: n }),
  },
  'chain of views': {
    sizes: [300, 2_000],
    make: (n) => ({ schema: views(n, next), query: `SELECT a FROM c${n}`, expected: n }),
  },
  'views that read the one before twice': {
    sizes: [6, 30],
    make: (n) => ({
      schema: views(n, (from) => `SELECT max(x.a + 1) AS a FROM ${from} AS x, ${from} AS y`),
      query: `SELECT a FROM c${n}`,
      expected: n,
    }),
  },
  'chain of generated columns': {
    sizes: [300, 1_999],
    make: (n) => ({
      schema: `CREATE TABLE g (g0, ${list(n, (i) => `g${i} AS (g${i - 1} + 1 + 1 + 1 + 1 - 3)`)})`,
      write: 'INSERT INTO g (g0) VALUES (0)',
      query: `SELECT g${n} AS a FROM g`,
      expected: n,
    }),
  },
  'chain of triggers': {
    sizes: [200, 1_200],
    make: (n) => ({
      schema: list(
        n,
        (i) => `CREATE TABLE c${i} (a, b);
          CREATE TRIGGER t${i} AFTER INSERT ON c${i - 1} BEGIN INSERT INTO c${i} VALUES (new.a + 1, 1); END`,
        ';',
      ),
      write: 'INSERT INTO c0 VALUES (0, 1)',
      query: `SELECT a FROM c${n}`,
      expected: n,
    }),
  },
  'chain of foreign keys': {
    sizes: [100, 250],
    make: (n) => ({
      schema: `CREATE TABLE k0 (a UNIQUE); INSERT INTO k0 VALUES (0); ${list(
        n,
        (i) => `CREATE TABLE k${i} (a UNIQUE REFERENCES k${i - 1} (a) ON UPDATE CASCADE);
          INSERT INTO k${i} VALUES (0)`,
        ';',
      )}`,
      write: 'UPDATE k0 SET a = 7',
      query: `SELECT a FROM k${n}`,
      expected: 7,
    }),
  },
  'nested FROM': {
    sizes: [100, 5_000],
    make: (n) => ({
      query: nested(n, 'SELECT a + 1 AS a FROM (', 'SELECT a FROM c0', ')'),
      expected: n,
    }),
  },
  'nested subqueries': {
    sizes: [20, 5_000],
    make: (n) => ({
      query: `SELECT ${nested(n, '(SELECT 1 + ', 'a', ')')} AS a FROM c0`,
      expected: n,
    }),
  },
  'nested calls': {
    sizes: [300, 5_000],
    make: (n) => ({ query: `SELECT ${nested(n, 'abs(1 + ', 'a', ')')} AS a FROM c0`, expected: n }),
  },
  'long OR': {
    sizes: [900, 5_000],
    make: (n) => ({
      query: `SELECT b AS a FROM c0 WHERE ${list(n, (i) => `rowid = ${i}`, ' OR ')}`,
      expected: 1,
    }),
  },
  'long UNION': {
    sizes: [500, 5_000],
    make: (n) => ({
      query: `SELECT count(*) AS a FROM (${list(n, (i) => `SELECT a + ${i} FROM c0`, ' UNION ')})`,
      expected: n,
    }),
  },
  'long VALUES': {
    sizes: [10_000, 100_000],
    make: (n) => ({
      query: `SELECT count(*) AS a FROM (VALUES ${list(n, (i) => `(${i})`)})`,
      expected: n,
    }),
  },
  'many constants': {
    sizes: [1_000, 100_000],
    make: (n) => ({
      query: `SELECT CASE ${list(n, (i) => `WHEN b = ${n + 1 - i} THEN ${i}`, ' ')} END AS a FROM c0`,
      expected: n,
    }),
  },
  'many windows': {
    sizes: [20, 1_900],
    make: (n) => ({
      query: `SELECT w${n} AS a FROM (SELECT ${list(n, (i) => `sum(b) OVER (ORDER BY a + ${i}) AS w${i}`)} FROM c0)`,
      expected: 1,
    }),
  },
  'wide join': {
    sizes: [64, 100],
    make: (n) => ({
      query: `SELECT count(*) AS a FROM ${list(n, (i) => `c0 AS j${i}`)}`,
      expected: 1,
    }),
  },
  'nested JSON': {
    sizes: [900, 100_000],
    make: (n) => ({
      query: `SELECT count(*) AS a FROM json_tree(json_patch('{}', '${nested(n, '{"a":', '1', '}')}'))`,
      expected: n + 1,
    }),
  },
  'nested full-text search': {
    sizes: [10, 100_000],
    make: (n) => ({
      schema: "CREATE VIRTUAL TABLE f USING fts5 (text); INSERT INTO f VALUES ('one two')",
      query: `SELECT count(*) AS a FROM f WHERE f MATCH '${nested(n, 'one AND (two OR ', 'six', ')')}'`,
      expected: 1,
    }),
  },
  'LIKE with many wildcards': {
    sizes: [1_000, 100_000],
    make: (n) => ({
      query: `SELECT '${'x'.repeat(n)}' LIKE '${'%x'.repeat(n)}' AS a`,
      expected: 1,
    }),
  },
  'nested REGEXP': {
    sizes: [20, 100_000],
    make: (n) => ({ query: `SELECT 'x' REGEXP '${nested(n, '(', 'x', ')')}' AS a`, expected: 1 }),
  },
} satisfies Record<string, Shape>;

export type ShapeName = keyof typeof SHAPES;
export const SHAPE_NAMES = Object.keys(SHAPES) as ShapeName[];

export function deepStatement(shape: ShapeName, size: number): DeepStatement {
  const made: ReturnType<Shape['make']> = SHAPES[shape].make(size);
  return { ...made, name: `${shape}, size ${size}`, schema: `${TABLES}; ${made.schema ?? ''}` };
}

/** Draws a size between the two of the shape, so that each order of magnitude is equally likely. */
export function drawDeepStatement(shape: ShapeName, random: Random): DeepStatement {
  const [least, most] = SHAPES[shape].sizes;
  return deepStatement(shape, Math.round(least * (most / least) ** random.float()));
}

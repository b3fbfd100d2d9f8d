import { expect, test } from 'vitest';
import { rows, testEngine } from '../../../test/support/engine-pair.ts';
import { picker } from '../../../test/support/picker.ts';
import { PageStore, SlotArena } from '../../core/pages/index.ts';
import { SeededRandom } from '../base/index.ts';
import { tableReferences } from './table-references.ts';
import { wordsOf } from './words.ts';

/* The oracle is SQLite: it has columns named x but no such table, so it fails exactly where x is read as a table. */

const VALUES = [
  '1',
  'x',
  "'x'",
  't.x',
  '(x, x) = (1, 2)',
  'coalesce(1, x)',
  '1 IS NOT DISTINCT FROM x',
  '1 IN (x, x)',
  '1 IN TABLE',
  'EXISTS (QUERY)',
];
const TABLES = ['u', 'u', 'u', 'u', 'main.u', 'x', "'x'", '"X"', 'main . x'];
const SOURCES = [
  't',
  't, TABLE',
  'TABLE AS x, t',
  't LEFT JOIN TABLE ON VALUE',
  't JOIN v ON VALUE, TABLE',
  't JOIN t AS other USING (a, x)',
  '(t, (TABLE))',
  '(SELECT 1 FROM (QUERY)), t',
  't, (VALUES (1), (2)), TABLE',
];
const QUERIES = [
  'SELECT VALUE, VALUE AS x FROM SOURCE',
  'SELECT DISTINCT x, x FROM SOURCE WHERE VALUE GROUP BY a, x',
  'SELECT a, x FROM SOURCE ORDER BY a, x LIMIT 1, 2',
  'SELECT a, x FROM SOURCE UNION SELECT a, x FROM SOURCE',
];
const STATEMENTS = [
  'QUERY',
  'INSERT INTO t (a, x) QUERY',
  'UPDATE t SET a = 1, x = VALUE FROM v, TABLE RETURNING a, x',
  'DELETE FROM t WHERE VALUE RETURNING a, x',
];
const PARTS: Record<string, string[]> = {
  VALUE: VALUES,
  TABLE: TABLES,
  SOURCE: SOURCES,
  QUERY: QUERIES,
};

test('a name is a table where SQLite looks for one', () => {
  const connection = testEngine().open(new PageStore(new SlotArena()));
  const random = new SeededRandom(1);
  const pick = picker(random);
  const expanded = (sql: string): string =>
    sql.replace(/\b(VALUE|TABLE|SOURCE|QUERY)\b/g, (part) => expanded(pick(PARTS[part])));
  for (const table of ['t (a, x)', 'u (b)', 'v (c)'])
    rows(connection, `CREATE TEMP TABLE ${table}`);
  const seen = { tables: 0, others: 0 };
  for (let count = 0; count < 2000; count++) {
    const sql = expanded(pick(STATEMENTS)).replaceAll('main', 'temp');
    let isTable = false;
    try {
      rows(connection, `EXPLAIN ${sql}`);
    } catch (error) {
      expect(String(error), sql).toMatch(/no such table/);
      isTable = true;
    }
    const names = tableReferences(wordsOf(sql)).map(({ written }) => written);
    expect(names.includes('x') || names.includes('X'), sql).toBe(isTable);
    seen[isTable ? 'tables' : 'others']++;
  }
  expect(Math.min(seen.tables, seen.others)).toBeGreaterThan(400);
});

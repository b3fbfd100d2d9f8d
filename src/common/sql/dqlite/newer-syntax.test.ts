import { describe, expect, it } from 'vitest';
import { newerSyntax } from './newer-syntax.ts';

describe('syntax that SQLite 3.37 cannot read', () => {
  it.each([
    ["CREATE VIEW v AS SELECT group_concat(s, ',' ORDER BY id) FROM o", '3.44'],
    ['CREATE VIEW v AS SELECT "sum" (DISTINCT a ORDER BY b) FROM o', '3.44'],
    ["CREATE VIEW v AS SELECT j->>'a' FROM o", '3.38'],
    ["CREATE TABLE t(j, a AS (j->'$.a'))", '3.38'],
    ["CREATE INDEX i ON t(j ->> 'a')", '3.38'],
    ['CREATE VIEW v AS SELECT * FROM a FULL OUTER JOIN b USING (id)', '3.39'],
    ['CREATE VIEW v AS SELECT * FROM a right /* */ join b USING (id)', '3.39'],
    ['CREATE VIEW v AS SELECT * FROM a NATURAL FULL JOIN b', '3.39'],
    ['CREATE VIEW v AS SELECT a IS NOT DISTINCT FROM b FROM t', '3.39'],
    [
      'CREATE TRIGGER r AFTER UPDATE ON t WHEN old.a IS DISTINCT FROM new.a BEGIN SELECT 1; END',
      '3.39',
    ],
    ['CREATE TABLE t(a DEFAULT 1_000)', '3.46'],
    ["CREATE TRIGGER r BEFORE INSERT ON t BEGIN SELECT raise(abort, 'no ' || new.a); END", '3.47'],
    [
      "CREATE TRIGGER r BEFORE INSERT ON t BEGIN SELECT raise(abort, format('%s', new.a)); END",
      '3.47',
    ],
  ])('%s', (definition, since) => {
    expect(newerSyntax(definition)?.since).toBe(since);
  });

  it.each([
    "CREATE VIEW v AS SELECT group_concat(s, ',') FROM (SELECT s FROM o ORDER BY id)",
    'CREATE VIEW v AS SELECT sum(a) OVER (PARTITION BY b ORDER BY c) FROM t',
    'CREATE VIEW v AS SELECT sum(a) OVER w FROM t WINDOW w AS (ORDER BY c)',
    'CREATE VIEW v AS SELECT a FROM t WHERE a IN (SELECT b FROM u ORDER BY b LIMIT 1)',
    'CREATE VIEW v AS SELECT coalesce((SELECT b FROM u ORDER BY b LIMIT 1), 0) FROM t ORDER BY 1',
    'CREATE VIEW v AS WITH r(a) AS (SELECT 1 ORDER BY 1) SELECT DISTINCT a FROM r LEFT OUTER JOIN t',
    "CREATE TRIGGER r BEFORE INSERT ON t BEGIN SELECT RAISE(ABORT, 'no -> 1_000'); END",
    'CREATE TABLE t(a TEXT DEFAULT \'->>\', "a->b", full, "right", b_1) STRICT',
    'CREATE TABLE t AS SELECT a IS DISTINCT FROM b FROM u',
    'CREATE VIEW v AS SELECT DISTINCT a FROM t WHERE a IS NOT NULL -- FULL JOIN',
  ])('none in %s', (definition) => {
    expect(newerSyntax(definition)).toBeUndefined();
  });
});

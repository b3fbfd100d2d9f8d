import { expect, test } from 'vitest';
import { statementShape } from './statement-shape.ts';

test.each([
  ['select *  from a -- all\n where b = 12.5 and c=:name;', 'select * from a where b = 1 and c=?'],
  [
    `insert into a values (1, 'it''s', x'00', ?2, null)`,
    "insert into a values (1, '', x'', ?, null)",
  ],
  ['insert into a (b) values (?), (?), (?)', 'insert into a (b) values (?)'],
  [
    'select b from a where b in (1, 2, 3) or c in (?,?)',
    'select b from a where b in (1) or c in (?)',
  ],
  [
    'select cast(b as decimal(10, 2)) as "full name" from `a`',
    'select cast(b as decimal(1, 1)) as "full name" from `a`',
  ],
  [
    "insert into 'user' select 'a' from main.'b' as 'c' where d is not distinct from 'e'",
    "insert into 'user' select '' from main.'b' as 'c' where d is not distinct from ''",
  ],
  ['/* x */ with c as (select 1) select * from c', 'with c as (select 1) select * from c'],
])('%s keeps its names and loses its data', (sql, shape) => {
  expect(statementShape(sql)).toBe(shape);
});

test('only statements about rows have a shape', () => {
  const others = ['begin', 'create table a (b)', 'pragma user_version', '', '-- nothing'];
  expect(others.map(statementShape)).toEqual(others.map(() => undefined));
});

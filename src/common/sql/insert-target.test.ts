import { expect, test } from 'vitest';
import { utf8 } from '../base/index.ts';
import { insertProbeName, insertsProbed } from './insert-probe.ts';
import { insertTarget } from './insert-target.ts';

test.each([
  ['insert into "A" ("B", c) values (1, 2)', ['b', 'c']],
  ["replace into main.a as x ('b') select (c) from d", ['b']],
  ['with "into" as (select 1) insert or ignore into a select * from "into"', undefined],
  ['insert into a default values', []],
])('%s reports its table and columns', (sql, columns) => {
  expect(insertTarget(sql)).toEqual({ table: 'a', columns: columns && new Set(columns) });
});

test.each(["select replace(b, 'x', 'y') from a", 'with b as (select 1) select 1; insert into a'])(
  '%s is no INSERT',
  (sql) => expect(insertTarget(sql)).toBeUndefined(),
);

test('a probe finds its column wherever the script is cut for decoding', () => {
  const probe = insertProbeName('Line Item', ['unit price', 'é']);
  for (let padding = 960; padding < 1030; padding++) {
    const probed = (rest: string): boolean =>
      insertsProbed(probe, utf8(`${' '.repeat(padding)}insert into ${rest}; select 1`));
    expect(probed('[line item] /* c */ as items (id, é) values (1, 2)')).toBe(true);
    expect(probed('[line item] /* c */ as items (id, éé, unit) values (1, 2, 3)')).toBe(false);
    expect(probed('line values (1, 2)')).toBe(false);
  }
});

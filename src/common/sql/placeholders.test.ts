import { expect, test } from 'vitest';
import { firstPlaceholder, placeholdersOf } from './placeholders.ts';

function names(sql: string): [number, string][] {
  return [...placeholdersOf(sql).names];
}

test('placeholders are numbered as in SQLite', () => {
  expect(names('select ?, :a, @b, $c, :a, ?')).toEqual([
    [1, '?'],
    [2, ':a'],
    [3, '@b'],
    [4, '$c'],
    [5, '?'],
  ]);
  expect(placeholdersOf('select ?3, ?, :x, ?1')).toEqual({
    hasDollarsOutOfOrder: false,
    count: 5,
    names: new Map([
      [3, '?3'],
      [4, '?'],
      [5, ':x'],
      [1, '?1'],
    ]),
  });
});

test.each([
  `select ':a', "?", [:b], \`?\` -- :c\n /* :d */, a$e`,
  "select 'it''s ?', x'3f', '",
  'select 1 /* :a',
  'select a::text',
  '',
])('%j has none', (sql) => {
  expect(placeholdersOf(sql)).toEqual({ count: 0, names: new Map(), hasDollarsOutOfOrder: false });
  expect(firstPlaceholder(sql)).toBeUndefined();
});

test('an impossibly high parameter number uses no memory', () => {
  expect(placeholdersOf(`select ?${'9'.repeat(12)}`).names.size).toBe(1);
});

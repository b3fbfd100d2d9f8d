import { expect, test } from 'vitest';
import { Trail } from './trail.ts';

test.each([
  ['select quorate_changes(:after, :tables)', '(changed tables for a listener)'],
  ['select token from __quorate_lock', ''],
  ['select * from item where id = 7', 'select * from item where id = ?'],
])('a long read of %s is listed as "%s"', (sql, shown) => {
  const trail = new Trail(1, 'app');
  trail.ran(sql, 0);
  expect(trail.sql(false)).toBe(shown);
});

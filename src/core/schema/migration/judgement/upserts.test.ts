import { expect, test } from 'vitest';
import { brokenStatements } from '../../../../../test/support/machine/broken-statements.ts';

/* The target of an upsert names columns, and SQLite may pick any unique index on them. */

const UPSERT =
  'insert into user (email, name) values (?, ?) on conflict (email) where gone is null do update set name = 1';

/** Why the upsert makes a migration without a stated kind wait; undefined = it does not. */
function reasonOf(oldKey: string, migration: string): string | undefined {
  const schema = `create table user (email, name, gone); create unique index old on user ${oldKey}`;
  return brokenStatements(schema, migration, [UPSERT], 'keys').get(UPSERT);
}

test.each([
  ['(email)', '(email collate nocase)'],
  ['(email collate nocase)', '(email)'],
  ['(email) where gone is null', '(email)'],
])('an upsert on %s may not silently use the key %s', (oldKey, newKey) => {
  const create = `create unique index fresh on user ${newKey}`;
  expect(reasonOf(oldKey, create)).toContain('upsert');
  expect(reasonOf(oldKey, `drop index old; ${create}`)).toContain('upsert');
});

test('an upsert may not lose its key to a partial one', () => {
  const partial = 'drop index old; create unique index fresh on user (email) where gone is null';
  expect(reasonOf('(email)', partial)).toContain('upsert');
});

test.each([
  'create unique index fresh on user (name)',
  'drop index old; create unique index fresh on user (email)',
])('an upsert with a target does not delay %s', (migration) => {
  expect(reasonOf('(email)', migration)).toBeUndefined();
});

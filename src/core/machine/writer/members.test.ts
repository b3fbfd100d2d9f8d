import { expect, test } from 'vitest';
import { LIMITS } from '../../../common/base/index.ts';
import type { MemberSoftware } from '../messages.ts';
import { Members } from './members.ts';

function membersBeside(make: MemberSoftware['make'], can: Partial<MemberSoftware> = {}): Members {
  const cannot = {
    largeTransactions: false,
    largeDatabases: false,
    newTriggers: false,
    vectorDefinitions: false,
  };
  const all = {
    largeTransactions: true,
    largeDatabases: true,
    newTriggers: true,
    vectorDefinitions: true,
  };
  const members = new Members(LIMITS);
  members.all = [
    { id: '1', address: 'a:1', make: 'quorate', ...all },
    { id: '2', address: 'b:1', make, ...cannot, ...can },
  ];
  return members;
}

function pagesBeside(make: MemberSoftware['make'], largeDatabases: boolean): number {
  return membersBeside(make, { largeDatabases }).databasePages;
}

test('a database above 4 GiB is written to while a new member has not told what it is', () => {
  expect(pagesBeside('unknown', false)).toBe(LIMITS.databasePages);
  expect(pagesBeside('quorate', true)).toBe(LIMITS.databasePages);
  expect(pagesBeside('quorate', false)).toBe(LIMITS.smallDatabasePages);
  expect(pagesBeside('c', false)).toBe(LIMITS.smallDatabasePages);
  expect(pagesBeside('silent', false)).toBe(LIMITS.smallDatabasePages);
});

test('fewer pages may stay unsealed while a member may be a C node, which keeps its whole log in memory (M13)', () => {
  expect(new Members(LIMITS).unsealedPages).toBe(LIMITS.unsealedPages);
  expect(membersBeside('quorate').unsealedPages).toBe(LIMITS.unsealedPages);
  expect(membersBeside('unknown').unsealedPages).toBe(64);
  expect(membersBeside('c').unsealedPages).toBe(64);
});

test('definitions that need vectors or the log of changed rows wait until all members have these', () => {
  const index = 'CREATE INDEX i ON t(libsql_vector_idx(v))';
  const refused =
    /^member b:1 runs an older version of Quorate or C dqlite, .* uses libsql_vector_idx\(\)/;
  expect(membersBeside('c').definitionRefused(index)).toMatch(refused);
  expect(membersBeside('silent').definitionRefused(index)).toMatch(/^member b:1 does not answer /);
  expect(membersBeside('quorate').definitionRefused(index)).toMatch(refused);
  expect(membersBeside('quorate', { newTriggers: true }).definitionRefused(index)).toBeUndefined();
  expect(membersBeside('unknown').definitionRefused(index)).toBeUndefined();
  const trigger =
    'CREATE TRIGGER r AFTER DELETE ON t BEGIN INSERT INTO __quorate_row SELECT 1; END';
  expect(membersBeside('c').definitionRefused(trigger)).toContain('change data capture');
  expect(
    membersBeside('c').definitionRefused('CREATE TABLE vector(v F32_BLOB(3))'),
  ).toBeUndefined();
});

test.each([
  "CREATE INDEX i ON t(libsql_vector_idx(v, 'metric=L2'))",
  'CREATE INDEX i ON t(libsql_vector_idx(v) /* by angle */)',
  'CREATE INDEX i ON t(libsql_vector_idx(v)) -- by angle',
  'CREATE INDEX i ON t("libsql_vector_idx"(v) DESC)',
])('%s waits until all members can read it', (index) => {
  const older = membersBeside('quorate', { newTriggers: true });
  expect(older.definitionRefused(index)).toMatch(
    /^member b:1 runs an older version of Quorate, which cannot read/,
  );
  const current = membersBeside('quorate', { newTriggers: true, vectorDefinitions: true });
  expect(current.definitionRefused(index)).toBeUndefined();
});

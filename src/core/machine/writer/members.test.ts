import { expect, test } from 'vitest';
import { LIMITS } from '../../../common/base/index.ts';
import { ABILITIES, LARGE_DATABASES, NEW_TRIGGERS } from '../../../common/wire/index.ts';
import type { MemberSoftware } from '../messages.ts';
import { Members } from './members.ts';

function membersBeside(make: MemberSoftware['make'], abilities = 0n, presumed = 0n): Members {
  const members = new Members(LIMITS);
  members.all = [
    { id: '1', address: 'a:1', make: 'quorate', abilities: ABILITIES },
    { id: '2', address: 'b:1', make, abilities, presumed },
  ];
  return members;
}

function pagesBeside(make: MemberSoftware['make'], largeDatabases: boolean): number {
  return membersBeside(make, largeDatabases ? LARGE_DATABASES : 0n).databasePages;
}

test('a database above 4 GiB is written to only if all members can keep it', () => {
  expect(membersBeside('unknown', 0n, ABILITIES).databasePages).toBe(LIMITS.databasePages);
  expect(pagesBeside('unknown', false)).toBe(LIMITS.smallDatabasePages);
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
  expect(membersBeside('quorate', NEW_TRIGGERS).definitionRefused(index)).toBeUndefined();
  expect(membersBeside('unknown').definitionRefused(index)).toMatch(/^member b:1 does not answer /);
  expect(membersBeside('unknown', 0n, ABILITIES).definitionRefused(index)).toBeUndefined();
  const trigger =
    'CREATE TRIGGER r AFTER DELETE ON t BEGIN INSERT INTO __quorate_row SELECT 1; END';
  expect(membersBeside('c').definitionRefused(trigger)).toContain('change data capture');
  expect(
    membersBeside('c').definitionRefused('CREATE TABLE vector(v F32_BLOB(3))'),
  ).toBeUndefined();
});

test('clients learn who serves old names, in the JSON that every release reads', () => {
  expect(JSON.parse(JSON.stringify(membersBeside('quorate', NEW_TRIGGERS).known))).toEqual([
    { id: '1', address: 'a:1', make: 'quorate', oldNames: true },
    { id: '2', address: 'b:1', make: 'quorate', oldNames: false },
  ]);
});

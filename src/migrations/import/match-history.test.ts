import { expect, test } from 'vitest';
import { defineMigrations } from '../define.ts';
import { type StepOrigin, sqlMigration } from '../steps.ts';
import type { ForeignMigration, HistoryTool } from './foreign-history.ts';
import { matchHistory } from './match-history.ts';

const NAMES = ['V1__user', 'V2__note', 'V2_1__tag'];
const ORIGINS: readonly StepOrigin[] = [
  { version: '1', when: 100, fileDigest: 'user', lineEndDigests: ['user', 'user, CR LF'] },
  { version: '2', when: 200, fileDigest: 'note', flywayChecksum: -7 },
  { version: '2.1', when: 300 },
];
const migrations = defineMigrations({
  entries: NAMES.map((name, i) => sqlMigration(name, 'select 1', { origin: ORIGINS[i] })),
});

function match(tool: HistoryTool, ...applied: readonly Partial<ForeignMigration>[]) {
  const labelled = applied.map((each) => ({ label: 'it', ...each }));
  return matchHistory({ tool, table: 'its_table', applied: labelled }, migrations);
}

test('a file with other line ends counts as the same, one with other content does not', () => {
  const name = 'V1__user';
  expect(match('prisma', { name, digest: 'user, CR LF' }).names).toEqual([name]);
  expect(() => match('prisma', { name, digest: 'user, edited' })).toThrow(
    /the file of V1__user was edited after it was applied; restore the file/,
  );
});

test('a recreated journal of Drizzle: the digest of the file identifies it', () => {
  const applied = [
    { when: 1, digest: 'user, CR LF' },
    { when: 200, digest: 'note' },
  ];
  expect(match('drizzle', ...applied)).toEqual({ names: NAMES.slice(0, 2), notes: [] });
  expect(match('drizzle', { when: 1, name: 'V1__user', digest: 'user' }).names).toHaveLength(1);
  expect(() => match('drizzle', { when: 1, name: 'V1__user', digest: 'lost' })).toThrow(/edited/);
  expect(() => match('drizzle', { when: 1, digest: 'lost' })).toThrow(
    /it is applied, but is missing/,
  );
  expect(() => match('drizzle', { when: 100, digest: 'lost' })).toThrow(/V1__user was edited/);
});

test('versions are numbers with parts, and a checksum of Flyway counts if there is one', () => {
  const first = { version: '01.0' };
  expect(match('flyway', first, { version: '2', crc32: -7 }, { version: '2_1' }).names).toEqual(
    NAMES,
  );
  expect(() => match('flyway', first, { version: '2', crc32: 7 })).toThrow(/V2__note was edited/);
  expect(match('golang-migrate', { version: '2', andBefore: true }).names).toHaveLength(2);
});

test.each([
  ['2.0', 2],
  ['2.1', 3],
  ['10', 3],
])('a baseline of Flyway at %s includes everything up to it', (version, count) => {
  expect(match('flyway', { version, isBaseline: true }).names).toEqual(NAMES.slice(0, count));
});

test('a baseline that is not a version includes nothing', () => {
  expect(() => match('flyway', { version: '1; 2', isBaseline: true })).toThrow(
    /no baseline is needed/,
  );
});

test('migrations that the tool applied out of order keep that order, and yield a note', () => {
  expect(match('kysely', { name: 'V2__note' }, { name: 'V1__user.ts' })).toEqual({
    names: ['V2__note', 'V1__user'],
    notes: ['V1__user was applied after V2__note, although it is listed before it'],
  });
});

test('a migration that the tool has skipped stays pending', () => {
  expect(match('flyway', { version: '2' })).toEqual({
    names: ['V2__note'],
    notes: [expect.stringContaining('flyway has skipped V1__user')],
  });
});

test('--at is advised for an edited file of Flyway only if it records the same history', () => {
  const edited = { version: '2', crc32: 7 };
  expect(() => match('flyway', { version: '1' }, edited)).toThrow(/placeholders .* --at V2__note/);
  expect(() => match('flyway', edited)).toThrow(
    /placeholders .*: update "its_table" set checksum = -7 where version = '2'$/,
  );
});

test("Drizzle's history is matched by name before the time, which two files may share", () => {
  const applied = NAMES.slice(0, 2).map((name) => ({ name, when: 100 }));
  expect(match('drizzle', ...applied).names).toEqual(NAMES.slice(0, 2));
});

import { expect, test } from 'vitest';
import { chainOf, EMPTY_CHAIN } from '../../common/migration-rules/index.ts';
import { defineMigrations } from '../define.ts';
import type { HistoryRow } from '../recorded.ts';
import { sqlMigration } from '../steps.ts';
import { brokenHistory, differences } from './verify-history.ts';

const declared = [
  sqlMigration('1', 'create table a (x)', { kind: 'expand' }),
  sqlMigration('2', 'create table b (x)', { kind: 'expand' }),
  sqlMigration('c', 'drop table a', { kind: 'contract' }),
];
const migrations = defineMigrations({ entries: declared });

/** The history of these migrations, applied in this order. */
function history(steps = declared): {
  rows: HistoryRow[];
  state: { version: number; chain: string };
} {
  const { program } = defineMigrations({ entries: steps });
  let [version, chain] = [0, EMPTY_CHAIN];
  const rows = program.manifest.entries.map((entry) => {
    if (entry.kind === 'contract') return { ...entry, version: 0, chain };
    chain = chainOf(chain, entry);
    version++;
    return { ...entry, version, chain };
  });
  return { rows, state: { version, chain } };
}

test('an unchanged history is sound, even if it begins in the middle', () => {
  const { rows, state } = history();
  expect(brokenHistory(rows, state)).toEqual([]);
  expect(brokenHistory(rows.slice(1), state)).toEqual([]);
  expect(brokenHistory([], { version: 0, chain: EMPTY_CHAIN })).toEqual([]);
  expect(differences(migrations, rows)).toEqual([]);
});

test.each<[string, (rows: HistoryRow[]) => HistoryRow[]]>([
  [
    'does not match the migrations before it',
    ([one, ...rest]) => [{ ...one, name: 'other' } as HistoryRow, ...rest],
  ],
  [
    'does not match the migrations before it',
    ([one, ...rest]) => [{ ...one, checksum: '0' } as HistoryRow, ...rest],
  ],
  [
    'has version 1, but follows version 2',
    ([one, two, ...rest]) => [two, one, ...rest] as HistoryRow[],
  ],
  [
    'ends at version 1, does not match the recorded schema state (version 2)',
    ([one]) => [one] as HistoryRow[],
  ],
])('broken: %s', (text, change) => {
  const { rows, state } = history();
  expect(brokenHistory(change(rows), state).join()).toContain(text);
});

test('a list that begins with a snapshot fits such a history, and the complete one', () => {
  const { rows } = history();
  const snapshot = sqlMigration('s', 'create table a (x); create table b (x)');
  const base = migrations.baseAt('2');
  const squashed = (sql: string) =>
    defineMigrations({ base: { ...base, snapshot: { ...snapshot, sql } }, entries: [] });
  const own = squashed(snapshot.sql);
  const begun = { version: 2, name: 's', kind: 'breaking', chain: base.chain } as const;
  const checksum = own.program.snapshot?.checksum ?? '';
  expect(differences(own, rows)).toEqual([]);
  expect(differences(own, [{ ...begun, checksum }])).toEqual([]);
  expect(differences(squashed('other'), [{ ...begun, checksum }])).toHaveLength(1);
  expect(brokenHistory([{ ...begun, checksum }], base)).toEqual([]);
});

test('edited, renamed and moved migrations are found; migrations known only to the database are no difference', () => {
  const other = (...names: string[]) =>
    names.map((name) => {
      const edited = sqlMigration(name, `create table t${name} (y)`, { kind: 'expand' });
      return declared.find((step) => step.name === name) ?? edited;
    });
  const { rows } = history();
  const found = (entries: ReturnType<typeof other>) =>
    differences(defineMigrations({ entries }), rows).map(({ text }) => text);
  expect(found(other('1', '3', 'c'))).toEqual([
    'migration 2 was applied as 2, but is declared as 3',
  ]);
  // Another order is no difference here: `judgeOrder` decides about it.
  expect(found(other('0', '1', '2'))).toEqual([]);
  expect(found(other('2'))).toEqual([
    'migration 1 was applied as 1, but is declared as 2',
    '2 was applied as migration 2, but now has another position in the list',
  ]);
  expect(found(other('1'))).toEqual([]);
  const edited = [sqlMigration('1', 'create table a (y)', { kind: 'expand' })];
  expect(found(edited)).toEqual([
    expect.stringMatching(/^1 was edited after it was applied: restore it/),
  ]);
  const [difference] = differences(defineMigrations({ entries: edited }), rows);
  expect(difference?.command).toEqual(['rerecord', '1']);
});

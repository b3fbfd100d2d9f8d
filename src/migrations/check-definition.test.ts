import { expect, test } from 'vitest';
import { changeColumns } from './change-columns.ts';
import { defineMigrations } from './define.ts';
import { nodeTask } from './node-task.ts';
import { rebuildTable } from './rebuild.ts';
import { batchMigration, codeMigration, sqlMigration } from './steps.ts';

const run = async (): Promise<void> => undefined;
const BATCH = { table: 't', key: 'id', rows: 10, run: 'update t set a = 1' };
const REBUILD = { table: 't', create: 'create table t (a)' };
const FIRST = sqlMigration('m', 'select 1');

type Call = readonly [make: (...given: never[]) => unknown, ...given: unknown[]];

/** Calls a function as JavaScript can. */
function call([make, ...given]: Call): unknown {
  return Reflect.apply(make, undefined, given);
}

test.each<[string, Call]>([
  [
    'rows of m must be a whole number, 1 or more',
    [batchMigration, 'm', { ...BATCH, rows: undefined }],
  ],
  ['table of m', [batchMigration, 'm']],
  ['key of m', [batchMigration, 'm', { ...BATCH, key: ['a', 'b'] }]],
  ['run of m must be a string of SQL', [batchMigration, 'm', { ...BATCH, run }]],
  ['verify of m', [batchMigration, 'm', { ...BATCH, verify: '' }]],
  ['pauseMs of m', [batchMigration, 'm', { ...BATCH, pauseMs: '1s' }]],
  ['name of a migration', [sqlMigration, 1, 'select 1']],
  ['sql of m', [sqlMigration, 'm', new Uint8Array(1)]],
  ['after of m', [sqlMigration, 'm', 'select 1', { after: 'other' }]],
  ['mayLoseRows of m', [sqlMigration, 'm', 'select 1', { mayLoseRows: 't' }]],
  ['checks of m', [sqlMigration, 'm', 'select 1', { checks: [{ sql: 'select 0' }] }]],
  ['checks.after of m', [sqlMigration, 'm', 'select 1', { checks: { after: ['select 0'] } }]],
  ['hooks of m', [sqlMigration, 'm', 'select 1', { hooks: run }]],
  ['hooks.before of m', [sqlMigration, 'm', 'select 1', { hooks: { before: 'select 1' } }]],
  ['stallMs of m', [sqlMigration, 'm', 'select 1', { stallMs: '30s' }]],
  ['soakMs of m', [sqlMigration, 'm', 'select 1', { soakMs: -5 }]],
  ['run of m must be a function', [codeMigration, 'm', { revision: 1 }]],
  ['idleMs of m', [codeMigration, 'm', { revision: 1, run, idleMs: -1 }]],
  ["once of m must be 'node' or 'cluster'", [nodeTask, 'm', { once: true, run }]],
  ['run of m must be a function', [nodeTask, 'm', run]],
  ['change of m', [changeColumns, 'm', { table: 't' }]],
  ['create of m', [rebuildTable, 'm', { table: 't' }]],
  ['indexes of m', [rebuildTable, 'm', { ...REBUILD, indexes: 'create index i on t (a)' }]],
  ['mayLoseRows of m', [rebuildTable, 'm', { ...REBUILD, mayLoseRows: false }]],
  ['entries of defineMigrations', [defineMigrations, [FIRST]]],
  ['namespace of defineMigrations', [defineMigrations, { entries: [], namespace: null }]],
  ['repeatable of defineMigrations', [defineMigrations, { entries: [], repeatable: 'select 1' }]],
  [
    'entries[1] is an array',
    [defineMigrations, { entries: [FIRST, changeColumns('n', 't.a to b')] }],
  ],
  ['entries[0] must come from', [defineMigrations, { entries: [{ name: 'm', sql: 'select 1' }] }]],
  ['sql of m', [defineMigrations, { entries: [{ ...FIRST, sql: undefined }] }]],
  [
    'base.snapshot must come from',
    [defineMigrations, { entries: [], base: { snapshot: 'select 1' } }],
  ],
])('a malformed definition is refused when it is made: %s', (message, made) => {
  expect(() => call(made)).toThrow(
    expect.objectContaining({ code: 'BAD_MIGRATIONS', message: expect.stringContaining(message) }),
  );
});

test.each<[Call]>([
  [[sqlMigration, 'm', 'select 1', { checks: null, hooks: false }]],
  [[sqlMigration, 'm', 'select 1', { checks: { before: null, after: [{ sql: 'select 0' }] } }]],
  [[sqlMigration, 'm', 'select 1', { kind: 'contract', soakMs: 0.5, mayLoseRows: true }]],
  [[batchMigration, 'm', { ...BATCH, pauseMs: '100' }]],
  [[batchMigration, 'm', { ...BATCH, pauseMs: null }]],
  [[codeMigration, 'm', { run, idleMs: Number.POSITIVE_INFINITY }]],
  [[codeMigration, 'm', { run, revision: '2b' }]],
  [[nodeTask, 'm', { run }]],
])('values outside the types that do what they say are accepted: %#', (made) => {
  const options = { entries: [call(made)], repeatable: null };
  expect(call([defineMigrations, options])).toMatchObject({ namespace: 'app' });
});

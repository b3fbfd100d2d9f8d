import { beforeEach, describe, expect, test } from 'vitest';
import { packed } from '../../../../test/support/batches.ts';
import { onSqlThread, World } from '../../../../test/support/machine/world.ts';

const REBUILD = [
  'pragma foreign_keys = OFF',
  'create table new_parent(id integer primary key, name text)',
  'insert into new_parent(id) select id from parent',
  'drop table parent',
  'alter table new_parent rename to parent',
];
const IN_SESSION = { session: 1 };
let world: World;

beforeEach(() => {
  world = new World();
  world.lead();
  world.run('create table parent(id integer primary key)');
  world.run('create table child(id, p references parent on delete cascade)');
  world.run('create table note(id, p references parent on delete set null)');
  world.run('insert into parent values(1)');
});

const children = () =>
  world.rows(onSqlThread('select count(*), count(p), 0 from child'))[0]?.slice(0, 2);
const codes = (statements: readonly string[]) =>
  statements.map((sql) => world.code(world.statement(sql, [], IN_SESSION)));
const batch = (texts: readonly string[], options = {}) => {
  const parameters = { kind: 'positional', values: [] } as const;
  const statements = packed(texts.map((sql) => ({ sql, parameters })));
  return world.code(world.submit({ action: 'batch', statements, mode: 'write' }, options));
};

describe('a parent table that is made anew where foreign keys cannot be switched off', () => {
  beforeEach(() => {
    world.run('insert into child values(1, 1)');
    world.run('insert into note values(1, 1)');
  });

  test('keeps the rows that refer to it in a transaction, a part of one, and a batch', () => {
    expect(codes(['begin', ...REBUILD, 'commit'])).toEqual(Array(7).fill('done'));
    expect(codes(['begin'])).toEqual(['done']);
    expect(batch(REBUILD, IN_SESSION)).toBe('done');
    expect(codes(['commit'])).toEqual(['done']);
    expect(batch(REBUILD)).toBe('done');
    expect(children()).toEqual([1, 1]);
    expect(world.rows(onSqlThread('select p, 0 from note'))).toEqual([[1, 0]]);
  });

  test('is an exception for DROP TABLE: all other statements heed foreign keys', () => {
    const stray = 'insert into child values(2, 7)';
    expect(codes(['begin', ...REBUILD, stray, 'rollback', stray])).toEqual([
      ...Array(6).fill('done'),
      'SQLITE_CONSTRAINT',
      'done',
      'SQLITE_CONSTRAINT',
    ]);
    expect(codes(['begin', REBUILD[0], 'delete from parent', 'commit'])).toEqual(
      Array(4).fill('done'),
    );
    expect(children()).toEqual([0, 0]);
  });

  test.each([
    ['without the pragma', ['begin']],
    ['after it was taken back', ['begin', 'pragma foreign_keys = 0', 'pragma foreign_keys = 1']],
    ['after the transaction that had it', ['begin', 'pragma foreign_keys = 0', 'commit', 'begin']],
  ])('%s, DROP TABLE removes the referring rows as usual', (_, before) => {
    expect(codes([...before, 'drop table parent', 'commit'])).not.toContain('SQLITE_ERROR');
    expect(children()).toEqual([0, 0]);
  });

  test('has to be there at the end, unless nothing refers to it', () => {
    expect(batch(['pragma foreign_keys = 0', 'drop table parent'])).toBe('DROP_CASCADES');
    const drop = ['begin', 'pragma foreign_keys = 0', 'drop table parent'];
    expect(codes([...drop, 'commit', 'rollback'])).toEqual([
      ...Array(3).fill('done'),
      'DROP_CASCADES',
      'done',
    ]);
    expect(children()).toEqual([1, 1]);
    const all = ['begin', 'pragma foreign_keys = 0', 'delete from note', 'drop table child'];
    expect(codes([...all, 'drop table parent', 'commit'])).toEqual(Array(6).fill('done'));
  });

  test('has to be there for a referring table and column with quotes in their names', () => {
    world.run('delete from child');
    world.run('delete from note');
    world.run('create table [a "b" %s]([c "d"] references parent)');
    world.run('insert into [a "b" %s] values(1)');
    const drop = ['pragma foreign_keys = 0', 'drop table parent'];
    expect(batch(drop)).toBe('DROP_CASCADES');
    world.run('update [a "b" %s] set [c "d"] = null');
    expect(batch(drop)).toBe('done');
  });

  test('has to be there when a transaction ends that a savepoint has begun', () => {
    const drop = ['savepoint a', 'pragma foreign_keys = 0', 'savepoint b', 'drop table parent'];
    expect(codes([...drop, 'release b', 'release a', 'rollback'])).toEqual([
      ...Array(5).fill('done'),
      'DROP_CASCADES',
      'done',
    ]);
    expect(children()).toEqual([1, 1]);
  });

  test('a batch may be the part of a transaction that has the pragma', () => {
    expect(codes(['begin'])).toEqual(['done']);
    expect(batch(['pragma foreign_keys = 0'], IN_SESSION)).toBe('done');
    expect(codes([...REBUILD.slice(1), 'commit'])).toEqual(Array(5).fill('done'));
    expect(children()).toEqual([1, 1]);
  });

  test('a batch of the pragma alone is refused, and leaves nothing behind in its session', () => {
    expect(batch(['pragma foreign_keys = 0'], IN_SESSION)).toBe('SESSION_STATE');
    expect(codes(['begin', 'drop table parent', 'commit'])).toEqual(Array(3).fill('done'));
    expect(children()).toEqual([0, 0]);
  });
});

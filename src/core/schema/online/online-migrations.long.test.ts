import { describe, expect, it } from 'vitest';
import { contentOf, OnlineRun } from '../../../../test/support/machine/online-run.ts';
import { Release } from '../../../../test/support/machine/schema-cluster.ts';
import { members } from '../../../../test/support/machine/world.ts';
import { ABANDONED_MS, schemaScript } from '../../../common/migration-rules/index.ts';
import { outlineOf } from '../../../common/wire/index.ts';
import { readCatalog } from '../migration/catalog.ts';
import { whyNotOnline } from './plan.ts';

const TABLE = `create table t (id integer primary key, a int, b text);
  with recursive n(i) as (select 1 union all select i + 1 from n where i < 1000)
  insert into t select i, i * 7919 % 1000, printf('%.*c', iif(i = 5, 9000, 200), 'x') from n;`;
const INDEX = 'create unique index ta on t (a)';

function rebuild(
  columns: string,
  copy = 'insert into n (id, a, b) select id, a, b from t',
): string {
  return `create table n ${columns}; ${copy}; drop table t; alter table n rename to t;`;
}

/** Returns a migration that has copied all rows, and has not compared them yet. */
function copied(migration = INDEX): OnlineRun {
  const run = new OnlineRun(TABLE, migration);
  expect(run.finish(() => run.answer.compare !== undefined)).toBe('copying');
  expect(run.answer.done).toBe(1000);
  return run;
}

function expectPlainResult(run: OnlineRun): void {
  const expected = run.expected();
  expect([run.finish(), run.answer.message]).toEqual(['applied', undefined]);
  expect(run.read(contentOf)).toEqual({ ...expected, integrity: ['ok'] });
}

describe('a write after the copy', () => {
  it('is caught if it changes only an overflow page (MI17)', () => {
    const run = copied('alter table t drop column a');
    run.compare();
    run.write("update t set b = substr(b, 1, 8999) || 'y' where id = 5");
    expectPlainResult(run);
  });

  it('may move a unique value to an earlier row', () => {
    const run = copied();
    run.write('update t set a = iif(id = 1, 0, 919) where id in (1, 1000)');
    expectPlainResult(run);
  });

  it('fails the migration if it makes a duplicate, and the third failure ends the attempts', () => {
    const run = copied();
    run.write('update t set a = 0 where id = 1');
    expect(run.finish()).toBe('MIGRATION_FAILED');
    expect(run.answer.message).toBe('2: UNIQUE constraint failed: t.a');
    expect([run.finish(), run.finish(), run.finish()]).toEqual([
      'MIGRATION_FAILED',
      'MIGRATION_FAILED',
      'MIGRATION_STUCK',
    ]);
    run.wait(ABANDONED_MS);
    expect(run.leftovers).toEqual([]);
  });

  it('is found by the comparison if the leader has missed it (MI17)', () => {
    const run = copied();
    const { store, world } = run;
    const { onCommit } = store;
    store.onCommit = () => onCommit([]);
    world.run('update t set a = -1 where id = 500');
    store.onCommit = onCommit;
    run.settle();
    run.compare();
    expect(run.finish()).toBe('MIGRATION_FAILED');
    expect(run.answer.message).toContain('the copy of t differs from the table at rowid 500');
    expectPlainResult(run);
  });
});

describe('the copy', () => {
  /** Sends one request while the leader is very slow, and then waits until the migration may go on. */
  function stall(run: OnlineRun, pauseMs = 20_000): readonly unknown[] {
    run.world.clock.tickMs = 100;
    const { code, answer } = run.cluster.migrate(run.release, '2', { online: {}, stallMs: 30 });
    run.world.clock.tickMs = 0;
    run.settle();
    expect(run.step()).toBe('MIGRATION_HELD');
    run.world.clock.advance(pauseMs);
    return [code, answer.message];
  }
  const LIMIT = expect.stringContaining('more than 1000 ms');

  it('only pauses after a slow batch, however often, as long as it gets further', () => {
    const run = new OnlineRun(TABLE, INDEX);
    for (const rows of [0, 100, 200, 400]) {
      run.finish(() => Number(run.answer.done) > rows);
      expect(stall(run)).toEqual(['MIGRATION_BLOCKED', LIMIT]);
    }
    expectPlainResult(run);
  });

  it('also gets further while it fills an index, and when it then copies from the start', () => {
    const run = new OnlineRun(TABLE, 'create index x on t (a || hex(zeroblob(300)))');
    run.finish(() => run.isFilling);
    const [keys] = run.leftovers.filter((name) => name.includes('keys'));
    const entries = (): number => run.read((sql) => sql.count(`select count(*) from ${keys}`));
    for (let i = 0; i < 4; i++) {
      const known = entries();
      run.finish(() => entries() > known);
      expect(stall(run, 5_000)).toEqual(['MIGRATION_BLOCKED', LIMIT]);
    }
    // The last two pauses together are too short for the copy to count as abandoned.
    expect(stall(run, 10_000)).toEqual(['MIGRATION_BLOCKED', LIMIT]);
    run.finish(() => !run.isFilling);
    run.step();
    expect(stall(run)).toEqual(['MIGRATION_BLOCKED', LIMIT]);
    expectPlainResult(run);
  });

  it('fails at the third slow batch without progress, and is tried again afterwards', () => {
    const run = new OnlineRun(TABLE, INDEX);
    run.finish(() => Number(run.answer.done) > 0);
    expect([stall(run), stall(run), stall(run)]).toEqual([
      ['MIGRATION_BLOCKED', LIMIT],
      ['MIGRATION_BLOCKED', LIMIT],
      ['MIGRATION_STALL', LIMIT],
    ]);
    expectPlainResult(run);
  });

  it('fails at the third slow switch, although the table grows', () => {
    const run = copied();
    run.compare();
    run.world.send({ kind: 'members', members: members('node-1', 'older') });
    run.cluster.register('older', new Release(run.release.steps[0]));
    expect(run.finish()).toBe('MIGRATION_BLOCKED');
    run.cluster.control('exclude', 'older');
    const sql = 'with recursive n(i) as (select 1 union all select 1 from n) select max(i) from n';
    const options = { online: {}, stallMs: 1000, before: [{ sql }] };
    const codes = [1, 2, 3].map((i) => {
      run.write(`insert into t (a) values (${-i})`);
      run.world.clock.tickMs = 0.1;
      const { code } = run.cluster.migrate(run.release, '2', options);
      run.world.clock.tickMs = 0;
      run.world.clock.advance(20_000);
      return code;
    });
    expect(codes).toEqual(['MIGRATION_BLOCKED', 'MIGRATION_BLOCKED', 'MIGRATION_STALL']);
  });

  it('stays within one log entry for each batch, also after a bulk write', () => {
    const run = copied(rebuild('(id integer primary key, a int unique, b text not null)'));
    run.write("update t set b = b || 'y', a = -a");
    const entries = run.world.log.length;
    let steps = 0;
    run.finish(() => ++steps > 0 && run.answer.compare !== undefined);
    expect(steps).toBeGreaterThan(3);
    expect(run.world.log.length - entries).toBeLessThanOrEqual(steps);
    expectPlainResult(run);
  });

  it('writes only as many pages in a batch as are soon encoded for the log', () => {
    const wide = `${TABLE} update t set b = printf('%.3000c', 'x')`;
    const run = new OnlineRun(wide, 'alter table t drop column a', {});
    const entries = run.world.log.length;
    run.finish(() => run.answer.compare !== undefined);
    const sizes = run.world.log
      .slice(entries)
      .map(({ command }) => outlineOf(command)?.pageNumbers.length ?? 0);
    expect(Math.max(...sizes)).toBeGreaterThan(150);
    expect(Math.max(...sizes)).toBeLessThan(220);
  });

  it('stays within a small transactionBytes, also when the next leader catches up', () => {
    const limits = { entryPages: 32, transactionBytes: 48 * 4096 };
    const run = new OnlineRun('create table t (k)', 'create index tk on t (k)', limits);
    const some = 'select randomblob(900) from pragma_function_list limit 20';
    for (let i = 0; i < 30; i++) run.write(`insert into t ${some}`);
    run.finish(() => run.answer.compare !== undefined);
    run.changeLeader();
    for (let i = 0; i < 10; i++)
      run.write(`update t set k = randomblob(900) where rowid % 30 = ${i}`);
    expect(run.finish()).toBe('applied');
    expect(run.read(contentOf).integrity).toEqual(['ok']);
    run.changeLeader();
    run.cluster.register('node-1', run.release);
    run.wait(1);
    expect(run.leftovers).toEqual([]);
  });

  it('ends although writers change more between two batches than a usual one copies', () => {
    const run = copied();
    const outcome = run.finish(() => {
      run.write('update t set a = a + 1000 where id % 10 = 0');
      return false;
    });
    expect(outcome).toBe('applied');
  });

  it('is reused by the next leader, which writes only what differs', () => {
    const run = copied();
    run.changeLeader();
    run.write('delete from t where id = 7');
    const bytes = (): number => run.world.log.reduce((sum, { command }) => sum + command.length, 0);
    const before = bytes();
    run.finish(() => run.answer.compare !== undefined);
    expect(bytes() - before).toBeLessThan(before / 10);
    expectPlainResult(run);
  });

  it('is removed after a hold, and begins again after the release', () => {
    const run = copied();
    run.cluster.control('hold');
    expect(run.step()).toBe('MIGRATION_HELD');
    run.wait(ABANDONED_MS);
    expect(run.leftovers).toEqual([]);
    expect(run.cluster.look('select done from __quorate_schema_job')).toBe(0);
    run.cluster.control('release');
    expectPlainResult(run);
  });

  it('is removed by the next leader if nobody goes on with it', () => {
    const run = copied();
    run.changeLeader();
    run.cluster.register('node-1', run.release);
    run.wait(1_000);
    expect(run.leftovers).not.toEqual([]);
    run.wait(ABANDONED_MS);
    expect(run.leftovers).toEqual([]);
  });

  it('does not begin without enough space', () => {
    const run = new OnlineRun(TABLE, 'alter table t drop column a');
    const limit = (free: number): void => {
      const dataPages = run.world.arena.usage.dataPages + free;
      run.world.send({ kind: 'data-limit', limit: { dataPages, workingPages: 1_000 } });
    };
    limit(30);
    expect(run.step()).toBe('MIGRATION_FAILED');
    expect(run.answer.message).toMatch(/^2: copying t online needs about 2\d\d.* only 120/);
    expect(run.leftovers).toEqual([]);
    limit(100);
    expectPlainResult(run);
  });

  it('is done by one instance at a time, and another takes over if that one stops', () => {
    const run = copied();
    const other = () => run.cluster.migrate(run.release, '2', { online: {}, by: 'other' }).answer;
    expect(other()).toMatchObject({ complete: false, done: 1000, isElsewhere: true });
    run.world.clock.advance(1_000);
    expect(other().compare).toBeDefined();
  });

  it('ends although another instance takes over during each comparison', () => {
    const run = copied();
    const expected = run.expected();
    run.world.clock.advance(1_000);
    const other = () => run.cluster.migrate(run.release, '2', { online: {}, by: 'other' }).answer;
    expect(other().compare).toEqual(run.answer.compare);
    run.compare();
    run.step();
    expect(run.answer.isElsewhere).toBe(true);
    expect(other().outcome).toBe('applied');
    run.settle();
    expect(run.read(contentOf)).toEqual({ ...expected, integrity: ['ok'] });
  });
});

it('builds an index anew if a rebuild converts a column that the index names as a string', () => {
  const index = "create index ta on t ('a') where id > 0;";
  const migration = rebuild('(id integer primary key, a text, b text)') + index;
  expectPlainResult(new OnlineRun(TABLE + index, migration));
});

it('lets a statement after the rebuild see the counter that the copied rows give', () => {
  const gap = "update sqlite_sequence set seq = seq + 500 where name = 't'";
  const migration = rebuild('(id integer primary key autoincrement, a int, b text)') + gap;
  const run = new OnlineRun(TABLE, migration);
  expectPlainResult(run);
  expect(run.cluster.look("select seq from sqlite_sequence where name = 't'")).toBe(1500);
});

describe.each([
  `${INDEX}; alter table t add c int not null default 0 check ("c" <= "a")`,
  `alter table t add c default 0 constraint fits check ("t"."c" <= "t"."a"); create index tb on t (b)`,
  'alter table t add c default 0; alter table t add d check (c <= a); alter table t drop b',
  `${INDEX}; alter table t add c check (rowid <= 1000)`,
  'alter table t add c default 0 check (c <= a)',
])('the CHECK of an added column: %s', (migration) => {
  it('lets rows pass that meet it', () => expectPlainResult(copied(migration)));

  it('fails the migration if a row violates it (MI17)', () => {
    const run = copied(migration);
    run.write("insert into t values (1001, -5, 'refund')");
    expect(run.expected()).toMatchObject({ message: expect.stringContaining('CHECK') });
    expect(run.finish()).toBe('MIGRATION_FAILED');
    expect(run.answer.message).toContain('2: CHECK constraint failed');
  });
});

describe('what prevents an online migration', () => {
  const SAME = '(id integer primary key, a int, b text)';
  const run = (): OnlineRun =>
    new OnlineRun(
      `${TABLE} create table w (id primary key, a) without rowid; create table g (a, b as (a + 1), c);
      create table p (id integer primary key); create table c (t int references t (id), u text references u (k));
      create table u (k text primary key); create table v (e f32_blob(2)); create table s (a any) strict`,
      INDEX,
    );
  const options = {
    mayLoseRows: [],
    before: [],
    after: [],
    stallMs: 0,
    lenient: false,
    renames: undefined,
    overtakenBy: [],
    auto: undefined,
  };
  const CASES: readonly (readonly [string, string | undefined])[] = [
    [rebuild('(id integer primary key, a int, b text, p references p, c default 1)'), undefined],
    [
      rebuild(
        SAME,
        "insert into n select * from t; delete from sqlite_sequence where name = 'x'",
      ).replace('key', 'key autoincrement'),
      undefined,
    ],
    ['create index gc on g (c); create table more (x); create view one as select 1', undefined],
    [`${INDEX}; alter table t add c int not null default 1 check (c > 0)`, undefined],
    ['update t set a = 1', '"update t set a = 1" is not part of'],
    [`${INDEX}; analyze`, '"analyze" is not part of'],
    [`${INDEX}; insert into p select count(*) from t`, '"insert into p select'],
    [`${INDEX}; create table k as select * from t`, '"create table k as'],
    [`${INDEX}; drop index ta; create index tb on t (b)`, '"drop index ta'],
    [`${INDEX}; alter table t rename column b to c`, '"alter table t rename'],
    [`${INDEX}; alter table t alter column b set not null`, '"alter table t alter'],
    [`${INDEX}; alter table t add c as ("a" + 1)`, undefined],
    [`${INDEX}; alter table t add c as (ifnull("a", "b")) not null`, 't.c depends on the rows'],
    [`${INDEX}; alter table t add c as (ifnull(a, 1) / id) not null`, 't.c depends on the rows'],
    [`${INDEX}; alter table t add c as ("a") check (c > 0)`, 't.c is a generated column'],
    [`${INDEX}; alter table t add c as ("a") stored`, 't.c depends on the rows'],
    [`${INDEX}; alter table t add c not null`, 'adding the column t.c depends on the rows'],
    [`${INDEX}; alter table t add c check (a > 0); alter table t drop c`, '"alter table t drop c'],
    ['create index sa on s (a); alter table s add c text as ("a")', 's.c depends on the rows'],
    [`${INDEX}; drop table p`, 'it drops the table p'],
    ['drop view if exists x', 'it neither builds an index nor rewrites a table'],
    ['create index wa on w (a)', 'w is a WITHOUT ROWID table'],
    ['create index gb on g (b)', 'g.b is a generated column'],
    ['alter table g drop column c', 'g.b is a generated column'],
    ['create index ve on v (libsql_vector_idx(e))', 've is a vector index'],
    [rebuild(SAME, 'insert into n select id, a + 1, b from t'), '"insert into n select id, a + 1'],
    [
      rebuild(SAME, 'insert into n select * from t where a > 0'),
      '"insert into n select * from t where',
    ],
    [rebuild(SAME, 'insert into n (id, a) select id, a from t'), 'without the values of b'],
    [
      rebuild(
        SAME,
        'create trigger skip before insert on n begin select raise(ignore); end; insert into n select * from t',
      ),
      '"insert into n',
    ],
    [rebuild(SAME) + rebuild(SAME), 'in any other way than by one plain rebuild'],
    [`${rebuild(SAME)} alter table t drop column b`, 'both rebuilds t and alters its columns'],
    [rebuild('(id int, a integer primary key, b text)'), 't gets another INTEGER PRIMARY KEY'],
    [rebuild('(id integer primary key, a int unique on conflict ignore, b text)'), 'ON CONFLICT'],
    [
      rebuild('(id integer primary key, a int, b text, at default current_timestamp)'),
      'the default of the new column t.at is not a constant',
    ],
    [
      rebuild('(id integer primary key, a int, b text, r default (random()))'),
      't.r is not a constant',
    ],
    [
      rebuild('(id integer primary key, a int references p, b text)'),
      'the foreign key of t to p is new',
    ],
    [
      rebuild('(id integer primary key, a int, b text, p default 1 references p)'),
      'the foreign key of t to p is new',
    ],
    [
      'create table n (k text collate nocase primary key); insert into n select k from u; drop table u; alter table n rename to u',
      'it changes a column of the foreign key of c to u',
    ],
  ];

  it('is said beforehand', () => {
    run().read((sql) => {
      for (const [migration, why] of CASES) {
        const found = whyNotOnline(sql, readCatalog(sql), schemaScript(migration), options);
        expect(found, migration).toEqual(why && expect.stringContaining(why));
      }
    });
  });
});

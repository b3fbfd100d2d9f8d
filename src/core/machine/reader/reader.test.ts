import { describe, expect, it } from 'vitest';
import { packed } from '../../../../test/support/batches.ts';
import { ReaderWorld, rowsOf, TestPort, World } from '../../../../test/support/machine/world.ts';
import { MessageReader } from '../../../common/wire/index.ts';
import type { Submit } from '../messages.ts';
import { SharedDirectory } from '../shared-directory.ts';
import type { DirectoryMessage } from '../store-directory.ts';

const READ_ONLY: Partial<Submit> = { session: 9 };

function ready(feed?: TestPort<never, DirectoryMessage>) {
  const world = new World({ feed });
  world.lead();
  world.run('create table t(id integer primary key, x)');
  world.run("insert into t values(1, 'one'), (2, 'two')");
  world.settle();
  world.settle();
  return { world, reader: new ReaderWorld(world.machine.directory, world.clock) };
}

const many = (count: number) =>
  `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${count}) select n, printf('%050d', n) from c`;

it('shows no database the statements of another, even if neither has been written to', () => {
  const { reader } = ready();
  reader.rows("select 'hidden'", { database: 'theirs' });
  const compiled = reader.rows('select sql from sqlite_stmt', { database: 'mine' }).join();
  expect(compiled).toContain('sqlite_stmt');
  expect(compiled).not.toContain('hidden');
});

it.each([{}, READ_ONLY])(
  'accepts PRAGMA foreign_keys = ON, which changes nothing: %o',
  (options) => {
    const { reader } = ready();
    expect(reader.rows('PRAGMA FOREIGN_KEYS=ON', options)).toEqual([]);
    expect(reader.rows('pragma foreign_keys', options).join()).toBe('1');
  },
);

describe('new statistics reach the connections of readers', () => {
  const fill = (count: number, columns: string) =>
    `insert into sale with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count}) select ${columns} from n`;
  const PLAN = 'explain query plan select count(*) from sale where shop = 0 and customer = 7';
  const EDIT = "update sqlite_stat1 set stat = iif(idx = 'by_shop', '5000 5000', '5000 1')";

  it.each([
    'analyze',
    'analyze sale',
    'pragma optimize = 0x10002',
    'begin; analyze; insert into sale values (1, 1); commit',
    'begin; create table other (a); analyze; commit',
    `${EDIT}; analyze sqlite_schema`,
    `begin; ${EDIT}; analyze sqlite_master; commit`,
  ])('after %s', (script) => {
    const { world, reader } = ready();
    const settle = (...all: string[]) => {
      for (const sql of all) world.run(sql, [], { session: 5 });
      world.settle();
      world.settle();
    };
    const index = () => /by_\w+/.exec(String(reader.rows(PLAN)))?.[0];
    settle('create table sale (shop, customer)', 'create index by_shop on sale (shop)');
    settle('create index by_customer on sale (customer)', fill(100, 'i, i % 2'), 'analyze');
    settle(fill(5_000, '0, i'));
    expect(index()).toBe('by_shop');
    settle(...script.split('; '));
    expect(index()).toBe('by_customer');
    expect(reader.rows('pragma integrity_check')).toEqual([['ok']]);
  });

  it('without a new schema version if PRAGMA optimize finds nothing to do', () => {
    const { world, reader } = ready();
    const before = reader.rows('pragma schema_version');
    world.run('pragma optimize');
    world.settle();
    expect(reader.rows('pragma schema_version')).toEqual(before);
  });
});

describe('reader', () => {
  it('sees what is published and says how far that is', () => {
    const { world, reader } = ready();
    world.run("insert into t values(3, 'three')");
    const request = reader.statement('select count(*) from t');
    expect(rowsOf(reader.answers.get(request) ?? [])).toEqual([[[2]]]);
    expect(reader.answers.get(request)?.[0].observed).toEqual({
      kind: 'published',
      index: world.index,
    });
    world.settle();
    expect(reader.rows('select count(*) from t')).toEqual([[3]]);
  });

  it('says in a transaction which version it has seen, also after a statement that failed', () => {
    const { world, reader } = ready();
    const { index } = world;
    reader.statement('begin', READ_ONLY);
    expect(reader.code(reader.statement('select nothing', READ_ONLY))).toBe('SQLITE_ERROR');
    world.run("insert into t values(3, 'three')");
    world.settle();
    const request = reader.statement('select count(*) from t', READ_ONLY);
    expect(rowsOf(reader.answers.get(request) ?? [])).toEqual([[[2]]]);
    expect(reader.answers.get(request)?.[0].observed).toEqual({ kind: 'published', index });
  });

  it('a batch with more statements than credits sends the rows so far, and continues with more credit', () => {
    const { reader } = ready();
    const parameters = { kind: 'positional', values: [] } as const;
    const statements = Array.from({ length: 5 }, () => ({ sql: 'select x from t', parameters }));
    const request = reader.submit({
      action: 'batch',
      mode: 'read',
      statements: packed(statements),
    });
    // As a server does: it asks for more rows when some have come.
    let asked = 0;
    for (let i = 0; i < statements.length; i++) {
      const told = (reader.answers.get(request) ?? []).flatMap(({ rows }) => rows).length;
      if (told > asked) reader.send({ kind: 'credit', request, batches: told - asked });
      asked = told;
    }
    expect(reader.code(request)).toBe('done');
    expect(rowsOf(reader.answers.get(request) ?? [])).toEqual(
      statements.map(() => [['one'], ['two']]),
    );
  });

  it('a batch with a write behind a long WITH is redirected before it sends any rows', () => {
    const { reader } = ready();
    const parameters = { kind: 'positional', values: [] } as const;
    const write = `with c(n) as (select 9) ${' '.repeat(2048)} insert into t(id) select n from c`;
    const statements = ['select 1', 'select 2', 'select 3', write].map((sql) => {
      return { sql, parameters };
    });
    const request = reader.submit({
      action: 'batch',
      mode: 'deferred',
      statements: packed(statements),
    });
    reader.send({ kind: 'credit', request, batches: 2 });
    expect(reader.code(request)).toBe('redirect');
    expect(reader.answers.get(request)?.map(({ rows }) => rows)).toEqual([[]]);
  });

  it('refuses a write in a read-only batch instead of redirecting it', () => {
    const { reader } = ready();
    const parameters = { kind: 'positional', values: [] } as const;
    const codeOf = (sql: string): string => {
      const statements = packed(['select 1', sql].map((text) => ({ sql: text, parameters })));
      return reader.code(reader.submit({ action: 'batch', mode: 'read', statements }));
    };
    for (const sql of [
      "insert into t values(3, 'three')",
      'with c(n) as (select 3) insert into t select n, n from c',
      'delete from t where 0 returning id',
      'pragma user_version = 4',
      'pragma foreign_keys = off',
      'create temp table u(x)',
      'drop table if exists missing',
      'vacuum',
      "attach '' as other",
    ]) {
      expect([sql, codeOf(sql)]).toEqual([sql, 'SQLITE_READONLY']);
    }
    for (const sql of ['begin', 'begin immediate', 'commit', 'rollback']) {
      expect([sql, codeOf(sql)]).toEqual([sql, 'BATCH_TRANSACTION']);
    }
    expect(codeOf('-- nothing')).toBe('EMPTY_STATEMENT');
    for (const sql of ['explain delete from t', 'select changes()', 'savepoint s']) {
      expect([sql, codeOf(sql)]).toEqual([sql, 'done']);
    }
    expect(reader.rows('select count(*) from t')).toEqual([[2]]);
  });

  it('redirects statements that need the SQL thread', () => {
    const { world, reader } = ready();
    const redirected = [
      "insert into t values(3, 'c')",
      'with c(n) as (select 3) insert into t(id) select n from c',
      'begin',
      'pragma foreign_keys = off',
      'pragma user_version = 3',
      'create temp table x(a)',
      'select last_insert_rowid()',
      'vacuum',
    ];
    for (const sql of redirected) {
      expect([sql, reader.code(reader.statement(sql))]).toEqual([sql, 'redirect']);
      // The machine accepts what the reader has redirected.
      const request = world.statement(sql, [], { session: 77 });
      expect([sql, world.code(request)]).not.toEqual([sql, 'redirect']);
      world.send({ kind: 'close-session', session: 77 });
    }
    for (const sql of [
      'select 1',
      'pragma user_version',
      'pragma table_info(t)',
      'explain select 1',
    ]) {
      expect(reader.code(reader.statement(sql))).toBe('done');
      expect(world.code(world.statement(sql))).toBe('redirect');
    }
  });

  it('produces no more batches than its consumer takes', () => {
    const { reader } = ready();
    const request = reader.statement(many(5000), {}, 'dqlite');
    const answers = () => reader.answers.get(request) ?? [];
    const batches = () => answers().flatMap((answer) => answer.rows).length;
    expect(batches()).toBe(2);
    expect(answers().at(-1)?.end).toBeUndefined();
    reader.send({ kind: 'credit', request, batches: 3 });
    expect(batches()).toBe(5);
    // Others are served meanwhile, from the current version.
    expect(reader.rows('select count(*) from t')).toEqual([[2]]);
    for (let i = 0; i < 200; i++) reader.send({ kind: 'credit', request, batches: 1 });
    expect(reader.code(request)).toBe('done');
    const sizes = answers().flatMap((answer) => answer.rows.map((batch) => batch.length));
    expect(Math.max(...sizes)).toBeLessThan(33 * 1024 + 4096);
    expect(batches()).toBeGreaterThan(8);
    // Each batch has many messages, as C sends them.
    const messages = new MessageReader();
    for (const { rows } of answers()) for (const batch of rows) messages.push(batch);
    const lengths: number[] = [];
    for (let next = messages.next(); next !== undefined; next = messages.next()) {
      lengths.push(next.body.length);
    }
    expect(Math.max(...lengths)).toBeLessThan(4096 + 100);
    expect(lengths.length).toBeGreaterThan(80);
  });

  it('keeps the version of a query that is read slowly', () => {
    const { world, reader } = ready();
    world.run(
      `insert into t(x) ${many(2000).replace('n, ', '')}`
        .replace(/^insert into t\(x\) with/, 'with')
        .replace(/ select printf/, ' insert into t(x) select printf'),
    );
    world.settle();
    const request = reader.statement('select id, x from t', {}, 'extension');
    for (let i = 0; i < 5; i++) {
      world.run('delete from t where id % 5 = ?', [i]);
      world.settle();
    }
    for (let i = 0; i < 50; i++) reader.send({ kind: 'credit', request, batches: 1 });
    expect(reader.code(request)).toBe('done');
    expect(rowsOf(reader.answers.get(request) ?? [])[0].length).toBe(2002);
    expect(reader.rows('select count(*) from t')).toEqual([[0]]);
  });

  it('ends an endless query on request, at its deadline, and with its session', () => {
    const { world, reader } = ready();
    const endless =
      'with recursive c(n) as (select 1 union all select n + 1 from c where n < 5000000) select max(n) from c';
    let drains = 0;
    reader.port.onDrain = () => {
      drains++;
      if (drains === 10) reader.port.put({ kind: 'interrupt', request: 1 });
    };
    const request = reader.statement(endless);
    reader.port.onDrain = undefined;
    expect(reader.code(request)).toBe('SQLITE_INTERRUPT');
    world.clock.tickMs = 1;
    expect(reader.code(reader.statement(endless, { timeoutMs: 20 }))).toBe('TIMEOUT');
    world.clock.tickMs = 0;
    const slow = reader.statement(many(100_000), { timeoutMs: 50 });
    world.clock.advance(60);
    reader.collect();
    expect(reader.code(slow)).toBe('TIMEOUT');
    expect(reader.rows('select 1')).toEqual([[1]]);
  });

  it('serves a read-only transaction at one version', () => {
    const { world, reader } = ready();
    expect(reader.code(reader.statement('begin', READ_ONLY))).toBe('done');
    expect(reader.rows('select count(*) from t', READ_ONLY)).toEqual([[2]]);
    const index = world.index;
    world.run("insert into t values(3, 'c')");
    world.settle();
    const again = reader.statement('select count(*) from t', READ_ONLY);
    expect(rowsOf(reader.answers.get(again) ?? [])).toEqual([[[2]]]);
    expect(reader.answers.get(again)?.[0].observed).toEqual({ kind: 'published', index });
    expect(reader.code(reader.statement("insert into t values(4, 'd')", READ_ONLY))).toBe(
      'SQLITE_READONLY',
    );
    expect(reader.code(reader.statement('commit', READ_ONLY))).toBe('done');
    expect(reader.rows('select count(*) from t', READ_ONLY)).toEqual([[3]]);
    reader.statement('begin', READ_ONLY);
    world.clock.advance(60_001);
    reader.collect();
    // A part of the transaction cannot be taken back when all of it is gone.
    for (const sql of ['select 1', 'rollback to s', 'release s', 'select 1']) {
      expect(reader.code(reader.statement(sql, READ_ONLY))).toBe('TRANSACTION_TOO_LONG');
    }
    // A client expects one result for each statement.
    const rollback = reader.answers.get(reader.statement('rollback', READ_ONLY))?.at(-1)?.end;
    expect(rollback).toMatchObject({ kind: 'done', results: [{ rowsAffected: 0 }] });
    expect(reader.rows('select 1', READ_ONLY)).toEqual([[1]]);
  });

  it('runs a batch of reads on one version', () => {
    const { reader } = ready();
    const statements = [
      'select count(*) from t',
      'select id from t where id = 9',
      'select x from t',
    ];
    const request = reader.submit({
      action: 'batch',
      mode: 'read',
      statements: packed(
        statements.map((sql) => ({ sql, parameters: { kind: 'positional', values: [] } })),
      ),
    });
    expect(reader.answers.get(request)?.at(-1)?.end).toBeUndefined();
    reader.send({ kind: 'credit', request, batches: 5 });
    expect(reader.end(request)).toMatchObject({ results: { length: 3 } });
    expect(rowsOf(reader.answers.get(request) ?? [])).toEqual([[[2]], [], [['one'], ['two']]]);
  });

  it('a batch of a session is a transaction, which ends with it and not before', () => {
    const { reader } = ready();
    const parameters = { kind: 'positional', values: [] } as const;
    for (const [code, ...texts] of [
      ['done', 'select 1', 'select x from t'],
      ['BATCH_TRANSACTION', 'select 1', 'commit'],
      ['BATCH_TRANSACTION', 'commit'],
    ]) {
      const statements = packed(texts.map((sql) => ({ sql, parameters })));
      const request = reader.submit({ action: 'batch', mode: 'read', statements }, READ_ONLY);
      expect(reader.code(request)).toBe(code);
      expect(reader.answers.get(request)?.at(-1)?.state.transaction).toBe('none');
    }
  });

  it('a transaction that has seen nothing of a database before its deletion is told that it is gone', () => {
    const { world, reader } = ready();
    reader.statement('begin', READ_ONLY);
    for (const sql of ['begin immediate', 'pragma delete_database', 'commit']) {
      world.run(sql, [], { session: 1 });
    }
    world.settle();
    expect(reader.code(reader.statement('select * from t', READ_ONLY))).toBe('SQLITE_BUSY');
    expect(reader.code(reader.statement('rollback', READ_ONLY))).toBe('done');
    expect(reader.rows('select count(*) from sqlite_schema', READ_ONLY)).toEqual([[0]]);
  });

  it('knows databases that nobody has written as empty ones', () => {
    const { reader } = ready();
    const options = { database: 'new.db' };
    expect(reader.rows('select count(*) from sqlite_schema', options)).toEqual([[0]]);
    expect(reader.code(reader.statement('select 1', { database: '../x' }))).toBe('DATABASE_NAME');
  });

  it('describes statements', () => {
    const { reader } = ready();
    const request = reader.submit({
      action: 'describe',
      sql: 'select id, x as y from t where id = :id; -- end',
    });
    expect(reader.end(request)).toEqual({
      kind: 'described',
      description: {
        parameters: [':id'],
        columns: ['id', 'y'],
        columnTypes: ['INTEGER', ''],
        readonly: true,
        tail: 40,
      },
    });
    const writing = reader.submit({ action: 'describe', sql: 'insert into t values(1, 2)' });
    expect(reader.end(writing)).toMatchObject({ description: { readonly: false } });
    expect(reader.code(reader.submit({ action: 'describe', sql: ' -- nothing' }))).toBe(
      'EMPTY_STATEMENT',
    );
  });
});

describe('a reader in another thread', () => {
  it('reads the same pages over shared memory', () => {
    const feed = new TestPort<never, DirectoryMessage>();
    const { world } = ready(feed);
    const reader = new ReaderWorld(new SharedDirectory(feed), world.clock);
    expect(reader.rows('select id, x from t')).toEqual([
      [1, 'one'],
      [2, 'two'],
    ]);
    const slow = reader.statement('select a.id from t a, t b, t c, t d', {}, 'dqlite');
    world.run("insert into t values(3, 'c')");
    world.settle();
    expect(reader.rows('select count(*) from t')).toEqual([[3]]);
    expect(reader.code(slow)).toBe('done');
  });

  it('never reads a store that was replaced before it heard of that (M3)', () => {
    const feed = new TestPort<never, DirectoryMessage>();
    const { world } = ready(feed);
    const reader = new ReaderWorld(new SharedDirectory(feed), world.clock);
    expect(reader.rows('select count(*) from t')).toEqual([[2]]);
    world.run('begin immediate', [], { session: 1 });
    world.run('pragma delete_database', [], { session: 1 });
    world.run('commit', [], { session: 1 });
    world.settle();
    world.run('create table other(x)');
    world.run("insert into other values('new')");
    world.settle();
    world.settle();
    // The messages are on their way: the reader has not looked at them.
    expect(reader.rows('select x from other')).toEqual([['new']]);
  });

  it('gives back the pages of a store that was replaced while it was read', () => {
    const feed = new TestPort<never, DirectoryMessage>();
    const { world } = ready(feed);
    const reader = new ReaderWorld(new SharedDirectory(feed), world.clock);
    const used = (): number => {
      const { slots, slotsFree } = world.machine.statistics();
      return slots - slotsFree;
    };
    const query = 'select a.id from t a, t b, t c, t d';
    const slow = reader.statement(
      `${query}, t e, t f, t g, t h, t i, t j, t k, t l, t m, t n`,
      {},
      'dqlite',
    );
    expect(reader.answers.get(slow)?.at(-1)?.end).toBeUndefined();
    world.run('begin immediate', [], { session: 1 });
    world.run('pragma delete_database', [], { session: 1 });
    world.run('commit', [], { session: 1 });
    world.settle();
    expect(used()).toBeGreaterThan(0);
    reader.send({ kind: 'interrupt', request: slow });
    world.send({ kind: 'statistics', id: 1 });
    expect(used()).toBe(0);
  });
});

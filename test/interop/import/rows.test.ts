import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { answerOf } from '../../support/processes/program.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';
import { postgresProblem } from '../postgres.ts';
import { migrationIn, useStage } from './stage.ts';

const stage = useStage();

describe.skipIf(postgresProblem !== undefined)(
  `quorate import (${postgresProblem ?? 'installed'})`,
  () => {
    test('full-text indexes get what their triggers would have put there', async () => {
      const { run, values, psql } = await stage.pair(
        `create table author (id int, name text); create table a_post (id int, author int, body text, private boolean);
      insert into author values (1, 'Ada'); insert into a_post values (1, 1, 'lamp', false), (2, 1, 'secret lamp', true)`,
        `create table author (id integer primary key, name text); create table audit (id);
      create table a_post (id integer primary key, author references author, body text, private int);
      create virtual table open using fts5(body, content=a_post, content_rowid=id);
      create virtual table names using fts5(name, content=author, content_rowid=id);
      create virtual table own using fts5(body, author);
      create virtual table mirror using fts5(body, content=a_post, content_rowid=id);
      create virtual table short using fts5(body, content=a_post, content_rowid=id);
      create trigger copied after insert on a_post begin insert into mirror (rowid, body) values (new.id, new.body);
        insert into short (rowid, body) values (new.id, substr(new.body, 1, 4)); end;
      create trigger shown after insert on a_post when not new.private begin
        insert into audit values (new.id); insert into open (rowid, body) values (new.id, new.body); end;
      create trigger hidden after delete on a_post when not old.private begin
        insert into open (open, rowid, body) values ('delete', old.id, old.body); end;
      create trigger joined after insert on a_post begin
        insert or replace into own (rowid, body, author) select new.id, new.body, name from author where id = new.author; end`,
      );
      const found = () =>
        values(`select (select group_concat(rowid) from open('lamp')) as a, (select count(*) from names('ada')) as b,
        (select count(*) from own('author:ada AND lamp')) as c, (select count(*) from audit) as d,
        (select count(*) from mirror('lamp')) as e, (select count(*) from short('secret')) as f`);
      expect(await run()).toMatchObject({ code: 0 });
      expect(await found()).toEqual([['1', 1, 2, 0, 2, 0]]);
      psql("update a_post set body = 'desk' where id = 1");
      expect(await run('--replace')).toMatchObject({ code: 0 });
      expect(await found()).toEqual([[null, 1, 1, 0, 1, 0]]);
    });

    test('a full-text index that no trigger fills is listed', async () => {
      const { run } = await stage.pair(
        'create table t (body text)',
        'create table t (body text); create virtual table search using fts5(body)',
      );
      expect((await run()).said).toContain('unchanged, since no trigger fills it: search');
    });

    test('a vector column gets vectors that its index can search', async () => {
      const { run, values, psql } = await stage.pair(
        `create table t (id int primary key, a real[], b jsonb);
      insert into t values (1, '{1,0.1}', '[1, 0.1]'), (2, '{1e-5,-1}', '[1e-5, -1]'), (3, null, null)`,
        `create table t (id integer primary key, a F32_BLOB(2), b F32_BLOB(2));
      create index near on t (libsql_vector_idx(a))`,
      );
      expect(await run()).toMatchObject({ code: 0 });
      expect(await values("select id from t where a = vector32('[1, 0.1]') and b = a")).toEqual([
        [1],
      ]);
      expect(await values("select id from vector_top_k('near', '[0, -1]', 1)")).toEqual([[2]]);
      psql("update t set a = '{1,2,3}' where id = 3");
      expect(await run('--replace')).toEqual({
        code: 1,
        said: expect.stringMatching(/column a, row with id = 3: .* has 3 dimensions/),
      });
    });

    test('one message has all open choices, and following it works', async () => {
      const { run, values } = await stage.pair(
        `create table t (a timestamp, b date, c interval, d numeric(9, 2), e int); create table gone (x int); create table full_ (x int);
      create schema s; create table s.t (x int); insert into t values ('2026-07-01 12:00:00.0001', '2026-07-01', '1 mon', 19.9, 1)`,
        'create table t (a text, b text, c text, d integer); create table full_ (x); insert into full_ values (1)',
      );
      const { code, said } = await run('--omit', 't.typo');
      expect(code).toBe(1);
      for (const line of [
        /--omit t\.typo: PostgreSQL has no such/,
        /public\.t and s\.t: .*--omit/,
        /full_: .*--replace/,
        /public\.gone: .*--omit/,
        /t\.a \(timestamp\): .*--time-zone/,
        /t\.b \(date\): .*--store/,
        /t\.c \(interval\): .*--store/,
        /t\.d \(numeric\): .*x100/,
        /t\.e: .*--omit/,
        /nothing was changed$/,
      ])
        expect(said).toMatch(line);
      const flags = `--omit s.* --omit gone --omit t.e --replace --time-zone Europe/Berlin
      --store timestamptz=ms --store date=text --store t.c=text --store numeric=x100`;
      expect(await run(...flags.split(/\s+/))).toEqual({
        code: 0,
        said: expect.stringContaining('cut to whole milliseconds: t.a'),
      });
      expect(await values('select * from t')).toEqual([
        ['2026-07-01T10:00:00.000Z', '2026-07-01', '1 mon', 1990],
      ]);
      expect(await values('select * from full_')).toEqual([]);
    });

    test('a refusal names the table, the column and the row, and changes nothing', async () => {
      const { run, values, psql, db } = await stage.pair(
        '',
        'create table p (id integer primary key)',
      );
      const cases = [
        ['float8', "'NaN'", 'x real', 'column x, row with id = 2: "NaN"'],
        ['text', "'007'", 'x uuid', 'column x, row with id = 2: "007"'],
        [
          'int',
          '1',
          'x int unique on conflict replace',
          'row with id = 2: UNIQUE constraint failed: t.x',
        ],
        [
          'text',
          "'1 '",
          'x text); create unique index i on t (x collate rtrim',
          'row with x = 1: UNIQUE constraint failed: t.x',
        ],
        [
          'int',
          '-1',
          'x int); create unique index i on t (abs(x)',
          'row with id = 2: UNIQUE constraint failed',
        ],
        ['int', 'null', 'x int not null', 'row with id = 2: NOT NULL constraint failed: t.x'],
        [
          'int',
          'null',
          'x integer primary key',
          'column x, row with id = 2: SQLite would store NULL as 2',
        ],
        [
          'int',
          '9',
          'x int references p',
          'column x, row with x = 1: a foreign key refers to a row that the table p lacks',
        ],
        [
          'text',
          "repeat('x', 68000000)",
          'x text',
          'column x, row with id = 2: a row can have at most 64',
        ],
      ];
      for (const [type, value, column, message] of cases) {
        psql(`set client_min_messages = error; drop table if exists t; create table t (id int primary key, x ${type});
        insert into t values (1, '1'), (2, ${value})`);
        await db.executeMultiple(`drop table if exists t; create table t (id int, ${column})`);
        expect(await run()).toEqual({
          code: 1,
          said: expect.stringContaining(`table t, ${message}`),
        });
        expect(await values('select * from t')).toEqual([]);
      }
    });

    test('a change feed learns that it has missed the rows, and can start again', async () => {
      const { run, db } = await stage.pair(
        'create table t (x int); insert into t values (1)',
        'create table t (x int)',
      );
      const feed = db.changes({ rows: ['t'] });
      await db.execute('insert into t values (0)');
      await feed.next();
      expect(await run('--replace')).toEqual({
        code: 0,
        said: expect.stringContaining('after: 0'),
      });
      await expect(feed.next()).rejects.toMatchObject({ code: 'CHANGES_LOST' });
      const again = db.changes({ rows: ['t'], after: 0 });
      expect((await again.next()).value.new).toEqual({ x: 1 });
      await db.execute('insert into t values (2)');
      expect((await again.next()).value.new).toEqual({ x: 2 });
      await again.return?.();
    });

    test('--output leaves the cluster unchanged, and writes a file that restore accepts', async () => {
      const { run, values, db } = await stage.pair(
        'create table t (x int); insert into t values (1)',
        'create table t (x int)',
      );
      const directory = directoryForTest('output');
      const file = join(directory, 'app.sqlite');
      expect(await run('--output', file)).toEqual({
        code: 0,
        said: expect.stringContaining('not encrypted'),
      });
      expect(await run('--output', file)).toEqual({
        code: 1,
        said: expect.stringContaining('FILE_EXISTS'),
      });
      expect(readdirSync(directory)).toEqual(['app.sqlite']);
      expect(await values('select * from t')).toEqual([]);
      await db.restore(file);
      expect(await values('select * from t')).toEqual([[1]]);
    });

    test('a table is refused while one of its columns is being changed', async () => {
      const { name, run } = await stage.pair('create table t (id int, price int)', '');
      const migrations = migrationIn(
        directoryForTest('migrations'),
        '0001_t.sql',
        'create table t (id integer primary key, price integer)',
      );
      migrationIn(
        migrations,
        '0002_cents.sql',
        '-- quorate: change=t.price to cents integer set cents = price * 100, price = cents / 100',
      );
      const target = ['-m', migrations, '-s', stage.node.address, '-d', name];
      expect(await answerOf(['migrate', 'up', ...target, '--phase', 'expand'])).toMatchObject({
        code: 0,
      });
      expect(await run()).toEqual({
        code: 1,
        said: expect.stringContaining('t: a migration of the table is unfinished'),
      });
    });

    test('a missing database names the remedy', async () => {
      const { run } = await stage.pair('create table t (x int)', '');
      expect(await run()).toEqual({
        code: 1,
        said: expect.stringContaining('run your migrations first'),
      });
    });
  },
);

import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  chownSync,
  mkdirSync,
  readdirSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { answerOf, PROGRAM, Program, quorateInProcess } from '../../support/processes/program.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';
import { postgresProblem } from '../postgres.ts';
import { useStage } from './stage.ts';

const stage = useStage();

function migrationIn(directory: string, name: string, sql: string): string {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, name), sql);
  return directory;
}

describe.skipIf(postgresProblem !== undefined)(
  `quorate import (${postgresProblem ?? 'installed'})`,
  () => {
    test('copies partitions, cycles and counters, and lists what stays behind', async () => {
      const { run, values } = await stage.pair(
        `create sequence loose; create sequence unowned start 70;
      create table t (id int primary key default nextval('unowned'), u int, code char(4), twice int generated always as (id * 2) stored);
      create table u (id int generated always as identity, t int, "Order" serial) partition by range (id);
      create table u1 partition of u for values from (0) to (2); create table u2 partition of u default;
      create table child () inherits (t); create table _prisma_migrations (id text);
      create view seen as select 1; create policy mine on t using (true);
      create function f() returns trigger language plpgsql as 'begin return new; end';
      create trigger touch before update on t for each row execute function f();
      insert into t (u, code) values (2, 'ab'); insert into child (id) values (5); insert into u (t) values (70), (70), (70);
      delete from u where id = 3`,
        `create table T (id integer primary key autoincrement, u int references u, code text, twice int as (id * 2), added default 7);
      create table u (id integer primary key autoincrement, t int references t, "order" int); create index by_t on u (t);
      create table child (id int primary key, u, code, twice) without rowid; create table audit (id);
      create trigger audited after insert on t begin insert into audit values (new.id); end`,
      );
      const schema = await values('select name, sql from sqlite_schema order by name');
      expect(await run()).toEqual({
        code: 0,
        said: expect.stringMatching(/^imported and verified 4 rows in 3 tables of d\d+: /),
      });
      expect(await values('select * from t')).toEqual([[70, 2, 'ab  ', 140, 7]]);
      expect(await values('select * from child')).toEqual([[5, null, null, 10]]);
      expect(await values('select count(*) from audit')).toEqual([[0]]);
      expect(await values("select stat from sqlite_stat1 where idx = 'by_t'")).toEqual([['2 2']]);
      expect(
        await values(
          "select name, sql from sqlite_schema where name not glob 'sqlite_stat*' order by name",
        ),
      ).toEqual(schema);
      expect(await values('pragma integrity_check')).toEqual([['ok']]);
      expect(await values('insert into t default values returning id')).toEqual([[71]]);
      expect(await values('insert into u default values returning id')).toEqual([[4]]);
      expect(await values('select * from audit')).toEqual([[71]]);

      const { said } = await run('--replace');
      expect(said.split('\n').slice(1).toSorted()).toEqual(
        [
          'PostgreSQL ignored the spaces that it may end with: child.code, t.code',
          'filled with its default: T.added',
          'has a sequence, but no AUTOINCREMENT to continue it: child.id, u.Order',
          'not copied (function): f',
          'not copied (migration history): _prisma_migrations',
          'not copied (policy): mine on t',
          'not copied (sequence): loose',
          'not copied (trigger): touch on t',
          'not copied (view): seen',
          'not copied, but computed by SQLite: t.twice',
          'unchanged, since nothing was imported into it: audit',
        ].map((line) => `quorate: ${line}`),
      );
      expect(await values('select id from t')).toEqual([[70]]);
    });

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

    test('settings of the role change nothing, and a policy hides no rows in silence', async () => {
      const { name, url, values, psql } = await stage.pair(
        `create table t (at timestamptz, b bytea, f float8); insert into t values ('2026-07-01 12:00Z', '\\x00ff', 0.1::float8 + 0.2);
      create table a (id serial, x float8); insert into a (x) values ('NaN');
      create role reader login; grant select on a, t to reader; alter table t enable row level security;
      alter role reader set datestyle = 'German'; alter role reader set bytea_output = 'escape';
      alter role reader set extra_float_digits = -3; alter role reader set timezone = 'Asia/Kathmandu'`,
        'create table a (id integer primary key autoincrement, x real); create table t (at text, b blob, f real)',
      );
      const run = () =>
        answerOf([
          'import',
          '-s',
          stage.node.address,
          name,
          url.replace('test@', 'reader@'),
          '--for',
          'sql',
        ]);
      // Both refusals come before the first row, which cannot be stored.
      expect((await run()).said).toMatch(/sequence a_id_seq.*GRANT pg_read_all_data TO role/);
      psql('grant pg_read_all_data to reader');
      expect((await run()).said).toMatch(/row-level security.*ALTER ROLE role BYPASSRLS/);
      psql('alter role reader bypassrls; delete from a');
      expect(await run()).toMatchObject({ code: 0 });
      expect(await values('select at, hex(b), f from t')).toEqual([
        ['2026-07-01T12:00:00.000Z', '00FF', 0.1 + 0.2],
      ]);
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

    test('--print-schema passes migrate check, takes all rows, and keeps the constraints', async () => {
      const { name, url, run, values, db } = await stage.pair(
        `create type mood as enum ('sad', 'it''s fine'); create domain short as varchar(3) not null default 'new'; create extension citext;
      create table "user" (id bigserial primary key, mood mood not null default 'it''s fine', code short unique,
        name char(8), mail citext, at timestamptz default now(), since timestamptz default '2026-01-01 12:00Z',
        uid uuid default gen_random_uuid(), price numeric(9, 2) default 1.5, ok boolean default true, doc jsonb default '{}',
        tags text[] default '{}', bytes bytea default '\\x00', luck float8 default random(), check (code ~ '^[a-z]'));
      create table "a ""b""" (id int primary key, "user" bigint references "user" on delete cascade, gone timestamptz);
      create table pair (a int, b text, primary key (a, b));
      create unique index alive on "a ""b""" ("user" desc) where gone is null; create index lowered on "user" (lower(name));
      create view seen as select 1;
      insert into "user" (code, name) values ('abc', 'Ann'); insert into "a ""b""" values (1, 1, null); insert into pair values (1, 'x')`,
        '',
      );
      const print = (...flags: string[]) =>
        quorateInProcess(['import', url, '--for', 'kysely', '--print-schema', ...flags]);
      expect(await print()).toMatchObject({
        code: 1,
        stdout: '',
        stderr: expect.stringContaining('user.price (numeric)'),
      });
      const { code, stdout, stderr } = await print('--store', 'numeric=x100');
      expect(code).toBe(0);
      for (const todo of ['user.mail', 'user.luck', 'user_code_check', 'lowered', 'seen']) {
        expect(stdout).toMatch(new RegExp(`^-- TODO .*${todo}`, 'm'));
        expect(stderr).toContain(todo);
      }
      const migrations = migrationIn(directoryForTest('migrations'), '0001_baseline.sql', stdout);
      expect(await answerOf(['migrate', 'check', '-m', migrations])).toMatchObject({ code: 0 });
      const target = ['-m', migrations, '-s', stage.node.address, '-d', name];
      expect(await answerOf(['migrate', 'up', ...target])).toMatchObject({ code: 0 });
      expect(await run('--store', 'numeric=x100')).toEqual({
        code: 0,
        said: expect.stringContaining('3 rows in 3 tables'),
      });
      expect(await answerOf(['migrate', 'verify', ...target])).toMatchObject({ code: 0 });

      await db.execute(`insert into user (name) values ('Ann')`);
      const common = `select mood, since, price, ok, doc, tags, hex(bytes), length(uid), at glob '????-??-??T??:??:??.???Z'
      from user where name = 'Ann' and uid = upper(uid)`;
      const row = ["it's fine", '2026-01-01T12:00:00.000Z', 150, 1, '{}', '[]', '00', 36, 1];
      expect(await values(common)).toEqual([row, row]);
      for (const refused of [
        "user (code, mood) values ('a', 'odd')",
        "user (code) values ('abcd')",
        "user (code) values ('abc')",
        'user (code) values (null)',
        "user (code, ok) values ('a', 2)",
        "user (code, doc) values ('a', '{')",
        '"a ""b""" values (2, 1, null)',
        '"a ""b""" values (2, 9, null)',
        '"a ""b""" values (null, 2, null)',
        "pair values (1, 'x')",
      ])
        await expect(db.execute(`insert into ${refused}`), refused).rejects.toThrow(/constraint/);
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

    test('connects with TLS and the PG variables, and repeats no password', async () => {
      const { name, url, psql, values } = await stage.pair(
        "create table t (x int); insert into t values (1); create role secure login superuser password 'hunter/2'",
        'create table t (x int)',
      );
      const [key, cert, rules] = ['server.key', 'server.crt', 'pg_hba.conf'].map((file) =>
        join(stage.postgresDirectory, file),
      );
      const request =
        'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost,IP:127.0.0.1';
      execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', cert], {
        stdio: 'ignore',
      });
      const { uid, gid } = statSync(rules);
      chownSync(key, uid, gid);
      writeFileSync(
        rules,
        'hostssl all secure 127.0.0.1/32 scram-sha-256\nhost all secure 127.0.0.1/32 reject\nhost all all 127.0.0.1/32 trust\n',
      );
      appendFileSync(join(stage.postgresDirectory, 'postgresql.conf'), 'ssl = on\n');
      psql('select pg_reload_conf()');
      await expect
        .poll(() => psql('select ssl from pg_stat_ssl where pid = pg_backend_pid()'))
        .toBe('t');

      const { host, port } = new URL(url);
      const command = ['import', '-s', stage.node.address, '--for', 'sql'];
      const trusted = `sslmode=verify-full&sslrootcert=${cert}`;
      for (const [words, reason] of [
        [
          [name, `postgres://secure:hunter3@${host}/${name}?${trusted}`],
          'password authentication failed',
        ],
        [[name, `postgres://secure:hunter%2F2@${host}/${name}?sslmode=verify-full`], 'self-signed'],
        [[name, `postgres://secure:hunter%2F2@${host}/${name}`], 'no encryption'],
        [[name, `postgres://secure@${host}/${name}?${trusted}`], 'asks for a password'],
        [[name, `postgres://127.0.0.1:${port}/hunter@${host}/${name}`], '%2F'],
        [[name, `postgres://secure:hunter@${host}x/${name}`], 'not valid'],
        [[`postgres://secure:hunter@${host}/${name}`, name], 'last argument'],
        [[name, 'host=127.0.0.1 password=hunter'], 'postgres://'],
      ] as const) {
        const { code, said } = await answerOf([...command, ...words]);
        expect(code).not.toBe(0);
        expect(said).toContain(reason);
        expect(said).not.toContain('hunter');
      }
      const env = {
        PGHOST: '127.0.0.1',
        PGPORT: port,
        PGUSER: 'secure',
        PGPASSWORD: 'hunter/2',
        PGDATABASE: name,
        PGSSLMODE: 'verify-full',
        NODE_EXTRA_CA_CERTS: cert,
      };
      const program = new Program([process.execPath, PROGRAM, ...command, name, 'postgres://'], {
        env,
      });
      expect(await program.finish()).toMatchObject({ code: 0 });
      expect(await values('select * from t')).toEqual([[1]]);
    });
  },
);

import { describe, expect, test } from 'vitest';
import { Deployments, inPlain, rowsOf } from '../../test/support/migrations/advice/deployments.ts';
import { FORMS } from '../../test/support/migrations/advice/forms.ts';
import { story } from '../../test/support/migrations/copies.ts';
import { batchMigration, sqlMigration } from './index.ts';

const ONE_NODE = { nodes: 1, addresses: 1 };
const TABLES = `create table role (id integer primary key, name, login);
  create table seen (n primary key, id, changed, total) without rowid`;
const NOTE =
  'insert into seen select count(*), last_insert_rowid(), changes(), total_changes() from seen';
const STATEMENTS = [
  NOTE,
  "insert into role values (7, 'admin', null)",
  "insert into role (name) values ('editor'), ('reader')",
  'update role set name = upper(name); create index by_name on role (name)',
  'delete from role where id > 100',
  'with one as (select 1) select * from one; analyze',
  'with fresh as (select 20 as id) insert into role (id) select id from fresh',
  'create trigger copy after delete on role begin insert into role (name) values (old.name); end',
  'delete from role where id < 9; alter table role add note',
];

test.each(Object.keys(FORMS))(
  'a migration (%s) has the row ids and counts of changes of plain SQLite',
  (form) =>
    story(
      1,
      async (world) => {
        const sql = STATEMENTS.map((each) => `${each}; ${NOTE}`).join(';\n');
        const app = new Deployments(world, 'app');
        expect(
          await app.run([sqlMigration('1_tables', TABLES), FORMS[form]('2_seed', 'breaking', sql)]),
        ).toBeUndefined();
        expect(await app.rows()).toEqual(inPlain([TABLES, sql], rowsOf));
      },
      ONE_NODE,
    ),
);

test('a check query that SQLite rejects fails its migration with that reason', () =>
  story(
    2,
    async (world) => {
      const checks = { after: [{ sql: 'select nmae from role' }] };
      const error = await new Deployments(world, 'app').run([
        sqlMigration('1_tables', TABLES, { checks }),
      ]);
      expect(error).toMatchObject({
        code: 'MIGRATION_FAILED',
        message: expect.stringContaining('no such column: nmae'),
      });
    },
    ONE_NODE,
  ));

test.each([
  ['lower(login)', 'name is null', 'BACKFILL_INCOMPLETE'],
  ["replace(name, 'aa', 'a')", "name like '%aa%'", undefined],
])('a backfill repeats only as long as it changes values: %s', (value, isLeft, code) =>
  story(
    3,
    async (world) => {
      const rows =
        "insert into role (name) values ('b'), (null), ('c'), ('aaaaaaaaaaaaaaaa'), ('d')";
      const fill = batchMigration('2_fill', {
        table: 'role',
        key: 'id',
        rows: 2,
        run: `update role set name = ${value} where id > :after and id <= :upto and ${isLeft}`,
        verify: `select count(*) from role where ${isLeft}`,
      });
      const app = new Deployments(world, 'app');
      const entries = [sqlMigration('1_tables', `${TABLES}; ${rows}`), fill];
      expect((await app.run(entries))?.code).toBe(code);
      if (code === undefined) return;
      await app.tool.execute("update role set login = 'E' where name is null");
      await app.operate('repair', '2_fill');
      expect(await app.run(entries)).toBeUndefined();
      expect(await app.tool.query("select id from role where name = 'e'")).toHaveLength(1);
    },
    ONE_NODE,
  ),
);

const FAMILY = `create table p (id integer primary key); insert into p values (1);
  create table c (id integer primary key, p references p on delete cascade); insert into c values (1, 1)`;
const REBUILD = `create table fresh (id integer primary key); insert into fresh select * from p;
  drop table p; alter table fresh rename to p;`;

describe.each(['function', 'batch', 'script'])('a migration (%s)', (form) => {
  test.each([
    [
      'puts saved rows back',
      `create table saved as select * from c; ${REBUILD} insert into c select * from saved; drop table saved`,
      'DELETE FROM c',
    ],
    [
      'generates unique referring rows again',
      `${REBUILD} insert into c select id, id from p`,
      'DELETE FROM c WHERE p IS NOT NULL',
    ],
  ])('that %s after a rebuild is refused, and its remedy works', (_, sql, remedy) =>
    story(
      6,
      async (world) => {
        const app = new Deployments(world, 'app');
        const run = (each: string): ReturnType<Deployments['run']> =>
          app.run([sqlMigration('1_tables', FAMILY), FORMS[form]('2_rebuild', 'breaking', each)]);
        expect((await run(sql))?.message).toContain(remedy);
        expect(await run(sql.replace('drop table p', `${remedy}; drop table p`))).toBeUndefined();
        expect(await app.rows()).toEqual(inPlain([FAMILY], rowsOf));
      },
      ONE_NODE,
    ),
  );
});

test.each(['SQL', 'function'])('a migration (%s) that fails a check is rolled back', (form) =>
  story(
    5,
    async (world) => {
      const broken = FORMS[form]('1_view', 'expand', 'create view v as select * from missing');
      expect(await new Deployments(world, 'app').run([broken])).toMatchObject({
        code: 'DANGLING_OBJECT',
        outcome: 'rolled-back',
      });
    },
    ONE_NODE,
  ),
);

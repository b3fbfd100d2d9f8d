import { expect, test } from 'vitest';
import { Deployments, file } from '../../test/support/migrations/advice/deployments.ts';
import { Copy, story } from '../../test/support/migrations/copies.ts';
import { defineMigrations } from './index.ts';

/* Pragmas that SQLite obeys inside a transaction take effect where a migration has them. */

const ONE_NODE = { nodes: 1, addresses: 1 };
const FIRST = file(
  '1_first',
  `create table parent (id integer primary key); insert into parent values (1);
  create table child (id references parent); insert into child values (1);
  create table log (id); insert into log values (1); create view logged as select id from log`,
);

test('a view follows a rename once legacy_alter_table is off again', () =>
  story(
    81,
    async (world) => {
      const app = new Deployments(world, 'app');
      const sql = `pragma legacy_alter_table = on; alter table child rename to kid;
        pragma legacy_alter_table = off; alter table log rename to archive; create table log (id)`;
      expect(await app.run([FIRST, file('2_next', sql, { mayLoseRows: true })])).toBeUndefined();
      expect(await app.tool.query('select id from logged')).toMatchObject([{ id: 1 }]);
    },
    ONE_NODE,
  ));

test.each([
  ['update child set id = 2', 2, undefined],
  ['select 1', 1, 'MIGRATION_FAILED'],
  ['pragma defer_foreign_keys = off; select 1', 1, 'MIGRATION_FAILED'],
])('with defer_foreign_keys, only the end of a migration counts: %s', (rest, id, code) =>
  story(
    82,
    async (world) => {
      const app = new Deployments(world, 'app');
      await app.run([FIRST]);
      const sql = `pragma defer_foreign_keys = on; update parent set id = 2; ${rest}`;
      expect((await app.run([FIRST, file('2_next', sql)]))?.code).toBe(code);
      expect(await app.tool.query('select id from parent join child using (id)')).toMatchObject([
        { id },
      ]);
    },
    ONE_NODE,
  ),
);

const ROLES = file(
  '1_roles',
  `create table role (id integer primary key, name); insert into role (name) values ('owner'), ('guest');
  create table member (name, role references role on delete cascade); insert into member values ('Bob', 2);
  create table other (a)`,
);
const MEMBERS =
  'select member.name || role.name as who from member join role on id = role order by 1';
const [OFF, ON] = ['off', 'on'].map((value) => `pragma foreign_keys = ${value}`);
const REBUILD = 'create table fresh (a, b); drop table other; alter table fresh rename to other';
const NO_GUEST = "delete from role where name = 'guest'";
const ADMIN = "insert into role (name) values ('admin')";

test.each([
  [[REBUILD, NO_GUEST], 'FK_VIOLATION', ['Bobguest']],
  [[NO_GUEST, ADMIN], undefined, []],
  [[REBUILD, NO_GUEST, 'delete from member', ADMIN], undefined, []],
])(
  'a deletion beside a rebuild does not cascade, and both remedies work: %s',
  (statements, code, members) =>
    story(
      83,
      async (world) => {
        const app = new Deployments(world, 'app');
        await app.run([ROLES]);
        const error = await app.run([
          ROLES,
          file('2_next', statements.join(';'), { mayLoseRows: true }),
        ]);
        expect(error?.code).toBe(code);
        if (error) expect(error.message).toContain('a migration of their own');
        expect((await app.tool.query(MEMBERS)).map(({ who }) => who)).toEqual(members);
      },
      ONE_NODE,
    ),
);

const NEXT_FILE = '/* next file */';
const RESEED = "replace into role values (2, 'visitor'); insert into member values ('Ada', 1)";

test.each([
  [[OFF, RESEED, ON], 'ready', ['Adaowner', 'Bobvisitor']],
  [[OFF, ON, RESEED], 'ready', ['Adaowner']],
  [[OFF, NEXT_FILE, RESEED], 'ready', ['Adaowner']],
  [[OFF, "insert into member values ('Ada', 9)"], 'would violate a foreign key', ['Bobguest']],
  [[NO_GUEST], 'out of the repeatable SQL', ['Bobguest']],
])('repeatable SQL obeys foreign_keys: %s', (statements, outcome, members) =>
  story(
    84,
    async (world) => {
      const app = new Deployments(world, 'app');
      await app.run([ROLES]);
      const list = defineMigrations({
        entries: [ROLES],
        repeatable: statements.join(';').split(NEXT_FILE),
      });
      const { schema } = new Copy(world, 'next', list);
      expect(await schema.ready().then(() => 'ready', String)).toContain(outcome);
      expect((await app.tool.query(MEMBERS)).map(({ who }) => who)).toEqual(members);
    },
    ONE_NODE,
  ),
);

import { expect, test } from 'vitest';
import { Deployments, file } from '../../test/support/migrations/advice/deployments.ts';
import { story } from '../../test/support/migrations/copies.ts';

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

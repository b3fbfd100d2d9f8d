import { expect, test } from 'vitest';
import { deploymentsForFile } from '../../test/support/migrations/deployments.ts';
import {
  batchMigration,
  defineMigrations,
  planMigrations,
  type Step,
  sqlMigration,
} from './index.ts';

const { newTarget } = deploymentsForFile();
const ROLE = 'create table role (id integer primary key); insert into role values (1), (2), (3);';
const people = (actions: string): string =>
  `${ROLE} create table Person (Role default 3 references role ${actions}); insert into person values (1), (1), (2), (null);`;

async function actionsOf(setup: string, step: Step): Promise<string[] | undefined> {
  const { db } = newTarget();
  const connection = await db.connection();
  await connection.execute('pragma foreign_keys = off');
  await connection.executeMultiple(setup);
  await connection.close();
  const [{ rehearsal }] = await planMigrations(db, [defineMigrations({ entries: [step] })], {
    dryRun: true,
  });
  expect(rehearsal?.migrations).toMatchObject([{ outcome: 'applied', message: '' }]);
  return rehearsal?.migrations[0].keyActions
    ?.map(
      ({ table, columns, event, action, rows }) => `${table}.${columns} ${event} ${action} ${rows}`,
    )
    .sort();
}

test.each<[string, string, string, string[]]>([
  [
    'a REPLACE',
    people('on delete set null'),
    'replace into role values (1), (2)',
    ['Person.Role DELETE SET NULL 3'],
  ],
  [
    'a cascade that a seed hides',
    people('on delete cascade'),
    'delete from role where id = 2; insert into person values (3)',
    ['Person.Role DELETE CASCADE 1'],
  ],
  [
    "the migration's own changes",
    people('on delete cascade'),
    'delete from person where role = 1; delete from role where id = 1',
    [],
  ],
  [
    'both events in one statement',
    people('on delete set null on update set null'),
    'update or replace role set id = 2 where id = 1',
    ['Person.Role DELETE SET NULL 1', 'Person.Role UPDATE SET NULL 2'],
  ],
  [
    'new keys and defaults',
    people('on update cascade on delete set default'),
    'update role set id = id + 10 where id < 3; delete from role where id = 11',
    ['Person.Role DELETE SET DEFAULT 2', 'Person.Role UPDATE CASCADE 3'],
  ],
  [
    'keys that are off',
    people('on delete cascade'),
    'pragma foreign_keys = off; replace into role values (1)',
    [],
  ],
  [
    'a dropped parent',
    people('on delete cascade'),
    'drop table role; create table role (id integer primary key)',
    ['Person.Role DELETE CASCADE 3'],
  ],
  [
    'a purge after a rebuild, which is tried first',
    people('on delete cascade'),
    `pragma foreign_keys = off; create table fresh (id integer primary key); insert into fresh select * from role; drop table role;
    alter table fresh rename to role; pragma foreign_keys = on; delete from role where id = 1`,
    ['Person.Role DELETE CASCADE 2'],
  ],
  [
    'orphans and their descendants',
    `create table note (id integer primary key, parent references note on delete cascade);
    insert into note values (1, 99), (2, 1), (3, 2), (4, 4), (5, 98)`,
    'delete from note where id in (1, 4); insert into note values (98, null); delete from note where id = 98',
    ['note.parent DELETE CASCADE 3'],
  ],
  [
    'a row with two keys to the same parent',
    `${ROLE} create table mail (a references role on delete cascade, b references role on delete cascade);
    insert into mail values (1, 1), (1, 2), (2, 2)`,
    'delete from role where id = 1',
    ['mail.a DELETE CASCADE 1', 'mail.b DELETE CASCADE 1'],
  ],
  [
    'a compound key with a collation',
    `create table p (a text collate nocase, b, primary key (a, b)) without rowid; insert into p values ('x', 1);
    create table c (a, b, foreign key (a, b) references p on update cascade); insert into c values ('x', 1), ('X', 1), ('x', null)`,
    'update p set b = 2',
    ['c.a,b UPDATE CASCADE 2'],
  ],
])('a dry run counts the actions of foreign keys: %s', async (_, setup, sql, expected) => {
  expect(await actionsOf(setup, sqlMigration('1', sql, { mayLoseRows: true }))).toEqual(expected);
});

test('the batches of a backfill are added up', async () => {
  const run = 'delete from role where id > :after and id <= :upto';
  const step = batchMigration('1', { table: 'role', key: 'id', rows: 1, run, mayLoseRows: true });
  expect(await actionsOf(people('on delete set null'), step)).toEqual([
    'Person.Role DELETE SET NULL 3',
  ]);
});

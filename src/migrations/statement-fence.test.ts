import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, story, until } from '../../test/support/migrations/copies.ts';
import { defineMigrations } from './define.ts';
import { sqlMigration } from './steps.ts';

const TABLES = sqlMigration(
  '0001_tables',
  `create table user (id integer primary key, email); insert into user values (1, 'a');
   create table tag (name, user references user)`,
);
const FENCED = { code: 'SCHEMA_FENCED' };

async function oldRelease(world: World): Promise<Copy> {
  const old = new Copy(world, 'old', defineMigrations({ entries: [TABLES] }));
  await old.schema.ready();
  return old;
}

function newRelease(world: World, sql: string, kind: 'auto' | 'expand' = 'auto'): Copy {
  const entries = [TABLES, sqlMigration('0002_change', sql, { kind })];
  return new Copy(world, 'new', defineMigrations({ entries }));
}

test('statements that use temporary objects are fenced like any other', () =>
  story(81, async (world) => {
    const { database } = await oldRelease(world);
    const change =
      'create unique index one on user (email); alter table tag add email; alter table user add age';
    await newRelease(world, change).schema.ready();
    await database.transaction(async (tx) => {
      const stage = "insert into staged values ('a')";
      await tx.execute('create temp table staged (email)');
      await tx.execute(stage);
      await tx.execute("insert into user (email) select email || '2' from staged");
      await tx.execute('create temp view tags as select distinct * from tag');
      await tx.execute('create temp view mails as select (select email from tag) from staged');
      await tx.execute(
        'create temp trigger t after insert on staged begin replace into user (email) values (new.email); end',
      );
      await tx.execute('create temp table saved as select * from user');
      for (const sql of [
        'replace into user select * from saved',
        'replace into user (email) select email from temp.staged',
        'create temp table copied as select distinct * from tag',
        'select name from tags',
        'select * from mails',
        stage,
      ]) {
        await expect(tx.query(sql), sql).rejects.toMatchObject(FENCED);
      }
      await tx.execute('drop trigger t');
      await tx.execute(stage);
    });
    const users = await database.query('select id from user order by id', [], { rows: 'plain' });
    expect(users).toEqual([{ id: 1 }, { id: 2 }]);
  }));

test('a migration that defers an old foreign key waits', () =>
  story(82, async (world) => {
    await oldRelease(world);
    const { schema } = newRelease(
      world,
      `create table fresh (name, user, foreign key (user) references user deferrable initially deferred);
       insert into fresh select * from tag; drop table tag; alter table fresh rename to tag`,
    );
    await until(world, 'a verdict', () => schema.readiness.state !== 'not-ready');
    expect(schema.readiness.reason).toContain('it defers a foreign key of tag');
  }));

test('a stated expand that has to wait touches no row, and its dry run reports a failure', () =>
  story(83, async (world) => {
    const { database } = await oldRelease(world);
    await database.execute("insert into user values (2, 'b')");
    await world.sleep(3_000);
    const failsOnRows = 'alter table user add extra; update user set extra = json(email)';
    const next = newRelease(world, failsOnRows, 'expand');
    await until(world, 'the failure', () =>
      next.schema.readiness.reason.includes('malformed JSON'),
    );
    expect(next.schema.readiness.reason).toContain('Its dry run reported');
    expect(next.count('failed')).toBe(0);
  }));

test('the default of a new foreign key is looked up in the real rows', () =>
  story(84, async (world) => {
    const { database } = await oldRelease(world);
    await database.execute('insert into tag (name) select 1 where false');
    await world.sleep(3_000);
    const { schema } = newRelease(
      world,
      'alter table tag add owner default 1 references user',
      'expand',
    );
    await until(world, 'a verdict', () => schema.readiness.state !== 'not-ready');
    expect(schema.readiness.state).toBe('serving');
  }));

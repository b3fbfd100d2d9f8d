import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, story, until } from '../../test/support/migrations/copies.ts';
import { defineMigrations, type Step, sqlMigration } from './index.ts';

/* A contract that is too large for one transaction, and that runs after a hot-fix which is listed behind it. */

const TABLE = sqlMigration(
  '1_item',
  'create table item (id integer primary key, name text, note text)',
);
const HOT_FIX = sqlMigration('3_fix', 'alter table item add phone', { kind: 'expand' });
const FILL = `with recursive n(i) as (select ?1 + 1 union all select i + 1 from n limit 1000)
  insert into item select i, 'item ' || i, printf('%.80c', 'x'), i from n`;
const SMALL = { transactionBytes: 192 * 1024 };
const LEFTOVERS = "select name from sqlite_schema where name glob '__quorate_online*'";

function rebuild(columns: string, copied: string): string {
  return `create table fresh (id integer primary key, ${columns});
    insert into fresh (id, ${copied}) select id, ${copied} from item;
    drop table item; alter table fresh rename to item`;
}

async function fillAfterHotFix(world: World): Promise<void> {
  const old = new Copy(world, 'old', defineMigrations({ entries: [TABLE, HOT_FIX] }));
  await old.schema.ready();
  for (const first of [0, 1000, 2000]) await old.database.execute(FILL, [first]);
  await old.database.close();
}

function release(world: World, sql: string, after?: readonly string[]): Copy {
  const contract: Step = sqlMigration('2_clean', sql, { kind: 'contract', after });
  const migrations = defineMigrations({ entries: [TABLE, contract, HOT_FIX] });
  return new Copy(world, after === undefined ? 'merged' : 'corrected', migrations);
}

async function expectPhones({ database }: Copy): Promise<void> {
  expect(await database.first('select count(*) as n from item where phone = id')).toEqual({
    n: 3000,
  });
  expect(await database.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
}

async function expectAppliedOnline(world: World, instance: Copy): Promise<void> {
  await until(world, 'the first batch', () => instance.count('batch') > 0);
  const { leader } = world.fleet;
  leader?.stop(false);
  world.scheduler.after(500, () => void leader?.start('resume'));
  await until(world, 'the contract', () => instance.count('committed') > 0);
  await world.sleep(4_000);
  expect(Object.keys((await instance.database.first('select * from item')) ?? {})).toEqual([
    'id',
    'note',
    'phone',
  ]);
  expect(await instance.database.query(LEFTOVERS)).toEqual([]);
  await expectPhones(instance);
}

test('DROP COLUMN runs online across a failover, and keeps the column of the hot-fix', () =>
  story(
    64,
    async (world) => {
      await fillAfterHotFix(world);
      await expectAppliedOnline(world, release(world, 'alter table item drop column name'));
    },
    SMALL,
  ));

test('a rebuild that keeps the column of the hot-fix runs online as it is', () =>
  story(
    66,
    async (world) => {
      await fillAfterHotFix(world);
      await expectAppliedOnline(world, release(world, rebuild('note text, phone', 'note, phone')));
    },
    SMALL,
  ));

test.each([
  ['drops', 'note text'],
  ['empties', 'note text, phone'],
])(
  'a rebuild that %s its column is refused, and runs online once it is written again',
  (_, columns) =>
    story(
      65,
      async (world) => {
        await fillAfterHotFix(world);
        const merged = release(world, rebuild(columns, 'note'));
        const refusal = () =>
          merged.events.find(
            (event) =>
              'error' in event && event.error?.message.includes('add 3_fix to its option `after`'),
          );
        await until(world, 'the refusal', () => refusal() !== undefined);
        await expectPhones(merged);
        await merged.database.close();
        const corrected = rebuild('note text, phone', 'note, phone');
        await expectAppliedOnline(world, release(world, corrected, ['3_fix']));
      },
      SMALL,
    ),
);

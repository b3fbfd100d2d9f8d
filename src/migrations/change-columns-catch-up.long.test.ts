import { expect, test } from 'vitest';
import { Copy, story } from '../../test/support/migrations/copies.ts';
import { schemaAccess } from '../client/index.ts';
import { changeColumns, defineMigrations, sqlMigration } from './index.ts';

/** More than one batch catches up on. */
const ROWS = 10_500;
const TABLE = sqlMigration(
  '1_item',
  `create table item (id integer primary key, price integer);
  with recursive n(i) as (select 1 union all select i + 1 from n limit ${ROWS})
  insert into item select i, i from n`,
);
const CHANGE = changeColumns(
  '2_cents',
  'item.price to cents integer set cents = price * 100, price = cents / 100',
);

test('a column change ends although every row is written between its batches (ML5)', () =>
  story(64, async (world) => {
    const old = new Copy(world, 'old', defineMigrations({ entries: [TABLE] }));
    await old.schema.ready();
    const fresh = new Copy(world, 'fresh', defineMigrations({ entries: [TABLE, ...CHANGE] }));
    const access = schemaAccess(fresh.database);
    const send = access.schemaRequest.bind(access);
    let updates = 0;
    access.schemaRequest = async (json, options) => {
      if (JSON.parse(json).op === 'batch') {
        expect(++updates).toBeLessThan(50);
        await old.database.execute('update item set price = price + 1');
      }
      return await send(json, options);
    };
    await fresh.schema.ready();
    const right = 'select count(*) as n from item where cents = (id + ?) * 100';
    expect(await fresh.database.first(right, [updates])).toEqual({ n: ROWS });
  }));

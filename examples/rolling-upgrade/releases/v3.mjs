// Release 3 renames a table and a column, which takes one plain migration: release 2 keeps its names while it runs.
// It also counts money in cents. The last step rebuilds the table, to add a CHECK constraint and drop the column for euros.
import { batchMigration, defineMigrations, rebuildTable, sqlMigration } from 'quorate';
import { entries as released } from './v2.mjs';

export const release = '3.0.0';

export const entries = [
  ...released,
  sqlMigration(
    '0006_customers',
    `alter table users rename to customers;
     alter table customers rename column email to contact`,
    { kind: 'expand' },
  ),
  sqlMigration(
    '0007_cents',
    `alter table orders add column cents integer;
     create trigger orders_cents after insert on orders when new.cents is null begin
       update orders set cents = cast(round(new.amount * 100) as integer) where id = new.id;
     end;
     create trigger orders_euros after insert on orders when new.cents is not null begin
       update orders set amount = new.cents / 100.0 where id = new.id;
     end`,
    { kind: 'expand' },
  ),
  batchMigration('0008_fill_cents', {
    table: 'orders',
    key: 'id',
    rows: 200,
    run: `update orders set cents = cast(round(amount * 100) as integer)
          where id > :after and id <= :upto and cents is null`,
    verify: 'select count(*) from orders where cents is null',
  }),
  rebuildTable('0009_only_cents', {
    kind: 'contract',
    table: 'orders',
    create: `create table orders (
      id integer primary key,
      user_id integer not null references customers (id),
      cents integer not null check (cents > 0)
    )`,
    drops: ['orders_cents', 'orders_euros'],
  }),
];

export const migrations = defineMigrations({ entries });

/** @param {import('quorate').Database} db */
export function handlers(db) {
  return {
    /** @param {{ email: string, first: string, last: string }} user */
    async addUser({ email, first, last }) {
      const { lastInsertRowid } = await db.execute(
        'insert into customers (contact, first_name, last_name) values (?, ?, ?)',
        [email, first, last],
      );
      return { id: Number(lastInsertRowid) };
    },
    /** @param {number} id */
    async user(id) {
      return await db.first(
        "select id, contact as email, first_name || ' ' || last_name as name from customers where id = ?",
        [id],
      );
    },
    /** @param {{ user: number, cents: number }} order */
    async addOrder({ user, cents }) {
      const { lastInsertRowid } = await db.execute(
        'insert into orders (user_id, cents) values (?, ?)',
        [user, cents],
      );
      return { id: Number(lastInsertRowid) };
    },
    /** @param {number} user */
    async total(user) {
      const row = await db.first('select sum(cents) as cents from orders where user_id = ?', [
        user,
      ]);
      return { cents: row?.cents ?? 0 };
    },
  };
}

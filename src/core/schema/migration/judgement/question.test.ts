import { expect, test } from 'vitest';
import { longTest } from '../../../../../test/support/long-test.ts';
import { brokenStatements } from '../../../../../test/support/machine/broken-statements.ts';
import { must } from '../../../../common/base/index.ts';
import { statementShape } from '../../../../common/sql/index.ts';

const SHOP = `
  create table customer (id integer primary key, name text, email text, city text default 'Bern');
  create unique index customer_email on customer (email);
  create table purchase (id integer primary key, customer_id integer references customer (id) on delete cascade, status text, total real);
  create index purchase_status on purchase (status);
  create table archive (id integer, customer_id integer, status text, total real);
  create table task (state text check (state in ('new', 'done')));
  create view open_purchase as select id, customer_id from purchase where status = 'open';`;

/** Rebuilds a table as the tools of Prisma, Drizzle and Django do. */
function rebuilt(table: string, columns: string, kept: string): string {
  return `create table new_${table} (${columns}); insert into new_${table} (${kept}) select ${kept} from ${table};
    drop table ${table}; alter table new_${table} rename to ${table}`;
}

/** Why a statement no longer works as before; undefined = it does. */
function judged(statement: string, migration: string): string | undefined {
  const shape = must(statementShape(statement));
  return brokenStatements(`${SHOP} pragma legacy_alter_table = on`, migration, [shape]).get(shape);
}

// Both lists are model-labelled: a language model wrote the pairs and said which of them break the statement.
const BREAKING: readonly (readonly [statement: string, migration: string, reason: string])[] = [
  [
    "insert into customer values (null, 'Ada', ?, 'Bern')",
    'alter table customer add column phone text',
    'table customer has 5 columns but 4 values were supplied',
  ],
  [
    'insert into archive select * from purchase where id = ?',
    'alter table purchase add column note text',
    'table archive has 4 columns but 5 values were supplied',
  ],
  [
    'select * from purchase union all select * from archive',
    'alter table purchase add column note text',
    'SELECTs to the left and right of UNION ALL do not have the same number of result columns',
  ],
  [
    'select name, status from customer join purchase on customer.id = customer_id',
    'alter table purchase add column name text',
    'ambiguous column name: name',
  ],
  [
    'insert into purchase (customer_id, total) values (?, ?)',
    rebuilt(
      'purchase',
      'id integer primary key, customer_id integer, status text, total real as (0.0)',
      'id, customer_id, status',
    ),
    'cannot INSERT into generated column "total"',
  ],
  [
    'select * from customer c join purchase p on c.id = p.customer_id',
    'alter table purchase add column name text',
    'the statement returns a second column named name',
  ],
  [
    'select id from customer where exists (select 1 from purchase where customer_id = customer.id and city = ?)',
    'alter table purchase add column city text',
    'the name city in the statement refers to the new column purchase.city',
  ],
  [
    'select count(*) from purchase natural join archive',
    'alter table purchase add column year integer; alter table archive add column year integer',
    "the statement's NATURAL JOIN also compares year",
  ],
  [
    'replace into customer (id, name, email) values (?, ?, ?)',
    'alter table customer add column phone text',
    'the statement replaces whole rows, which clears the new column customer.phone',
  ],
  [
    'insert or replace into customer (id, name, email, city) values (?, ?, ?, ?)',
    'create table address (id integer primary key, customer_id integer references customer (id) on delete cascade)',
    'the statement replaces rows of customer, to which address refers (ON DELETE CASCADE)',
  ],
  [
    'insert or replace into purchase (id, customer_id, status, total) values (?, ?, ?, ?)',
    'create unique index one_open on purchase (customer_id, status)',
    'the statement deletes rows of purchase that have the same customer_id, status',
  ],
  [
    'delete from customer where id = ?',
    'create table invoice (id integer primary key, customer_id integer references customer (id))',
    'the statement deletes rows of customer, to which invoice refers (ON DELETE NO ACTION)',
  ],
  [
    'insert into purchase (customer_id, status) values (?, ?)',
    rebuilt(
      'purchase',
      'id integer primary key, customer_id integer, status text, total real not null',
      'id, customer_id, status, total',
    ),
    'the statement gives no value for purchase.total, which must not be NULL',
  ],
  [
    'update customer set email = ? where id = ?',
    rebuilt(
      'customer',
      'id integer primary key, name text, email text not null, city text',
      'id, name, email, city',
    ),
    'customer.email, which the statement updates, must no longer be NULL',
  ],
  [
    'select id, name from customer where city = ?',
    'alter table customer rename column city to town',
    'no such column: city',
  ],
  [
    'insert into customer (name, email) values (?, ?) on conflict (email) do update set name = excluded.name',
    'drop index customer_email',
    'ON CONFLICT clause does not match any PRIMARY KEY or UNIQUE constraint',
  ],
  [
    'select id from purchase indexed by purchase_status where status = ?',
    'drop index purchase_status',
    'no such index: purchase_status',
  ],
  [
    'select * from open_purchase',
    "drop view open_purchase; create view open_purchase as select id from purchase where status = 'open'",
    'the statement no longer returns the column customer_id',
  ],
  [
    "insert into purchase (customer_id, status, total) values (?, 'open', ?)",
    `create trigger check_total before insert on purchase when new.total is null begin select raise(abort, 'no total'); end`,
    'the new trigger check_total may reject the statement',
  ],
  [
    'update purchase set status = ? where id = ?',
    rebuilt(
      'purchase',
      "id integer primary key, customer_id integer, status text check (status in ('open', 'paid')), total real",
      'id, customer_id, status, total',
    ),
    "the new constraint CHECK (status in ('open', 'paid')) on purchase may reject the statement",
  ],
  [
    'select count(*) from open_purchase',
    "drop view open_purchase; create view open_purchase as select id, customer_id from purchase where status = 'Open'",
    'the statement reads the view open_purchase, whose query has changed',
  ],
  [
    'update purchase set total = ?',
    'alter table purchase add column discount real default 0 check (discount <= total)',
    'the new constraint CHECK (discount <= total)',
  ],
];

const HARMLESS_MIGRATIONS = [
  'alter table customer add column phone text',
  "alter table customer add column level text not null default 'basic'",
  'alter table purchase add column created_at integer',
  'create table tag (id integer primary key, name text, city text)',
  'create index customer_city on customer (city)',
  'create view rich as select * from customer where id < 10',
  'create table basket (id integer primary key, customer_id integer references customer (id) on delete cascade)',
];

const HARMLESS_STATEMENTS = [
  'select * from customer where id = ?',
  'select c.name, p.* from customer c join purchase p on c.id = p.customer_id order by p.total desc limit 10',
  'select "id", "name" from "customer" where "email" = ?',
  "select id, name as 'label' from customer where name like 'A%' and city in ('Bern', 'Basel')",
  'select count(*) from (select * from purchase where status = ?)',
  'insert into customer (name, email) values (?, ?), (?, ?) returning *',
  'insert into customer (id, name) values (?, ?) on conflict (id) do update set name = excluded.name',
  'update customer set name = ?, email = ? where id = ?',
  'delete from customer where id = ?',
  'with busy as (select customer_id, count(*) n from purchase group by 1) select name, n from customer join busy on customer_id = customer.id',
  'select cast(total as decimal(10, 2)) from purchase order by 1',
];

test('each old statement beside a migration that breaks it is found', () => {
  expect(BREAKING.map(([statement, migration]) => judged(statement, migration))).toEqual(
    BREAKING.map(([, , reason]) => expect.stringContaining(reason)),
  );
});

test.each([
  [
    'select id from open_purchase',
    "drop view open_purchase; create view open_purchase as select total, id, customer_id from purchase where status = 'open'",
  ],
  [
    'insert into purchase (total) values (?)',
    'alter table purchase add column note text check (length(note) < 9)',
  ],
  [
    'update purchase set status = ?',
    'alter table purchase add column discount real check (discount <= total)',
  ],
  [
    'update purchase set status = ?',
    "create trigger t before update of total on purchase begin select raise(abort, 'no'); end",
  ],
  [
    'insert into task (state) values (?)',
    rebuilt('task', "state text CHECK (\"state\" IN ('new', 'late', 'done'))", 'state'),
  ],
])(
  '%s does not wait for a view, CHECK or trigger that leaves it as it was: %s',
  (statement, migration) => {
    expect(judged(statement, migration)).toBeUndefined();
  },
);

test.each(["state in ('new')", "state in ('new', 'done') and state <> 'new'"])(
  'a CHECK that becomes %s is new',
  (check) => {
    const migration = rebuilt('task', `state text check (${check})`, 'state');
    expect(judged('insert into task (state) values (?)', migration)).toContain(
      'the new constraint CHECK',
    );
  },
);

test('a REPLACE may leave a new column to a trigger', () => {
  const migration = `alter table customer add column label text;
    create trigger label after insert on customer begin update customer set label = name where id = new.id; end`;
  expect(judged('replace into customer (id, name) values (?, ?)', migration)).toBeUndefined();
});

longTest('statements that go on as before raise no alarm', () => {
  for (const migration of HARMLESS_MIGRATIONS) {
    for (const statement of HARMLESS_STATEMENTS) {
      expect([migration, statement, judged(statement, migration)]).toEqual([
        migration,
        statement,
        undefined,
      ]);
    }
  }
});

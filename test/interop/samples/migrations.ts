import type * as quorate from '../../../src/index.ts';
import { eventually } from '../../support/processes/processes.ts';
import { isSince, type ReleaseName } from '../earlier-releases.ts';
import type { Sample } from './sample.ts';
import type { SampleWriter } from './sample-writer.ts';

/* Applied and half-done migrations, each kind in a database of its own. The lists take the library of any release. */

type Library = typeof quorate;

/** Returns the values in the first column of a query's result. */
export async function column(db: quorate.Database, sql: string): Promise<unknown[]> {
  const { rows, columns } = await db.execute(sql);
  return rows.map((row) => row[columns[0]]);
}

export const NUMBERS = 'select n from t order by id';

/** SQL, a function and a backfill. Each of them would change the numbers if it ran again. */
export function history(of: Library, ...later: quorate.Step[]): quorate.Migrations {
  const table =
    'create table t (id integer primary key, n); insert into t (n) values (1), (2), (3)';
  const run = 'update t set n = n + 1 where id > :after and id <= :upto';
  const entries = [
    of.sqlMigration('0001', table, { kind: 'expand' }),
    of.codeMigration('0002', {
      revision: 1,
      kind: 'expand',
      run: async (tx) => void (await tx.execute('update t set n = n * 10')),
    }),
    of.batchMigration('0003', { table: 't', key: 'id', rows: 2, run }),
  ];
  return of.defineMigrations({ entries: [...entries, ...later] });
}

/** Whether a release applies `rebuild`. Later ones refuse it where it is pending. */
export function canRelyOnDrop(release: ReleaseName): boolean {
  return isSince(release, '0.4.0') && !isSince(release, '0.9.0');
}

/** A function that rebuilds a parent table, and puts back only Ada of the two rows that the DROP has deleted. */
export function rebuild(of: Library, ...later: quorate.Step[]): quorate.Migrations {
  const tables = `create table role (id integer primary key); insert into role values (1), (2);
    create table member (name unique, role references role on delete cascade);
    insert into member values ('Ada', 1), ('Bob', 2)`;
  const statements = [
    'create table saved as select * from member',
    'create table fresh (id integer primary key)',
    'insert into fresh select * from role',
    'drop table role',
    'alter table fresh rename to role',
    'insert into member select * from saved where role = 1',
  ];
  const change = of.codeMigration('0002', {
    revision: 1,
    mayLoseRows: ['role', 'member'],
    stallMs: 120_000,
    async run(tx) {
      for (const statement of statements) await tx.execute(statement);
    },
  });
  return of.defineMigrations({ entries: [of.sqlMigration('0001', tables), change, ...later] });
}

/**
 * The third batch of this backfill violates the constraint. An application may change a line ending and a kind after
 * they were applied, as it does here if `isEdited`. `count` cuts the list short.
 */
export function stuckBackfill(
  of: Library,
  { isEdited = false, pauseMs = 0, count = 3 },
): quorate.Migrations {
  const table = `create table t (id integer primary key, n integer check (n < 100));
    insert into t (n) values (1), (2), (3), (4), (99), (6)${isEdited ? '' : '\n'}`;
  const run = 'update t set n = n + 1 where id > :after and id <= :upto';
  const entries = [
    of.sqlMigration('0001', table, { kind: 'expand' }),
    of.sqlMigration('0002', 'update t set n = n * 2 where n < 10', {
      kind: isEdited ? 'contract' : 'expand',
    }),
    of.batchMigration('0003', { table: 't', key: 'id', rows: 2, pauseMs, run }),
  ];
  return of.defineMigrations({ entries: entries.slice(0, count), servesFrom: '0001' });
}

/** A backfill that sets `value` in one row after another. */
export function slowBackfill(of: Library, value: number, pauseMs: number): quorate.Migrations {
  const table =
    'create table t (id integer primary key, n); insert into t (id) values (1), (2), (3), (4)';
  const run = `update t set n = ${value} where id > :after and id <= :upto`;
  const entries = [
    of.sqlMigration('0001', table),
    of.batchMigration('0002', { table: 't', key: 'id', rows: 1, pauseMs, run }),
  ];
  return of.defineMigrations({ entries });
}

export const PRICE_TO_CENTS =
  'item.price to cents integer not null indexed set cents = round(price * 100), price = cents / 100.0';
/** Releases up to 0.1.0 build 4 make three migrations of this line, and later ones make one. */
export const RENAME = 'user.full_name to name text not null';

/** A shop, whose second release has the column change `line`. */
export function shop(of: Library, line?: string, ...later: string[]): quorate.Migrations {
  const tables = `create table user (id integer primary key, full_name text not null);
    create table item (id integer primary key, price real not null);
    create table sale (a, b);
    insert into user values (1, 'Ada');
    insert into item values (1, 19.99)`;
  const entries = [
    of.sqlMigration('0001', tables, { kind: 'expand' }),
    ...(line === undefined ? [] : of.changeColumns('0002', line)),
    ...later.map((sql, i) => of.sqlMigration(`001${i}`, sql, { kind: 'expand' })),
  ];
  return of.defineMigrations({ entries });
}

/** 0.1.0 build 6 has accepted this trigger during a column change, although it inserts into both sides. */
export const BOTH_SIDES =
  'create trigger sold after insert on sale begin insert into item (price, cents) values (new.a, new.b); end';

async function untilNumbers(db: quorate.Database, expected: readonly unknown[]): Promise<void> {
  const isReached = async () => `${await column(db, NUMBERS)}` === `${expected}` || undefined;
  await eventually(`the numbers ${expected}`, isReached);
}

/** The offending row is there only once the backfill has begun, since a dry run might find it. */
async function failBackfill(writer: SampleWriter): Promise<void> {
  const { library } = writer.release;
  const db = writer.connect('stuck');
  const before = writer.connect('stuck', stuckBackfill(library, { count: 2 }));
  await untilNumbers(db, [2, 4, 6, 8, 99, 12]);
  await before.close();
  await db.execute('update t set n = 50 where id = 5');
  const instance = writer.connect('stuck', stuckBackfill(library, { pauseMs: 3_000 }));
  await untilNumbers(db, [3, 5, 6, 8, 50, 12]);
  await db.execute('update t set n = 99 where id = 5');
  await untilNumbers(db, [3, 5, 7, 9, 99, 12]);
  await instance.close();
}

/** Leaves the shop's first release running, so that the change cannot end. */
async function beginChange(
  writer: SampleWriter,
  database: string,
  line: string,
  ...later: string[]
) {
  const { library } = writer.release;
  await writer.deploy(database, shop(library));
  await writer.deploy(database, shop(library, line, ...later));
}

export const MIGRATIONS: Sample = {
  name: 'migrations',
  since: '0.1.0-build-1',
  async write(writer) {
    const { library } = writer.release;
    await writer.start();
    await (await writer.deploy('history', history(library))).schema?.wait();
    if (canRelyOnDrop(writer.name)) await writer.deploy('rebuild', rebuild(library));
    await failBackfill(writer);
    if (writer.isSince('0.1.0-build-4')) {
      await beginChange(writer, 'change', PRICE_TO_CENTS);
      await beginChange(writer, 'rename', RENAME);
    }
    if (writer.name === '0.1.0-build-6') {
      await beginChange(writer, 'both-sides', PRICE_TO_CENTS, BOTH_SIDES);
    }
    writer.connect('slow', slowBackfill(library, 1, 3_000));
    await untilNumbers(writer.connect('slow'), [1, null, null, null]);
  },
};

export const INDEXED_ROWS = 12_000;
export const ONLINE_TABLES =
  "select name from sqlite_schema where type = 'table' and name glob '__quorate_online*'";

/** A table, whose index is built online: no host builds it within its `stallMs`. */
export function indexedTable(of: Library, hasIndex: boolean): quorate.Migrations {
  const table = of.sqlMigration(
    '0001',
    `create table item (id integer primary key, code text);
    with recursive n(i) as (select 1 union all select i + 1 from n where i < ${INDEXED_ROWS})
    insert into item select i, iif(i % 50, 'code ' || i, null) from n`,
  );
  const sql = 'create unique index item_code on item (code desc)';
  const index = of.sqlMigration('0002', sql, { kind: 'expand', stallMs: 1 });
  return of.defineMigrations({ entries: hasIndex ? [table, index] : [table] });
}

export const ONLINE_INDEX: Sample = {
  name: 'online-index',
  since: '0.3.0',
  async write(writer) {
    const { library } = writer.release;
    await writer.start();
    await (await writer.deploy('app', indexedTable(library, false))).close();
    const db = writer.connect('app');
    const hasCopiedRows = async (): Promise<boolean> => {
      for (const table of await column(db, ONLINE_TABLES)) {
        if (await db.first(`select 1 from ${table}`)) return true;
      }
      return false;
    };
    const hasIndex = () => db.first("select 1 from sqlite_schema where name = 'item_code'");
    const instance = writer.connect('app', indexedTable(library, true));
    while (!(await hasCopiedRows()) && !(await hasIndex()));
    await instance.close();
    if (await hasIndex()) throw new Error('the index was finished too soon: run this again');
  },
};

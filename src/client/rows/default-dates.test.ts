// A Date whose format nobody has chosen is an ISO string, and must never meet SQLite's own timestamps (E17).
import { Kysely, sql as kyselySql } from 'kysely';
import { afterAll, describe, expect, test } from 'vitest';
import { quorateConnector } from '../../../dist/adapters/db0/index.js';
import { QuorateDialect } from '../../../dist/adapters/kysely/index.js';
import { connect, type Database } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';
import { messageOf, must } from '../../common/base/index.ts';

const { node, access } = await nodeForFile();
const db = node.database('app');
const remote = connect({ ...access, database: 'app' });
afterAll(() => remote.close());

await db.executeMultiple(`
  create table session (id integer primary key, expires text, created text default current_timestamp);
  create table visit (at text default (datetime('now')));
  create table booking (
    id integer primary key, session references session, starts text, note default 'current_timestamp',
    datetime datetime, created text default (strftime('%Y-%m-%dT%H:%M:%fZ')));
  create view recent as select created as since from session;
  create table token (id integer primary key, expires text, created integer default (unixepoch()));
  create table archive (id, expires, created integer default (unixepoch()), moved text);
  create table profile (
    history text default (json_array()), created integer default (unixepoch()), day default (unixepoch() / 86400));
  insert into session (id) values (1)`);

const HOUR = 3_600_000;
const PAST = new Date('2020-01-01T00:00:00Z');
const REFUSED = { code: 'PARAMETERS', message: expect.stringContaining('write datetime(?)') };
const CLEAN_UP = 'delete from session where created < ?';
const FIND = 'select id from session where created > ?';
/** Too long for the threads that run short queries. */
const FIND_SLOWLY = `with recursive n (i) as (values (1) union all select i + 1 from n limit 300000)
  select count(*) from n, session where created > ?`;

/** Returns a Date of today that is not later than any CURRENT_TIMESTAMP of the table. */
async function startOfDay(): Promise<Date> {
  const row = await db.first('select date(min(created)) as day from session');
  return new Date(String(row?.day));
}

describe('ordinary work goes on', () => {
  test.each([
    'insert into booking (session, starts) values (1, ?)',
    'update booking set starts = ? where id = 1',
    "select * from booking where starts > ? and created < strftime('%Y-%m-%dT%H:%M:%fZ', 'now')",
    "select unixepoch(?) as seconds, date('now'), 'current_timestamp'",
    'select value from json_each(json_array(?))',
    'select * from session where created > datetime(?)',
    "select * from session where strftime('%s', created) > strftime('%s', ?1) and created > date(?1)",
    'select * from token where created < unixepoch(?)',
    "select * from token where created < unixepoch(coalesce(?, 'now'))",
    'select * from token where created > unixepoch() - 60 and expires > ? order by created',
    "select * from token where strftime('%Y-%m-%dT%H:%M:%fZ', created, 'unixepoch') > ?",
    'insert into token (expires) values (?) returning *',
    'insert into token values (null, ?, 1) on conflict do update set created = 2',
    'insert into archive select *, ? from token',
    'update token set expires = ?, created = unixepoch() where created < 1',
    "update profile set history = json_insert(history, '$[#]', ?)",
    'select * from profile where history ->> 0 > ?',
    'select * from profile where day = unixepoch(?) / 86400',
    "update profile set history = json_object('at', ?, 'since', created)",
    'select * from token where (expires, created) > (?, 1)',
    'select * from token where (expires, created) in ((?, 1), (null, 2))',
    'update token set (expires, created) = (select ?, unixepoch())',
    "select * from token where created > strftime('%s', ?)",
    "select * from session where substr(created, 1, 4) = strftime('%Y', ?)",
    'select * from booking where created >= date(?)',
  ])('%s', async (sql) => {
    await expect(db.execute(sql, [PAST])).resolves.toBeDefined();
    await expect(remote.execute(sql, [PAST], { key: sql })).resolves.toBeDefined();
  });

  test('a table with such a default takes other parameters', async () => {
    expect(await db.query(FIND, ['2020-01-01'])).toHaveLength(1);
  });

  test('a new table with such a default stops nothing, even if it refers to the old one', async () => {
    const cancel = () => db.execute('delete from booking where starts < ?', [PAST]);
    await cancel();
    await db.execute(`create table receipt (
      booking references booking on delete set null, created default current_timestamp)`);
    await expect(cancel()).resolves.toMatchObject({ rowsAffected: 0 });
  });

  test('writes that are not awaited keep their order', async () => {
    await db.execute('create table log (n, at)');
    const values = [PAST, null, PAST, null];
    await Promise.all(
      values.map((at, n) => remote.execute('insert into log values (?, ?)', [n, at])),
    );
    expect((await db.query('select n from log order by rowid')).map(({ n }) => n)).toEqual([
      0, 1, 2, 3,
    ]);
  });

  test('a deferred transaction that begins with a Date waits for the write lock', async () => {
    const holder = await db.transaction('write');
    await holder.execute('insert into booking (starts) values (null)');
    const waiting = remote.transaction(
      (tx) => tx.execute('insert into booking (starts, note) values (?, 1)', [PAST]),
      { mode: 'deferred' },
    );
    await expect.poll(async () => JSON.stringify(await node.cluster.activity())).toContain('note');
    await holder.commit();
    expect(await waiting).toMatchObject({ rowsAffected: 1 });
  });

  test('a feed of changed rows does not make a table count', async () => {
    const feed = db.changes({ rows: ['booking'] });
    const next = feed.next();
    const rows = Array.from({ length: 100 }, () => ({
      sql: 'insert into booking (starts) values (?)',
      args: [PAST],
    }));
    expect(await db.batch(rows)).toHaveLength(100);
    await next;
    await feed.return?.();
  });
});

test.each([
  [CLEAN_UP, 'the default of session.created'],
  ['insert into session (expires) values (?)', 'the default of session.created'],
  ['update "SESSION" set expires = ?', 'the default of session.created'],
  ['select * from recent where since < ?', 'the default of session.created'],
  ['select id from session where expires < ?', 'the default of session.created'],
  ['select * from visit where at < ?', 'the default of visit.at'],
  ['select * from booking where starts between ? and CURRENT_TIMESTAMP', 'CURRENT_TIMESTAMP'],
  ["select ? < DateTime('now', '-1 hour')", 'datetime()'],
])('%s is refused for %s', async (sql, source) => {
  await expect(db.execute(sql, [PAST])).rejects.toThrow(
    `another format (${source}, such as '2027-03-01 09:00:00')`,
  );
});

test.each([
  ['insert into token (expires, created) values (null, 1), (null, ?)', 'unixepoch(?)'],
  ['insert into token values (null, null, ?)', 'unixepoch(?)'],
  ['insert into token (id) values (1) on conflict do update set created = ?', 'unixepoch(?)'],
  [
    'insert into token (id) values (1) on conflict do update set expires = max(excluded.created, ?)',
    'unixepoch(?)',
  ],
  ['update or ignore token as t set created = ?', 'unixepoch(?)'],
  ['select created as c from token where c < ?', 'unixepoch(?)'],
  ['select * from booking where julianday(starts) < ?', 'julianday(?)'],
  ['select * from booking where date(starts) = ?', 'date(?)'],
  ["select * from booking where date(starts, 'localtime') = ?", "date(?, 'localtime')"],
  ["select * from booking where unixepoch(starts, 'subsec') = ?", "unixepoch(?, 'subsec')"],
  ['select * from token where created between 0 and ?', 'unixepoch(?)'],
  ['select * from token where ? between 0 and created', 'unixepoch(?)'],
  ['select * from token where (created, id) < (?, 1)', 'unixepoch(?)'],
  ['select * from token where (id, created) in ((1, 1), (2, ?))', 'unixepoch(?)'],
  ['select * from booking a join booking b on 1, token t where t.created < ?', 'unixepoch(?)'],
  [
    'insert into token (id) select id from booking where 1 on conflict do update set created = ?',
    'unixepoch(?)',
  ],
  ['select * from session, token where token.created < ?', 'unixepoch(?)'],
  ['select * from session where created < datetime(?1) and expires < ?1', 'datetime(?)'],
  ["select * from session where created < datetime(?, 'unixepoch')", 'datetime(?)'],
])('%s is refused in favour of %s', async (sql, conversion) => {
  await expect(db.execute(sql, [PAST])).rejects.toThrow(`write ${conversion} in place`);
});

test.each([
  ['token', 'datetime(?)'],
  ['token', "date(?, '+1 day')"],
  ['session', 'unixepoch(?)'],
  ['session', "strftime('%Y-%m-%dT%H:%M:%fZ', ?)"],
  ['booking', 'datetime(?)'],
])('%s.created is not compared with %s, and the advice finds the row', async (table, call) => {
  const { lastInsertRowid: id } = await db.execute(`insert into ${table} default values`);
  const find = (time: string, ms: number) =>
    db.query(`select id from ${table} where id = ${id} and created > ${time}`, [new Date(ms)]);
  const message = await find(call, 0).catch(messageOf);
  const [, conversion] = must(/Write (.+) in place of that call/.exec(String(message)));
  expect(await find(conversion, Date.now() - HOUR)).toHaveLength(1);
  expect(await find(conversion, Date.now() + HOUR)).toHaveLength(0);
  await db.execute(`delete from ${table} where id = ${id}`);
});

test('the bounds of BETWEEN may have different formats, since they are not compared', async () => {
  const sql = "select * from booking where starts between date('now') and ?";
  await expect(db.query(sql, [PAST])).resolves.toEqual([]);
});

test('a Date that datetime() would turn into NULL is refused', async () => {
  const query = db.query('select * from session where created < datetime(?)', [new Date(8.64e15)]);
  await expect(query).rejects.toThrow('a year from 0 to 9999');
});

test('only the parameters that are dates count, in each statement of a batch', async () => {
  const sql = 'update session set expires = ? where created < datetime(?)';
  const statements = (last: Date | string) =>
    [null, 'never', last].flatMap((expires, at) => [
      { sql, args: [expires, PAST] },
      ...(at === 0 ? ['select 1'] : []),
    ]);
  await expect(remote.batch(statements('soon'))).resolves.toHaveLength(4);
  await expect(remote.batch(statements(PAST))).rejects.toMatchObject(REFUSED);
  for (const mode of ['write', 'concurrent'] as const) {
    const batch = remote.transaction((tx) => tx.batch(statements(PAST)), { mode });
    await expect(batch).rejects.toMatchObject(REFUSED);
  }
});

test.each([
  ['parentheses', `select * from token where ${'('.repeat(900)}created < ?${')'.repeat(900)}`],
  [
    'subqueries',
    `select * from ${'(select * from '.repeat(120)} token ${')'.repeat(120)} where created < ?`,
  ],
])('deeply nested %s are checked too', async (_name, sql) => {
  await expect(db.query(sql, [PAST])).rejects.toThrow('write unixepoch(?)');
});

type Way = (database: Database, date: Date) => Promise<unknown>;
const inTransaction = (mode: 'write' | 'deferred' | 'concurrent'): Way => {
  return (database, date) => database.transaction((tx) => tx.execute(CLEAN_UP, [date]), { mode });
};
/** The first has no Date. */
const cleanUps = (date: Date) => [null, date, date].map((at) => ({ sql: CLEAN_UP, args: [at] }));
const kysely = (database: Database, driverDefaults: boolean) =>
  new Kysely({ dialect: new QuorateDialect({ database, driverDefaults }) });
const kyselyCleanUp = (date: Date) => kyselySql`delete from session where created < ${date}`;

const WAYS: Readonly<Record<string, Way>> = {
  write: (database, date) => database.execute(CLEAN_UP, [date]),
  named: (database, date) => database.execute(CLEAN_UP.replace('?', ':date'), { date }),
  key: (database, date) => database.execute(CLEAN_UP, [date], { key: crypto.randomUUID() }),
  query: (database, date) => database.query(FIND, [date]),
  'long query': (database, date) => database.query(FIND_SLOWLY, [date]),
  stream: (database, date) => database.stream(FIND, [date]).next(),
  live: async (database, date) => {
    for await (const rows of database.live(FIND, [date])) return rows;
    return undefined;
  },
  batch: (database, date) => database.batch(cleanUps(date)),
  'batch with a key': (database, date) =>
    database.batch(cleanUps(date), 'write', { key: crypto.randomUUID() }),
  'batch in a transaction': (database, date) =>
    database.transaction((tx) => tx.batch(cleanUps(date))),
  'read batch': (database, date) => database.batch([[FIND, [date]]], 'read'),
  'read transaction': (database, date) =>
    database.transaction((tx) => tx.query(FIND, [date]), { mode: 'read' }),
  transaction: inTransaction('write'),
  'deferred transaction': inTransaction('deferred'),
  'concurrent transaction': inTransaction('concurrent'),
  connection: async (database, date) => {
    await using connection = await database.connection();
    return await connection.execute(CLEAN_UP, [date]);
  },
  Kysely: (database, date) => kyselyCleanUp(date).execute(kysely(database, false)),
  'Kysely with driverDefaults': (database, date) =>
    kysely(database, true)
      .transaction()
      .execute((tx) => kyselyCleanUp(date).execute(tx)),
  db0: (database, date) =>
    quorateConnector({ database })
      .prepare(CLEAN_UP)
      .run(date as never),
};

describe.each([
  ['a node', db, () => node.database('app', { dates: 'sqlite' })],
  ['a client', remote, () => connect({ ...access, database: 'app', dates: 'sqlite' })],
])('%s', (_name, database, withFormat) => {
  test.each(Object.keys(WAYS))(
    '%s: the Date is refused, unless its format is chosen',
    async (way) => {
      const date = await startOfDay();
      await expect(WAYS[way](database, date)).rejects.toMatchObject(REFUSED);
      await using chosen = withFormat();
      await WAYS[way](chosen, date);
      expect(await db.query('select id from session')).toHaveLength(1);
    },
  );
});

test('db.local refuses it too', async () => {
  await expect.poll(() => db.local?.all('select id from session')).toHaveLength(1);
  expect(() => db.local?.all(FIND, [PAST])).toThrow('write datetime(?)');
  expect(db.local?.all(FIND, [PAST], { dates: 'sqlite' })).toHaveLength(1);
});

test("dates: 'iso' binds an ISO string, and a refusal leaves the transaction open", async () => {
  const store = 'update session set expires = ? returning expires';
  const row = await db.transaction(async (tx) => {
    await expect(tx.first(store, [PAST])).rejects.toMatchObject(REFUSED);
    return await tx.first(store, [PAST], { dates: 'iso' });
  });
  expect(row?.expires).toBe(PAST.toISOString());
});

test('a statement is judged anew when its table has changed', async () => {
  const store = () => db.execute('insert into note (at) values (?)', [PAST]);
  await db.execute('create table note (at)');
  await store();
  await db.executeMultiple('drop table note; create table note (at default current_timestamp)');
  await expect(store()).rejects.toMatchObject(REFUSED);
  await db.executeMultiple('drop table note; create table note (at)');
  await expect(store()).resolves.toMatchObject({ rowsAffected: 1 });
});

test('other SQL is judged anew too, after a rollback and beside a temporary table', async () => {
  await using connection = await db.connection();
  let count = 0;
  const store = () => connection.execute(`insert into memo values (${count++}, ?)`, [PAST]);
  const timed = 'memo (id, at default (unixepoch()))';
  await connection.execute('create table memo (id, at)');
  for (const [change, undo] of [
    [['begin', 'drop table memo', `create table ${timed}`], 'rollback'],
    [[`create temp table ${timed}`], 'drop table temp.memo'],
  ] as const) {
    await store();
    for (const sql of change) await connection.execute(sql);
    await expect(store()).rejects.toThrow('write unixepoch(?)');
    await connection.execute(undo);
  }
  await store();
  await db.executeMultiple(`drop table memo; create table ${timed}`);
  await expect(store()).rejects.toThrow('write unixepoch(?)');
});

test('a Date in place of a day is refused, since it would miss that day in a column of days', async () => {
  const sql = "select * from (select '2020-01-01' as day) where day >= coalesce(?, date('now'))";
  await expect(db.query(sql, [PAST])).rejects.toThrow('write date(?) in place');
  expect(await db.query(sql, [PAST], { dates: 'iso' })).toHaveLength(0);
  expect(await db.query(sql.replace('?', 'date(?)'), [PAST])).toHaveLength(1);
});

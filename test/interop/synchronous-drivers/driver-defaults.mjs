// node driver-defaults.mjs: each adapter with `driverDefaults` must bind parameters as the driver that it replaces.
import { deepStrictEqual, ok } from 'node:assert';
import process from 'node:process';
import * as libsql from '@libsql/client/sqlite3';
import { PrismaBetterSqlite3 } from '@prisma/adapter-better-sqlite3';
import Database from 'better-sqlite3';
import createKnex from 'knex';
import { CompiledQuery, Kysely, SqliteDialect } from 'kysely';
import { connect } from 'quorate';
import { quorateConnector } from 'quorate/db0';
import { quorateClient } from 'quorate/knex';
import { QuorateDialect } from 'quorate/kysely';
import { createClient } from 'quorate/libsql';
import { PrismaQuorate } from 'quorate/prisma';
import { typeormDriver } from 'quorate/typeorm';
import { DataSource } from 'typeorm';

process.env.TZ = 'Asia/Kolkata';
const LOCAL = "datetime(1e9, 'unixepoch', 'localtime') AS local";
const VALUES = [
  0,
  100,
  -7,
  2.5,
  2 ** 31,
  2 ** 53,
  100n,
  Number.NaN,
  true,
  null,
  undefined,
  '100',
  new Date(100),
];
const FORMS = [
  (value) => ['?', [value]],
  (value) => ['?', [[value]]],
  (value) => ['?', [value, 1]],
  (value) => ['coalesce(?, ?)', [value]],
  (value) => [':a', [value]],
  (value) => ['? + :a', [value, { a: 1, unused: 2 }]],
];
const NAMED_FORMS = [
  (value) => [':a', { a: value, unused: 1 }],
  (value) => [':a + @a', { $a: value }],
  (value) => ['coalesce(:missing, :a)', Object.create({ a: value })],
  (value) => ['?1', { 1: value }],
];

const database = connect({ servers: [process.env.QUORATE_SERVERS], database: 'driver-defaults' });
const config = { database, driverDefaults: true };
const file = new Database(':memory:');

/** By name: the real driver, the adapter, how both run a query, and the forms of parameters to try. */
const TOOLS = {
  db0: [file, quorateConnector(config), (db, sql, args) => db.prepare(sql).all(...args)],
  knex: [
    createKnex({
      client: 'better-sqlite3',
      connection: { filename: ':memory:' },
      useNullAsDefault: true,
    }),
    createKnex({ client: quorateClient(config) }),
    (db, sql, args) => db.raw(sql, args),
  ],
  kysely: [
    new Kysely({ dialect: new SqliteDialect({ database: file }) }),
    new Kysely({ dialect: new QuorateDialect(config) }),
    (db, sql, args) => db.executeQuery(CompiledQuery.raw(sql, args)),
  ],
  prisma: [
    await new PrismaBetterSqlite3({ url: ':memory:' }).connect(),
    await new PrismaQuorate(config).connect(),
    (db, sql, args) =>
      db.queryRaw({ sql, args, argTypes: args.map(() => ({ scalarType: 'unknown' })) }),
  ],
  typeorm: [
    await new DataSource({ type: 'better-sqlite3', database: ':memory:' }).initialize(),
    await new DataSource({
      type: 'expo',
      database: 'app',
      driver: typeormDriver(config),
    }).initialize(),
    (db, sql, args) => db.query(sql, args),
  ],
};
for (const intMode of ['number', 'bigint', 'string']) {
  TOOLS[`libsql with ${intMode}`] = [
    libsql.createClient({ url: ':memory:', intMode }),
    createClient({ ...config, intMode }),
    async (db, sql, args) => (await db.execute({ sql, args })).rows,
    // libSQL ends the process for some values that are arrays or objects.
    [FORMS[0], ...FORMS.slice(2, 5), ...NAMED_FORMS],
  ];
}

for (const [name, [real, ours, query, forms = FORMS]] of Object.entries(TOOLS)) {
  let compared = 0;
  for (const [parameter, args] of forms.flatMap((form) => VALUES.map(form))) {
    const sql = `SELECT typeof(v) AS type, 1999 / v AS part, count(*) AS n, ${LOCAL} FROM (SELECT ${parameter} AS v)`;
    const on = async (db) => ({ name, sql, args, rows: await query(db, sql, args) });
    const expected = await on(real).catch(() => undefined);
    if (expected === undefined) continue;
    deepStrictEqual(await on(ours).catch(String), expected);
    compared++;
  }
  ok(compared > VALUES.length / 2, `${name} has refused most values`);
}

// Knex binds a Date as milliseconds, and every number sorts before the text of CURRENT_TIMESTAMP.
for (const db of TOOLS.knex.slice(0, 2)) {
  const tomorrow = new Date(Date.now() + 86_400_000);
  const isPast = (now) => db.raw('SELECT ? < ? AS past', [tomorrow, now]);
  deepStrictEqual(
    [await isPast(db.fn.now()), await isPast(new Date())],
    [[{ past: 1 }], [{ past: 0 }]],
  );
}

/** A copy that looks like an ORM's rebuild must not keep DROP TABLE from cascading. */
const ARCHIVING = [
  'CREATE TABLE team (id PRIMARY KEY)',
  'CREATE TABLE team_backup (id)',
  'CREATE TABLE member (team REFERENCES team ON DELETE CASCADE)',
  'INSERT INTO team VALUES (1)',
  'INSERT INTO member VALUES (1)',
  'INSERT INTO "team_backup" SELECT * FROM "team"',
  'DROP TABLE "team"',
];
for (const db of TOOLS.typeorm.slice(0, 2)) {
  for (const sql of ARCHIVING) await db.query(sql);
  deepStrictEqual(await db.query('SELECT * FROM member'), []);
}
for (const db of TOOLS.db0.slice(0, 2)) {
  await db.exec(`CREATE TABLE script (local); INSERT INTO script SELECT ${LOCAL}`);
  deepStrictEqual(await db.prepare('SELECT * FROM script').get(), { local: '2001-09-09 07:16:40' });
}
process.exit(0);

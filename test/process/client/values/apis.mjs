// Every API that binds parameters, in each way that it can run a statement. A way takes SQL and an array or object of
// values, and returns the first row. Prisma and TypeORM are represented by the calls that they make to their adapters.
import { DatabaseSync } from 'node:sqlite';
import { promisify } from 'node:util';
import BetterSqlite3 from 'better-sqlite3';
import { sql as template } from 'drizzle-orm';
import createKnex from 'knex';
import { CompiledQuery, Kysely } from 'kysely';
import Libsql from 'libsql';
import { quorateConnector } from 'quorate/db0';
import { drizzle } from 'quorate/drizzle';
import { quorateClient } from 'quorate/knex';
import { QuorateDialect } from 'quorate/kysely';
import { createClient } from 'quorate/libsql';
import { PrismaQuorate } from 'quorate/prisma';
import { sqlite3 } from 'quorate/sqlite3';
import { typeormDriver } from 'quorate/typeorm';
import registeredSqlite3 from 'sqlite3';

const TABLE = 'CREATE TABLE pair (a, b)';

async function firstOf(iterable) {
  for await (const item of iterable) return item;
}

const firstRow = ({ rows }) => rows[0];
const asList = (args) => (Array.isArray(args) ? args : [args]);

/** Returns the ways that `writes` can take, and those that only `reads` can. So do the functions below. */
function ownWays(db) {
  let keys = 0;
  const inTransaction = (mode) => (sql, args) =>
    db.transaction((tx) => tx.first(sql, args), { mode });
  return {
    writes: {
      execute: (sql, args) => db.execute(sql, args).then(firstRow),
      batch: async (sql, args) => firstRow((await db.batch([{ sql, args }]))[0]),
      prepared: (sql, args) => db.prepare(sql).first(args),
      idempotent: (sql, args) => db.first(sql, args, { key: `key-${++keys}` }),
      transaction: inTransaction('write'),
      concurrent: inTransaction('concurrent'),
    },
    reads: {
      stream: (sql, args) => firstOf(db.stream(sql, args)),
      live: async (sql, args) => (await firstOf(db.live(sql, args)))[0],
      ...(db.local && { local: (sql, args) => db.local.get(sql, args) }),
    },
  };
}

function db0Ways(config) {
  const connector = quorateConnector(config);
  return { writes: { all: async (sql, args) => (await connector.prepare(sql).all(args))[0] } };
}

function drizzleWays(config) {
  const db = drizzle(config);
  // Drizzle writes the placeholders itself.
  const built = (sql, args) =>
    template(sql.split('?'), ...args.map((value) => template.param(value)));
  return {
    writes: { get: (sql, args) => db.get(built(sql, args)) },
  };
}

function knexWays(config) {
  const knex = createKnex({ client: quorateClient(config) });
  return {
    writes: { raw: async (sql, args) => (await knex.raw(sql, args))[0] },
    reads: { stream: async (sql, args) => (await knex.raw(sql, args).stream().toArray())[0] },
  };
}

function kyselyWays(config) {
  const db = new Kysely({ dialect: new QuorateDialect(config) });
  const run = (on, sql, args) => on.executeQuery(CompiledQuery.raw(sql, args)).then(firstRow);
  return {
    writes: {
      query: (sql, args) => run(db, sql, args),
      transaction: (sql, args) => db.transaction().execute((tx) => run(tx, sql, args)),
    },
  };
}

function libsqlClientWays(config) {
  const client = createClient(config);
  return {
    writes: {
      execute: (sql, args) => client.execute(sql, args).then(firstRow),
      batch: async (sql, args) => firstRow((await client.batch([{ sql, args }], 'write'))[0]),
    },
  };
}

/** Prisma's code for a column of 64-bit integers, of which it takes the large ones as strings. */
const INT64 = 1;

async function prismaWays(config) {
  const adapter = await new PrismaQuorate(config).connect();
  const queryRaw = async (sql, args) => {
    const {
      rows: [[a, b]],
      columnTypes,
    } = await adapter.queryRaw({ sql, args, argTypes: [] });
    return { a: columnTypes[0] === INT64 ? BigInt(a) : a, b };
  };
  return { writes: { queryRaw } };
}

async function typeormWays(config) {
  const connection = await typeormDriver(config).openDatabaseAsync();
  const query = async (sql, args) => {
    const statement = await connection.prepareAsync(sql);
    const result = await statement.executeAsync(asList(args));
    return (await result.getAllAsync())[0];
  };
  return { writes: { query } };
}

function sqlite3Ways({ Database }) {
  const db = new Database('file.db');
  return {
    writes: { get: promisify(db.get.bind(db)) },
    reads: { each: promisify(db.each.bind(db)) },
  };
}

function synchronousWays(db, argumentsOf) {
  const get = (sql, args) => db.prepare(sql).get(...argumentsOf(args));
  const transaction = (sql, args) => {
    db.exec('BEGIN');
    try {
      return get(sql, args);
    } finally {
      db.exec('COMMIT');
    }
  };
  return { writes: { get, transaction } };
}

const ADAPTERS = {
  db0: db0Ways,
  Drizzle: drizzleWays,
  Knex: knexWays,
  Kysely: kyselyWays,
  'quorate/libsql': libsqlClientWays,
  Prisma: prismaWays,
  TypeORM: typeormWays,
  sqlite3: (config) => sqlite3Ways(sqlite3(config)),
};

/** Yields each API's ways with its name in the manual, where a dagger means `driverDefaults` or `quorate/register`. */
export async function* apis(embedded, connected) {
  await embedded.execute(TABLE);
  await connected.execute(TABLE);
  yield ['Quorate', ownWays(embedded)];
  yield ['Quorate', ownWays(connected)];
  for (const [name, waysOf] of Object.entries(ADAPTERS)) {
    yield [name, await waysOf({ database: embedded, settleOutcomes: false })];
    yield [name, await waysOf({ database: connected, settleOutcomes: true })];
    yield [`${name}†`, await waysOf({ database: embedded, driverDefaults: true })];
  }
  new BetterSqlite3('file.db').exec(TABLE);
  yield ['sqlite3†', sqlite3Ways(registeredSqlite3)];
  yield ['better-sqlite3', synchronousWays(new BetterSqlite3('file.db'), (args) => [args])];
  yield ['libsql', synchronousWays(new Libsql('file.db'), (args) => [args])];
  // An object in the first place would be taken for the named parameters.
  const afterNames = (args) => (Array.isArray(args) ? [{}, ...args] : [args]);
  yield ['node:sqlite', synchronousWays(new DatabaseSync('file.db'), afterNames)];
}

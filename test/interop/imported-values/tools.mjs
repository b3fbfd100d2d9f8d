// How each tool declares and writes each type of tables.ts: `there` on PostgreSQL, and `here` on Quorate.
// `value` makes the application's value from the generated one, `convert` is what the application must do to it for
// SQLite, and `store` is its answer to the import's question. `open` creates the tables, on PostgreSQL if it gets a `url`.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import pg from 'pg';

const type = (there, here = there, more = {}) => ({ there, here, ...more });
const TIME = { value: (iso) => new Date(iso), isTime: true };
const DAY = { isTime: true };
const MIDNIGHT = { value: (day) => new Date(`${day}T00:00`), isTime: true };
const BYTES = { value: (bytes) => Buffer.from(bytes) };
const CENTS = { store: 'x100', convert: (decimal) => Math.round(decimal * 100) };
const MOODS = ['sad', 'glad'];

async function execute({ url, database }, script) {
  if (url === undefined) return await database.executeMultiple(script);
  const client = new pg.Client(url);
  await client.connect();
  await client.query(`create type mood as enum ('sad', 'glad'); ${script}`);
  await client.end();
}

/** Creates the tables of a tool whose migrations are SQL files. */
function createTables(tables, place, typeOf) {
  const id = place.url ? 'serial primary key' : 'integer primary key autoincrement';
  const statements = tables.map((table) => {
    const columns = table.columns.map((column) => `, "${column.name}" ${typeOf(column)}`);
    return `create table "${table.name}" (id ${id}, label text${columns.join('')});`;
  });
  return execute(place, statements.join('\n'));
}

const byName = (items, make) => Object.fromEntries(items.map((item) => [item.name, make(item)]));

const prisma = {
  // Prisma 7 takes the server's wall clock for UTC.
  zone: 'server',
  // A field's type, its attribute on PostgreSQL, and the type that Prisma Migrate declares.
  types: {
    text: type(['String', '', 'TEXT']),
    uuid: type(['String', '@db.Uuid', 'UUID'], ['String', '', 'TEXT']),
    enum: type(['mood', '', 'mood'], ['mood', '', 'TEXT']),
    integer: type(['Int', '', 'INTEGER']),
    bigint: type(['BigInt', '', 'BIGINT'], undefined, { value: BigInt }),
    float: type(['Float', '', 'DOUBLE PRECISION'], ['Float', '', 'REAL']),
    decimal: type(['Decimal', '', 'DECIMAL(65,30)'], ['Decimal', '', 'DECIMAL']),
    boolean: type(['Boolean', '', 'BOOLEAN']),
    json: type(['Json', '@db.Json', 'JSON'], ['Json', '', 'JSONB']),
    jsonb: type(['Json', '', 'JSONB']),
    bytes: type(['Bytes', '', 'BYTEA'], ['Bytes', '', 'BLOB'], BYTES),
    instant: type(
      ['DateTime', '@db.Timestamptz', 'TIMESTAMPTZ'],
      ['DateTime', '', 'DATETIME'],
      TIME,
    ),
    local: type(['DateTime', '', 'TIMESTAMP(3)'], ['DateTime', '', 'DATETIME'], TIME),
    day: type(['DateTime', '@db.Date', 'DATE'], ['DateTime', '', 'DATETIME'], TIME),
    clock: type(['DateTime', '@db.Time', 'TIME'], ['DateTime', '', 'DATETIME'], {
      value: (clock) => new Date(`1970-01-01T${clock}Z`),
      isTime: true,
    }),
    texts: type(['String[]', '', 'TEXT[]'], ['Json', '', 'JSONB']),
    integers: type(['Int[]', '', 'INTEGER[]'], ['Json', '', 'JSONB']),
  },
  async open(tables, place) {
    const { url, database, seed } = place;
    const side = url ? 'there' : 'here';
    const folder = `prisma-${side}-${seed}`;
    const models = tables.map((table) => {
      const fields = table.columns.map(({ name, [side]: [field, attribute] }) => {
        return `${name} ${field}${field.endsWith('[]') ? '' : '?'} ${attribute}`;
      });
      const lines = ['id Int @id @default(autoincrement())', 'label String', ...fields];
      return `model ${table.name} {\n${lines.join('\n')}\n}`;
    });
    if (!existsSync(folder)) {
      const schema = [
        'generator client {\nprovider = "prisma-client-js"\noutput = "generated"\n}',
        `datasource db {\nprovider = "${url ? 'postgresql' : 'sqlite'}"\n}`,
        `enum mood {\n${MOODS.join('\n')}\n}`,
        ...models,
      ];
      mkdirSync(folder);
      writeFileSync(`${folder}/schema.prisma`, schema.join('\n'));
      const program = 'node_modules/prisma/build/index.js';
      execFileSync(process.execPath, [program, 'generate', '--schema', `${folder}/schema.prisma`]);
    }
    await createTables(tables, place, (column) => column[side][2]);
    const { PrismaPg } = await import('@prisma/adapter-pg');
    const { prismaClient } = await import('quorate/prisma');
    const { PrismaClient } = await import(`./${folder}/generated/index.js`);
    const db = url
      ? new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) })
      : prismaClient(PrismaClient, { database });
    return {
      add: (table, data) => db[table].create({ data }),
      all: (table) => db[table].findMany({ orderBy: { id: 'asc' } }),
      since: (table, column, gte) => db[table].count({ where: { [column]: { gte } } }),
    };
  },
};

const typeorm = {
  types: {
    text: type({ type: 'text' }),
    uuid: type({ type: 'uuid' }),
    enum: type({ type: 'simple-enum', enum: MOODS }),
    integer: type({ type: Number }),
    bigint: type({ type: 'bigint' }),
    float: type({ type: 'double precision' }),
    decimal: type({ type: 'decimal', precision: 14, scale: 2 }),
    cents: type({ type: 'decimal', precision: 14, scale: 2 }, { type: 'integer' }, CENTS),
    boolean: type({ type: Boolean }),
    json: type({ type: 'json' }),
    jsonb: type({ type: 'jsonb' }, { type: 'simple-json' }),
    bytes: type({ type: 'bytea' }, { type: 'blob' }, BYTES),
    instant: type({ type: 'timestamptz' }, { type: 'datetime' }, TIME),
    local: type({ type: Date }, undefined, TIME),
    day: type({ type: 'date' }, undefined, DAY),
    clock: type({ type: 'time' }, undefined, DAY),
    texts: type({ type: 'text', array: true }, { type: 'simple-json' }, { store: 'json' }),
    words: type({ type: 'text', array: true }, { type: 'simple-array' }, { store: 'commas' }),
    integers: type({ type: 'int', array: true }, { type: 'simple-array' }, { store: 'commas' }),
  },
  async open(tables, { url, database }) {
    const { DataSource, EntitySchema, MoreThanOrEqual } = await import('typeorm');
    const { typeormDriver } = await import('quorate/typeorm');
    const entities = tables.map(({ name, columns }) => {
      const id = { type: Number, primary: true, generated: true };
      const own = byName(columns, ({ there, here }) => ({
        ...(url ? there : here),
        nullable: true,
      }));
      return new EntitySchema({
        name,
        tableName: name,
        columns: { id, label: { type: String }, ...own },
      });
    });
    const connection = url
      ? { type: 'postgres', url }
      : { type: 'expo', database: 'app', driver: typeormDriver({ database }) };
    const source = new DataSource({ ...connection, entities, synchronize: true });
    const { manager } = await source.initialize();
    return {
      add: (table, object) => manager.insert(table, object),
      all: (table) => manager.find(table, { order: { id: 'ASC' } }),
      since: (table, column, from) => manager.countBy(table, { [column]: MoreThanOrEqual(from) }),
    };
  },
};

const sequelize = {
  types: {
    text: type((types) => types.TEXT),
    uuid: type((types) => types.UUID),
    enum: type((types) => types.ENUM(...MOODS)),
    integer: type((types) => types.INTEGER),
    bigint: type((types) => types.BIGINT),
    float: type((types) => types.DOUBLE),
    decimal: type((types) => types.DECIMAL(14, 2)),
    boolean: type((types) => types.BOOLEAN),
    json: type((types) => types.JSON),
    jsonb: type(
      (types) => types.JSONB,
      (types) => types.JSON,
    ),
    bytes: type((types) => types.BLOB, undefined, BYTES),
    instant: type((types) => types.DATE, undefined, TIME),
    day: type((types) => types.DATEONLY, undefined, DAY),
    clock: type((types) => types.TIME, undefined, DAY),
    texts: type(
      (types) => types.ARRAY(types.TEXT),
      (types) => types.JSON,
    ),
    integers: type(
      (types) => types.ARRAY(types.INTEGER),
      (types) => types.JSON,
    ),
  },
  async open(tables, { url, database }) {
    const { DataTypes, Op, Sequelize } = await import('sequelize');
    const { sequelizeOptions } = await import('quorate/sequelize');
    const common = { logging: false, define: { freezeTableName: true, timestamps: false } };
    const db = url
      ? new Sequelize(url, common)
      : new Sequelize({ ...common, ...sequelizeOptions({ database }) });
    const models = byName(tables, ({ name, columns }) => {
      const own = byName(columns, ({ there, here }) => (url ? there : here)(DataTypes));
      return db.define(name, { label: DataTypes.TEXT, ...own });
    });
    await db.sync();
    return {
      add: (table, object) => models[table].create(object),
      all: async (table) =>
        (await models[table].findAll({ order: ['id'] })).map((row) => row.get()),
      since: (table, column, from) =>
        models[table].count({ where: { [column]: { [Op.gte]: from } } }),
    };
  },
};

const AS_JSON = ['text', { mode: 'json' }];
const ZONED = ['timestamp', { withTimezone: true }];

const drizzle = {
  // The name of a column's builder and its options. `[]` makes an array.
  types: {
    text: type(['text']),
    uuid: type(['uuid'], ['text']),
    enum: type(['mood'], ['text', { enum: MOODS }]),
    integer: type(['integer']),
    bigint: type(['bigint', { mode: 'bigint' }], ['blob', { mode: 'bigint' }], { value: BigInt }),
    float: type(['doublePrecision'], ['real']),
    decimal: type(['numeric']),
    cents: type(['numeric', { precision: 14, scale: 2 }], ['integer'], CENTS),
    boolean: type(['boolean'], ['integer', { mode: 'boolean' }]),
    json: type(['json'], ['blob', { mode: 'json' }]),
    jsonb: type(['jsonb'], AS_JSON),
    bytes: type(['bytea'], ['blob', { mode: 'buffer' }], BYTES),
    instant: type(ZONED, ['integer', { mode: 'timestamp_ms' }], { ...TIME, store: 'ms' }),
    seconds: type(ZONED, ['integer', { mode: 'timestamp' }], {
      value: TIME.value,
      store: 'seconds',
    }),
    local: type(['timestamp'], ['integer', { mode: 'timestamp_ms' }], { ...TIME, store: 'ms' }),
    day: type(['date'], ['text'], DAY),
    midnight: type(['date', { mode: 'date' }], ['integer', { mode: 'timestamp' }], {
      ...TIME,
      store: 'seconds',
    }),
    clock: type(['time'], ['text'], DAY),
    texts: type(['text[]'], AS_JSON),
    integers: type(['integer[]'], AS_JSON),
  },
  async open(tables, place) {
    const { url, database } = place;
    const { gte } = await import('drizzle-orm');
    const { drizzle: open } = await import(url ? 'drizzle-orm/node-postgres' : 'quorate/drizzle');
    const core = await import(url ? 'drizzle-orm/pg-core' : 'drizzle-orm/sqlite-core');
    const { integer, text, serial = integer, pgTable = core.sqliteTable } = core;
    const bytea = core.customType({ dataType: () => 'bytea' });
    const builders = { ...core, bytea, mood: core.pgEnum?.('mood', MOODS) };
    const columnOf = ({ name, there, here }) => {
      const [builder, options] = url ? there : here;
      const column = builders[builder.replace('[]', '')](name, options);
      return builder.endsWith('[]') ? column.array() : column;
    };
    const models = byName(tables, ({ name, columns }) =>
      pgTable(name, { id: serial().primaryKey(), label: text(), ...byName(columns, columnOf) }),
    );
    await createTables(tables, place, (column) =>
      pgTable('t', { only: columnOf(column) }).only.getSQLType(),
    );
    const db = open(url ?? { database });
    return {
      add: (table, object) => db.insert(models[table]).values(object),
      all: (table) => db.select().from(models[table]).orderBy(models[table].id),
      since: (table, column, from) => db.$count(models[table], gte(models[table][column], from)),
    };
  },
};

/** Knex and Kysely pass values to the driver as they are. */
const STRINGIFIED = { value: (value) => JSON.stringify(value) };
const LIST = { convert: (value) => JSON.stringify(value) };

const knex = {
  // The name of a column's builder, and its further arguments.
  types: {
    text: type(['text']),
    uuid: type(['uuid']),
    enum: type(['enum', MOODS]),
    integer: type(['integer']),
    bigint: type(['bigInteger']),
    float: type(['double']),
    decimal: type(['decimal', 14, 2]),
    cents: type(['decimal', 14, 2], ['integer'], CENTS),
    boolean: type(['boolean']),
    json: type(['json'], undefined, STRINGIFIED),
    jsonb: type(['jsonb'], undefined, STRINGIFIED),
    bytes: type(['binary'], undefined, BYTES),
    instant: type(['timestamp'], undefined, TIME),
    local: type(['timestamp', { useTz: false }], undefined, TIME),
    day: type(['date'], undefined, { ...DAY, store: 'text' }),
    midnight: type(['date'], undefined, { ...MIDNIGHT, store: 'ms' }),
    clock: type(['time'], undefined, DAY),
    texts: type(['specificType', 'text[]'], ['json'], LIST),
    integers: type(['specificType', 'integer[]'], ['json'], LIST),
  },
  async open(tables, { url, database }) {
    const { default: open } = await import('knex');
    const { quorateClient } = await import('quorate/knex');
    const db = open(
      url ? { client: 'pg', connection: url } : { client: quorateClient({ database }) },
    );
    for (const table of tables) {
      await db.schema.createTable(table.name, (builders) => {
        builders.increments();
        builders.text('label');
        for (const { name, there, here } of table.columns) {
          const [builder, ...args] = url ? there : here;
          builders[builder](name, ...args);
        }
      });
    }
    return {
      add: (table, object) => db(table).insert(object),
      all: (table) => db(table).orderBy('id'),
      since: async (table, column, from) => (await db(table).where(column, '>=', from)).length,
    };
  },
};

const kysely = {
  // Quorate's tables come from --print-schema.
  usesBaseline: true,
  types: {
    text: type('text'),
    uuid: type('uuid'),
    enum: type('mood'),
    integer: type('integer'),
    bigint: type('bigint', undefined, { value: BigInt }),
    float: type('float8'),
    decimal: type('numeric(14,2)', undefined, { store: 'text' }),
    cents: type('numeric(14,2)', undefined, CENTS),
    boolean: type('boolean'),
    json: type('json', undefined, STRINGIFIED),
    jsonb: type('jsonb', undefined, STRINGIFIED),
    bytes: type('bytea', undefined, BYTES),
    instant: type('timestamptz', undefined, TIME),
    local: type('timestamp', undefined, TIME),
    day: type('date', undefined, { ...DAY, store: 'text' }),
    midnight: type('date', undefined, { ...MIDNIGHT, store: 'iso' }),
    clock: type('time', undefined, DAY),
    texts: type('text[]', undefined, LIST),
    integers: type('integer[]', undefined, LIST),
  },
  async open(tables, place) {
    const { url, database, baseline } = place;
    const { Kysely, PostgresDialect } = await import('kysely');
    const { QuorateDialect } = await import('quorate/kysely');
    await (url ? createTables(tables, place, ({ there }) => there) : execute(place, baseline));
    const dialect = url
      ? new PostgresDialect({ pool: new pg.Pool({ connectionString: url }) })
      : new QuorateDialect({ database });
    const db = new Kysely({ dialect });
    const from = (table) => db.selectFrom(table).selectAll();
    return {
      add: (table, object) => db.insertInto(table).values(object).execute(),
      all: (table) => from(table).orderBy('id').execute(),
      since: async (table, column, value) =>
        (await from(table).where(column, '>=', value).execute()).length,
    };
  },
};

export const TOOLS = { prisma, typeorm, sequelize, drizzle, knex, kysely };

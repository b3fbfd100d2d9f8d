// The JavaScript and TypeScript samples of the manual, and the surroundings of those that are not whole programs.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { GENERATED_PART } from '../../docs/reference/markdown.js';
import { slug } from '../../docs/slug.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const { devDependencies } = JSON.parse(read('package.json'));
const HEADING_OR_CODE = /^(#+) (.*)$|^```(\w*)\n([\s\S]*?)^```/gm;
const PACKAGE =
  /from '(?!node:)(@[\w-]+\/[\w.-]+|[\w-][\w.-]*)(?:\/[^']*)?'|^import '([^.'][^']*)'/gm;

/**
 * Samples that other tests run: `runFirstHour`, statement-channel.test.ts and production.test.ts in test/process, and
 * substring-search.test.ts and prisma-workflow.test.ts in test/interop.
 */
const TESTED_ELSEWHERE = ['first-hour', 'tracing', 'production', 'substring-search'];

/** Packages of the samples, in the versions that the pages name. */
const VERSIONS = {
  ...devDependencies,
  '@libsql/client': '0.18.0',
  '@mikro-orm/sql': '7.3.1',
  '@nestjs/common': '12.9.0',
  '@nestjs/core': '12.9.0',
  '@nestjs/typeorm': '12.0.4',
  '@prisma/client': '7.10.1',
  'better-auth': '1.7.33',
  'drizzle-kit': '0.31.11',
  objection: '4.4.6',
  prisma: '7.10.1',
  'reflect-metadata': '0.2.2',
  sequelize: '6.37.8',
  sqlite3: '6.0.1',
  typeorm: '1.1.4',
};

const START = `import * as quorate from 'quorate';
const node = await quorate.startNode({ temporary: true });
const db = node.database('app');
`;
const USERS = 'CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT NOT NULL)';
const MIGRATIONS = `import { defineMigrations, sqlMigration } from 'quorate';
const migrations = defineMigrations({ entries: [sqlMigration('0040_orders', 'create table orders (id integer primary key)')] });
`;

/** Samples that wait for changes end at the first one. */
const ITEMS = `${START}await db.execute('CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT)');
await db.execute("INSERT INTO item VALUES (1, 'lamp')");
`;
const CHANGE_LATER = `setTimeout(() => db.execute("UPDATE item SET name = 'candle'"), 300);
`;

const LOST_COMMIT = `await db.raw('create table item (name not null)');
  const trx = await db.transaction();
  await trx.raw('insert or rollback into item values (null)').catch(() => undefined);
  await require('node:assert').rejects(trx.commit());`;

const TRANSFER = {
  before: `${START}await db.execute('CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER)');
    await db.execute('INSERT INTO account VALUES (1, 100), (2, 100)');`,
  after: `const { balances } = await db.first('SELECT group_concat(balance) AS balances FROM account');
    if (balances !== '90,110') throw new Error(balances);`,
};

const replacedClient = (client, settings, check = LOST_COMMIT) => ({
  file: 'replaced.cjs',
  packages: ['knex'],
  files: { 'sample.js': "import './replaced.cjs';" },
  after: `const { startNode } = require('quorate');
    void (async () => {
      const node = await startNode({ temporary: true, address: '127.0.0.1:9001' });
      const db = require('knex')({ useNullAsDefault: true, ...${settings}, client: '${client}' });
      const [row] = await db.raw('select 7 as seven');
      if (row.seven !== 7) throw new Error('another row');
      ${check}
      await db.destroy();
      await database.close();
      await node.close();
    })();`,
});

const NOTES =
  'CREATE TABLE note (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT NOT NULL) STRICT;';
const NOTE = "const NOTE = { text: 'hello' };";
const MIGRATION = { 'migrations/0001_note.sql': NOTES };
const READ_NOTES = "await database.query('SELECT id FROM note'); await database.close();";
const SIGN_UP =
  "await auth.api.signUpEmail({ body: { name: 'Ada', email: 'ada@example.com', password: 'a long password' } });";
const FRAMEWORKS = 'docs/integrations/frameworks.md';
const [OPEN] = blocks(`${FRAMEWORKS}#builds-that-run-your-modules`, 'js');

/** The reader's own files beside the set-up of each ORM. */
const PROJECTS = {
  drizzle: {
    'drizzle/meta/_journal.json':
      '{"version":"7","dialect":"sqlite","entries":[{"idx":0,"version":"6","when":1,"tag":"0000_note"}]}',
    'drizzle/0000_note.sql': NOTES,
    'schema.ts': blocks('docs/integrations/drizzle.md', 'ts')[1],
  },
  knex: MIGRATION,
  kysely: {
    ...MIGRATION,
    'tables.ts': blocks('docs/integrations/kysely.md', 'ts')[1],
  },
  prisma: {
    'prisma/schema.prisma': blocks('docs/integrations/prisma.md', 'prisma')[0],
    'prisma.config.ts': blocks('docs/integrations/prisma.md#generate-the-client', 'ts')[0],
    // `migrate dev` would write this file, with a program that Prisma fetches from its server.
    'prisma/migrations/20261220090000_first/migration.sql': NOTES,
  },
  sequelize: MIGRATION,
  typeorm: {
    ...MIGRATION,
    'entities.ts': blocks('docs/integrations/typeorm.md', 'ts')[1],
  },
};

const firstBlockOf = (orm) => blocks(`docs/integrations/${orm}.md`, 'ts')[0];

/** The helper `transaction`, which a page adds to its set-up. */
const retriesOf = (orm) =>
  blocks(`docs/integrations/${orm}.md#retry-after-a-failover`, 'ts').join('');

/** For that helper. The sample of the set-up uses it. */
const afterSetUp = (orm) => ({
  files: PROJECTS[orm],
  before: firstBlockOf(orm),
  after: 'await database.close();',
});

/** Saves the set-up of an ORM and its helper as `db.ts`, which `use` imports to write a `NOTE`. */
const setUp = (orm, use) => ({
  file: 'db.ts',
  after: retriesOf(orm),
  files: {
    ...PROJECTS[orm],
    'sample.ts': `import { database, db, transaction } from './db.js'; ${NOTE} ${use} await database.close();`,
  },
});

/** Returns a reader's files once the set-up of an ORM is saved. */
const projectOf = (orm) => ({
  ...PROJECTS[orm],
  'db.ts': firstBlockOf(orm),
});

/** For a sample that imports the set-up of an ORM, and leaves its database open. */
const besideSetUp = (orm, use, files = {}) => ({
  files: { ...projectOf(orm), ...files },
  after: `import { database } from './db.js'; ${NOTE} ${use} await database.close();`,
});

/**
 * What a reader of the page already has: the code `before` and `after` a sample, `files` beside it, `packages` that no
 * line imports, and a `command` of such a package that was run. Samples that are not listed are whole programs.
 */
const SURROUNDINGS = {
  README: { files: { 'migrations/0001_users.sql': USERS } },
  'transactions-tune-the-default-mode-with-pipelined': {
    before: "import { openDatabase } from 'quorate';",
    after: "await db.transaction((tx) => tx.execute('CREATE TABLE t (x)')); await db.close();",
  },
  'consistency-synchronous-reads': {
    // A node learns the age of its copy from the first heartbeat.
    before: `${START}await db.execute('${USERS}');
      while (db.local?.snapshot((reader) => reader.state.ageMs) === Infinity) await new Promise(setImmediate);`,
    after: "if (report === undefined) throw new Error('no local reads');",
  },
  'consistency-when-to-choose-lease-reads': {
    before: "import { openDatabase } from 'quorate';",
    after: "await db.query('SELECT 1'); await db.close();",
  },
  'concepts-without-a-node': {
    before: `import { startNode } from 'quorate';
      const node = await startNode({ dir: 'data', address: '127.0.0.1:9001' });
      await node.ready();
      await node.database('app').execute('${USERS}');`,
    after: `await node.close();
      if (user?.name !== 'Grace') throw new Error('another user');`,
  },
  'replicas-start-a-replica': {
    before: `import * as quorate from 'quorate';
      const member = await quorate.startNode({ dir: 'data', address: '127.0.0.1:9001' });
      await member.ready();
      await member.database('app').execute('${USERS}');`,
    after: 'await member.close();',
  },
  'capacity-compressible-data-on-several-members': {
    before: `import { startNode } from 'quorate';
      const node = await startNode({ dir: 'data', address: '127.0.0.1:9001' });
      await node.ready();`,
    after: `await node.close();
      if (space?.limitBytes === undefined) throw new Error('no limit');`,
  },
  idempotency: {
    before: `${START}await db.execute('CREATE TABLE payment (id INTEGER PRIMARY KEY, order_id TEXT, amount INTEGER)');`,
    after: "if (payment.id !== 1) throw new Error('another payment');",
  },
  locks: {
    before: `${ITEMS}await db.execute('CREATE TABLE report (items INTEGER)');`,
  },
  jobs: {
    // An earlier release has run the job on another schedule. So the sample has missed a time, and runs at once.
    before: `${START}await db.execute('CREATE TABLE report (due TEXT)');
      let earlier;
      await new Promise((ran) => (earlier = db.once('nightly report', { every: '365d' }, async () => ran())));
      await earlier.close();`,
    after: `while ((await db.query('SELECT due FROM report')).length === 0);
      await job.close();`,
  },
  queues: {
    before: `${START}await db.execute('CREATE TABLE purchase (item TEXT)');
      const sent: unknown[] = [];
      const send = async (...mail: unknown[]) => sent.push(mail);`,
    after: `await worker.drain();
      await worker.close();
      if (sent.length !== 1) throw new Error('no mail');`,
  },
  'queues-write-exactly-once': {
    before: `${START}await db.executeMultiple('CREATE TABLE account (id, balance); INSERT INTO account VALUES (1, 0)');`,
    after: `await credits.add({ account: 1, amount: 5 });
      await worker.drain();
      await worker.close();
      if ((await db.first('SELECT balance FROM account'))?.balance !== 5) throw new Error('no credit');`,
  },
  'queues-test-a-handler': {
    before: START,
    after: "if (sent.length !== 1) throw new Error('no mail');",
  },
  'queues-inspect-retry-and-delete-jobs': { before: START },
  'queues-backups-copies-and-tenants': {
    before: `${START}await db.queue('mail').add(1);`,
    after: "if ((await db.queues()).length > 0) throw new Error('a job is left');",
  },
  queries: { after: "if (recent.length !== 1) throw new Error('the new item is missing');" },
  'names-and-search-add-a-search-box': {
    before: `${START}await db.executeMultiple(${JSON.stringify(blocks('docs/build/names-and-search.md#add-a-search-box', 'sql').join(''))});
      await db.execute("INSERT INTO shop (name, address) VALUES ('Łódź', 'Große Straße')");`,
    after:
      "if ((await db.query(SEARCH, [searchQuery('lodz')])).length !== 1) throw new Error('no shop');",
  },
  transactions: TRANSFER,
  'concurrent-transactions': TRANSFER,
  'http-concurrent-transactions': {
    before: `import { createClient } from '@libsql/client/web';
      ${TRANSFER.before.replace('temporary: true', "dir: 'data', address: '127.0.0.1:9001', http: { address: '127.0.0.1:8080' }")}
      const client = createClient({ url: 'http://127.0.0.1:8080/app/' });`,
    after: `${TRANSFER.after} client.close(); await node.close();`,
  },
  'transactions-several-statements-in-one-round-trip': TRANSFER,
  consistency: { before: ITEMS },
  'live-queries-change-notifications': {
    before: `${ITEMS}${CHANGE_LATER}const cache = { clear: () => process.exit() };`,
  },
  'live-queries': {
    before: `${ITEMS}${CHANGE_LATER}const browsers = [{ send: (text) => text.includes('candle') && process.exit() }];`,
  },
  'change-feeds': {
    before: `${ITEMS}const large = 'candle'.repeat(200_000);
      const search = {
        last: async () => 0,
        setLast: async () => undefined,
        clear: async () => undefined,
        remove: async () => undefined,
        put: async ({ name }) => {
          if (name === 'lamp') await db.execute('UPDATE item SET name = ?', [large]);
          else process.exit(name === large ? 0 : 1);
        },
      };`,
  },
  'open-database': { files: MIGRATION, after: READ_NOTES },
  frameworks: { files: MIGRATION, after: READ_NOTES },
  'frameworks-nextjs': {
    // Only bundlers find './db'.
    file: 'entry.js',
    packages: ['rolldown'],
    command: 'rolldown entry.js --platform node --external quorate --dir built'.split(' '),
    files: {
      ...MIGRATION,
      'db.ts': blocks(FRAMEWORKS, 'ts')[0],
      'sample.js': "import './built/entry.js';",
    },
    after: `process.env.NEXT_RUNTIME = 'nodejs';
      await register();
      const { database } = await import('./db');
      ${READ_NOTES}`,
  },
  'frameworks-builds-that-run-your-modules': {
    files: MIGRATION,
    after: `const database = await open(); ${READ_NOTES}`,
  },
  'frameworks-nuxt-nitro-and-db0': {
    file: 'plugins/database.js',
    files: { ...MIGRATION, 'utils/db.js': OPEN, 'sample.js': "import './plugins/database.js';" },
    after: `startDatabase(); const database = await open(); ${READ_NOTES}`,
  },
  'frameworks-nuxt-nitro-and-db0-2': {
    files: { ...MIGRATION, 'db.js': OPEN },
    after: `const [row] = await sql\`SELECT \${7} AS seven\`;
      if (row.seven !== 7) throw new Error('another row');
      await (await open()).close();`,
  },
  'frameworks-sveltekit': {
    files: {
      ...MIGRATION,
      'lib/server/db.js': OPEN,
      'node_modules/$app/package.json': '{ "exports": { "./*": "./environment.mjs" } }',
      'node_modules/$app/environment.mjs': 'export const building = false;',
    },
    after: "await init(); process.emit('sveltekit:shutdown');",
  },
  'frameworks-nestjs': {
    files: MIGRATION,
    after: `import { NestFactory } from '@nestjs/core';
      const app = await NestFactory.createApplicationContext(DatabaseModule, { logger: false });
      await app.get(Quorate).database.query('SELECT 1');
      await app.close();`,
  },
  http: {
    before: `import { startNode } from 'quorate';
      const node = await startNode({ dir: 'data', address: '127.0.0.1:9001', http: { address: '127.0.0.1:8080' } });
      await node.ready();`,
    after: 'db.close(); await node.close();',
  },
  'import-migrations-folders-with-modules': {
    files: {
      'migrations/0001_user.mjs': `export const up = (db) =>
        db.schema.createTable('user').addColumn('id', 'integer', (it) => it.primaryKey()).execute();`,
    },
    after: "await db.query('SELECT id FROM user'); await db.close();",
  },
  'write-and-deploy': {
    files: MIGRATION,
    after: "await db.query('SELECT id FROM note'); await db.close();",
  },
  'write-and-deploy-with-startnode-or-connect': {
    files: MIGRATION,
    after: "await db.query('SELECT id FROM note'); await node.close();",
  },
  'development-seed-data-and-test-databases': {
    before: `${MIGRATIONS}import { startNode } from 'quorate';
      const node = await startNode({ temporary: true });
      const number = 1;`,
    after: "await db.query('SELECT id FROM orders');",
  },
  'migrations-in-code-squash-old-migrations': { before: MIGRATIONS },
  'migrations-in-code-hooks-and-tasks': {
    before: `import { defineMigrations, nodeTask, sqlMigration, startNode } from 'quorate';
      const node = await startNode({ temporary: true });
      const done: string[] = [];
      const [backup, rebuildCache] = ['backup', 'cache'].map((name) => async (_signal: AbortSignal) => void done.push(name));
      const [announce, beforeAll, afterAll, onReady] = ['after', 'beforeAll', 'afterAll', 'onReady'].map((name) => () => void done.push(name));`,
    after: 'await db.schema?.ready(); console.log(done);',
  },
  drizzle: {
    ...setUp(
      'drizzle',
      "import { note } from './schema.js'; await transaction((tx) => tx.insert(note).values(NOTE));",
    ),
    packages: ['drizzle-orm'],
  },
  'drizzle-migrations-and-drizzle-kit': {
    file: 'drizzle.config.ts',
    files: { 'sample.js': "import './drizzle.config.js';" },
    packages: ['@libsql/client'],
  },
  'drizzle-live-queries': {
    ...besideSetUp(
      'drizzle',
      `const errors: unknown[] = [];
      console.error = (error) => errors.push(error);
      const events = (await app.request('/notes')).body?.pipeThrough(new TextDecoderStream()).getReader();
      await events?.read();
      await db.insert(note).values(NOTE);
      if (!(await events?.read())?.value?.includes('hello')) throw new Error('the note is missing');
      await events?.cancel();
      await db.$client.query('SELECT 1');
      if (errors.length > 0) throw errors[0];`,
    ),
    before: `import { Hono } from 'hono';
      import { streamSSE } from 'hono/streaming';
      import { db } from './db.js';
      import { note } from './schema.js';
      const app = new Hono();`,
  },
  'drizzle-better-auth': besideSetUp('drizzle', SIGN_UP, {
    'drizzle/0000_note.sql': `CREATE TABLE user (id, createdAt, updatedAt, name, email, emailVerified, image);
      CREATE TABLE session (id, createdAt, updatedAt, userId, token, expiresAt, ipAddress, userAgent);
      CREATE TABLE account (id, createdAt, updatedAt, userId, accountId, providerId, password, scope,
        idToken, accessToken, refreshToken, accessTokenExpiresAt, refreshTokenExpiresAt);
      CREATE TABLE verification (id, createdAt, updatedAt, identifier, value, expiresAt);`,
    'schema.ts': `import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
      const time = () => integer({ mode: 'timestamp_ms' });
      const common = () => ({ id: text().primaryKey(), createdAt: time(), updatedAt: time() });
      export const user = sqliteTable('user', { ...common(), name: text(), email: text(), emailVerified: integer({ mode: 'boolean' }), image: text() });
      export const session = sqliteTable('session', { ...common(), userId: text(), token: text(), expiresAt: time(), ipAddress: text(), userAgent: text() });
      export const account = sqliteTable('account', { ...common(), userId: text(), accountId: text(), providerId: text(), password: text(), scope: text(),
        idToken: text(), accessToken: text(), refreshToken: text(), accessTokenExpiresAt: time(), refreshTokenExpiresAt: time() });
      export const verification = sqliteTable('verification', { ...common(), identifier: text(), value: text(), expiresAt: time() });`,
  }),
  kysely: setUp(
    'kysely',
    "await transaction((trx) => trx.insertInto('note').values(NOTE).execute());",
  ),
  'kysely-mikroorm': {
    files: {
      ...projectOf('kysely'),
      'entities.js': `import { defineEntity, p } from '@mikro-orm/sql';
      export const entities = [defineEntity({ name: 'Note', properties: { id: p.integer().primary(), text: p.string() } })];`,
    },
    after: `${NOTE} await orm.em.fork().insert('Note', NOTE); await database.close();`,
  },
  'kysely-better-auth': {
    files: projectOf('kysely'),
    after: `import { getMigrations } from 'better-auth/db/migration';
    await database.executeMultiple(await (await getMigrations(auth.options)).compileMigrations());
    ${SIGN_UP} await database.close();`,
  },
  knex: setUp('knex', "await transaction((trx) => trx('note').insert(NOTE));"),
  'knex-objection': besideSetUp(
    'knex',
    `class Note extends Model { static tableName = 'note'; }
    await db.transaction((trx) => Note.query(trx).insertAndFetch(NOTE));
    await db.destroy();`,
  ),
  prisma: {
    ...setUp('prisma', 'await transaction((tx) => tx.note.create({ data: NOTE }));'),
    packages: ['prisma', '@prisma/client'],
    command: ['prisma', 'generate'],
  },
  sequelize: setUp(
    'sequelize',
    "await transaction((transaction) => db.query('select id from note', { transaction }));",
  ),
  typeorm: setUp('typeorm', "await transaction((manager) => manager.save('Note', NOTE));"),
  'drizzle-retry-after-a-failover': afterSetUp('drizzle'),
  'kysely-retry-after-a-failover': afterSetUp('kysely'),
  'knex-retry-after-a-failover': afterSetUp('knex'),
  'prisma-retry-after-a-failover': { ...afterSetUp('prisma'), command: ['prisma', 'generate'] },
  'sequelize-retry-after-a-failover': afterSetUp('sequelize'),
  'typeorm-retry-after-a-failover': afterSetUp('typeorm'),
  'drizzle-read-and-write': { files: projectOf('drizzle') },
  'knex-read-and-write': { files: projectOf('knex') },
  'kysely-read-and-write': { files: projectOf('kysely') },
  'prisma-read-and-write': { files: projectOf('prisma'), command: ['prisma', 'generate'] },
  'prisma-seed-the-database': { files: projectOf('prisma'), command: ['prisma', 'generate'] },
  'sequelize-read-and-write': { files: projectOf('sequelize') },
  'typeorm-nestjs': {
    files: MIGRATION,
    // Of two overlapping transactions, the one that fails leaves nothing behind.
    after: `import { NestFactory } from '@nestjs/core';
      import { DataSource } from 'typeorm';
      const app = await NestFactory.createApplicationContext(DatabaseModule, { logger: false });
      const source = app.get(DataSource);
      const write = (text: string) => source.transaction(async (manager) => {
        await manager.query('INSERT INTO note (text) VALUES (?)', [text]);
        await new Promise((resolve) => setTimeout(resolve, 20));
        if (text === 'failed') throw new Error(text);
      });
      await Promise.allSettled([write('failed'), write('kept')]);
      const notes = JSON.stringify(await source.query('SELECT text FROM note'));
      if (notes !== '[{"text":"kept"}]') throw new Error(notes);
      await app.close();`,
  },
  'typeorm-generate-migrations': { files: MIGRATION, after: 'await database.close();' },
  'typeorm-read-and-write': { files: projectOf('typeorm') },
  // Programs load these samples with `require`, and ask Knex for SQLite.
  'applications-directus': replacedClient('sqlite3', "{ connection: { filename: 'unused' } }"),
  'applications-n8n': {
    // n8n itself does not use Knex.
    ...replacedClient('sqlite3', "{ connection: { filename: 'unused' } }", ''),
    packages: ['knex', 'sqlite3'],
  },
  'applications-strapi': replacedClient('better-sqlite3', 'module.exports().connection'),
  'tokens-connect-with-a-token': {
    files: {
      'cluster.crt': read('testdata/tls/shared.crt'),
      'cluster.key': read('testdata/tls/shared.key'),
    },
    before: `import { startNode } from 'quorate';
      const tls = { cert: readFileSync('cluster.crt'), key: readFileSync('cluster.key') };
      const node = await startNode({ dir: 'data', address: '127.0.0.1:9001', tls, acceptTokens: true });
      process.env.SERVERS = node.address;
      process.env.QUORATE_TOKEN = await node.cluster.tokens.add('shop', { databases: 'shop' });`,
    after: 'await node.close();',
  },
  connections: {
    before: `${START}await db.execute('CREATE TABLE parent (id INTEGER PRIMARY KEY, name TEXT)');`,
  },
  'queries-json': { before: START, after: "if (sizes[1] !== 40) throw new Error('other sizes');" },
  'queries-rows': {
    before: ITEMS,
    after: "if (Object.keys(items[0]).join() !== 'id,name') throw new Error('no plain row');",
  },
  'testing-applications': {
    files: MIGRATION,
    before: "process.env.NODE_ENV = 'test';",
    after:
      "for (const name of ['one', 'two']) test(name, () => db.execute(\"INSERT INTO note VALUES (1, 'hello')\"));",
  },
  'testing-applications-start-a-temporary-node': {
    after:
      "for (const name of ['one', 'two']) test(name, () => db.execute('CREATE TABLE item (id)'));",
  },
  'testing-applications-testing-a-failover': {
    before: "import { startNode } from 'quorate';",
    after: 'await others[0].database("app").query("SELECT 1");',
  },
};

/**
 * Returns all samples as a reader would run them: `files` contains `sample.js`, or `sample.ts` to be compiled. The name
 * consists of page and heading, with a number for the second sample below a heading.
 */
export function samples() {
  const found = programs();
  const unknown = Object.keys(SURROUNDINGS).filter((name) => !found.has(name));
  if (unknown.length > 0) throw new Error(`no page has the sample ${unknown.join(', ')}`);
  return [...found].map(([name, { language, code }]) => {
    const { before = '', after = '', command, ...around } = SURROUNDINGS[name] ?? {};
    const text = `${before}\n${code}\n${after}\n`;
    const files = { [around.file ?? `sample.${language}`]: text, ...around.files };
    const packages = [...importedPackages(text), ...(around.packages ?? [])].map(versioned);
    return { name, files, command, packages };
  });
}

/** Returns the code of a page in one language. A path that ends in `#heading` selects the code below that heading. */
export function blocks(link, language) {
  const [path, heading] = link.split('#');
  return codeOf(path)
    .filter((block) => block.language === language)
    .filter(({ page, place }) => heading === undefined || place === `${page}-${heading}`)
    .map(({ code }) => code);
}

/** Returns all code blocks of a page with their headings. */
function codeOf(path) {
  const page = basename(path, '.md');
  let place = page;
  const found = [];
  // The generated reference has signatures and fragments from doc comments, which are not programs.
  const text = read(path).replaceAll(GENERATED_PART, '');
  for (const [, level, heading, language, code] of text.matchAll(HEADING_OR_CODE)) {
    if (level === undefined) found.push({ page, place, language, code });
    else place = level === '#' ? page : `${page}-${slug(heading)}`;
  }
  return found;
}

/** Returns the JavaScript and TypeScript code of all pages by name. */
function programs() {
  const pages = readdirSync(join(root, 'docs'), { recursive: true }).filter(
    (name) => name.endsWith('.md') && !name.startsWith('spec'),
  );
  const found = new Map();
  for (const path of ['README.md', ...pages.map((name) => `docs/${name}`)]) {
    for (const { page, place, language, code } of codeOf(path)) {
      if ((language !== 'js' && language !== 'ts') || TESTED_ELSEWHERE.includes(page)) continue;
      const name = found.has(place) ? `${place}-2` : place;
      if (found.has(name)) throw new Error(`${place}: give the third sample a heading of its own`);
      found.set(name, { language, code });
    }
  }
  return found;
}

function importedPackages(code) {
  return [...code.matchAll(PACKAGE)]
    .map(([, named, bare]) => named ?? bare)
    .filter((name) => name !== 'quorate');
}

function versioned(name) {
  const version = VERSIONS[name];
  if (version === undefined) throw new Error(`name a version of ${name} in documented-samples.js`);
  return `${name}@${version}`;
}

function read(path) {
  return readFileSync(join(root, path), 'utf8');
}

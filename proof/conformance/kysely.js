// Kysely's own tests of its SQLite dialect, with ours in its place.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { editFile } from './tools/workspace.js';

export const source = {
  repository: 'https://github.com/kysely-org/kysely.git',
  commit: '8ac6765dd59d7d962c7e62bb7aefbc670df3ded4', // 0.29.10
};

const NO_ID =
  'nothing was inserted, so there is no insertId; better-sqlite3 gives that of an insert before';
const ONE_CONNECTION =
  'a temporary table belongs to a connection: make and use it within db.connection().execute()';
const DRIVER = 'the test looks into the driver of better-sqlite3';
const NO_LIMIT = 'our SQLite is built without ORDER BY and LIMIT for UPDATE and DELETE';
const OTHER_KYSELY =
  "the dialect imports another Kysely than the tests, so it reports the rollback with TX_ABORTED, not with Kysely's error";

export const exceptions = {
  'sqlite: delete should order and limit the amount of deleted rows and return': NO_LIMIT,
  'sqlite: update should order and limit the amount of updated rows and return': NO_LIMIT,
  'sqlite: migration migrateUp should refuse to run migrations using a provided transaction due to lack of support for transactional DDL':
    'our dialect has transactional DDL',
  'sqlite: transaction should handle an automatic rollback with a caught statement error':
    OTHER_KYSELY,
  'sqlite: transaction should preserve a callback error thrown after an automatic rollback':
    OTHER_KYSELY,
  'sqlite: transaction should keep a single connection usable after an automatic rollback':
    OTHER_KYSELY,
  'sqlite: controlled transaction should recognize an automatic rollback when attempting to commit':
    OTHER_KYSELY,
  'sqlite: controlled transaction should recognize an automatic rollback when attempting to rollback':
    OTHER_KYSELY,
  'sqlite: controlled transaction should not affect a new transaction when using an aborted transaction handle':
    OTHER_KYSELY,
  'sqlite: controlled transaction should keep a single connection usable after an automatic rollback':
    OTHER_KYSELY,
  'sqlite: insert into should insert one row and ignore conflicts using insert ignore': NO_ID,
  'sqlite: insert into should insert one row and ignore conflicts using `on conflict do nothing`':
    NO_ID,
  'sqlite: insert into should update instead of insert on conflict when using `on conflict do update`':
    NO_ID,
  'sqlite: schema create table should create a temporary table': ONE_CONNECTION,
  'sqlite: schema create table should create a temporary table if not exists with as expression':
    ONE_CONNECTION,
  'sqlite: schema create view should create a temporary view': ONE_CONNECTION,
  'sqlite: transaction should retain the full stack trace': DRIVER,
  'sqlite: transaction should not attempt to rollback if transaction failed to begin': DRIVER,
};

/** Packages that the tests need. The others are browsers, bundlers and compilers. */
const NEEDED =
  /^(@electric-sql\/|@types\/|better-sqlite3|chai|mocha|mysql2|pathe|pg|prototype-pollution|remeda|semver|sinon|tarn|tedious|tsx|typescript)/;
const DIALECT = /dialect: new SqliteDialect\(\{[\s\S]*?\}\),\n/;

/** Each test file gets its own database, as with `:memory:`. */
const quorate = (dist) => `
import { connect } from '${dist}/quorate-client.js';
import { QuorateDialect } from '${dist}/quorate-kysely.js';
export { QuorateError as SqliteError } from '${dist}/quorate-client.js';
const servers = process.env.QUORATE_SERVERS.split(',');
let number = 0;
export const quorateDialect = () =>
  new QuorateDialect({ database: connect({ servers, database: \`kysely-\${++number}\` }) });
`;

export async function run(workspace) {
  const cwd = await workspace.fetch();
  const edit = (name, change) => editFile(cwd, name, change);
  // npm does not know pnpm's catalogs of versions.
  edit('package.json', (text) => text.replaceAll(/"catalog:\w*"/g, '"latest"'));
  await workspace.installNeeded(cwd, NEEDED);
  edit('test/node/src/test-setup.ts', (text) => {
    if (!DIALECT.test(text)) throw new Error('the tests set their dialect elsewhere');
    const ours = text.replace(DIALECT, 'get dialect() { return quorateDialect() },\n');
    return `import { quorateDialect } from './quorate.js'\n${ours}`;
  });
  for (const name of ['transaction', 'controlled-transaction']) {
    edit(`test/node/src/${name}.test.ts`, (text) =>
      text.replace("{ SqliteError } from 'better-sqlite3'", "{ SqliteError } from './quorate.js'"),
    );
  }
  const dist = new URL('../../dist/app', import.meta.url).href;
  writeFileSync(join(cwd, 'test/node/src/quorate.ts'), quorate(dist));
  await workspace.command('npx', ['tsc', '--noCheck'], { cwd });
  await workspace.command('npx', ['tsc', '--noCheck', '-p', 'test/node'], { cwd });
  const { addresses } = await workspace.cluster();
  const env = { DIALECTS: 'sqlite', QUORATE_SERVERS: addresses.join(',') };
  const tests = ['test/node/dist/**/*.test.js'];
  return [await workspace.mocha('a cluster of three', tests, { cwd, env })];
}

// Knex's own integration tests of its client `better-sqlite3`, with ours in its place.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { copyPackage } from '../../test/support/launch/copy-package.js';
import { editFile } from './tools/workspace.js';

export const source = {
  repository: 'https://github.com/knex/knex.git',
  commit: 'e25d54bcb707714a17f5a5744eba5c4246bb4d1d', // 3.3.0
};

/** Each test of a group that fails here, with the reason. */
const group = (title, reason, tests) =>
  Object.fromEntries(tests.map((test) => [`${title} ${test}`, reason]));

const COPIED_CONFIG =
  "the test makes a second Knex from `client.config`, which says `client: 'sqlite3'` for libraries that look there";

export const exceptions = {
  ...group(
    'Integration Tests Connection configuration provider',
    "Knex's setting `connection` is not used: the client has its database from `quorateClient`",
    [
      'is not used when configuration is static',
      'can return a promise for a config object, which is reused when not given given an expiry checker',
      'can return a config object, which is reused when not given given an expiry checker',
      'reuses the same resolved config when not yet expired',
      'replaces the resolved config when expired',
    ],
  ),
  ...group('Integration Tests sqlite3 | better-sqlite3 Transactions', COPIED_CONFIG, [
    '#1040, #1171 - When pool is filled with transaction connections, Non-transaction queries should not hang the application, but instead throw a timeout error',
    '#1694, #1703 it should return connections to pool if acquireConnectionTimeout is triggered',
  ]),
  ...group('Additional better-sqlite3 misc', COPIED_CONFIG, [
    'Overwrite knex.logger functions using config',
    'should allow destroying the pool with knex.destroy',
    'should allow initialize the pool with knex.initialize',
  ]),
  ...group(
    'better-sqlite3 safeIntegers',
    'an option of better-sqlite3; here an integer is a bigint only where a number would lose precision',
    [
      'factory: true, query: false -> expected: NUMBER',
      'factory: false, query: false -> expected: NUMBER',
      'factory: false, query: undefined -> expected: NUMBER',
      'factory: undefined, query: false -> expected: NUMBER',
      'factory: undefined, query: undefined -> expected: NUMBER',
    ],
  ),
  ...group(
    'Sqlite3 dialect (better-sqlite3) strict transactions',
    'a connection of the pool loses its settings when it is given back, so foreign keys are on again',
    [
      'should have foreign_keys=false inside the transaction when foreign_keys=false and enforceForeignKeyCheck=null',
      'should have foreign_keys=true inside the transaction when foreign_keys=false and enforceForeignKeyCheck=true',
      'should have foreign_keys=false inside the transaction when foreign_keys=false and enforceForeignKeyCheck=false',
      'should refuse a transaction if updating the foreign key check fails',
      'should fail in a nested transaction when foreign_keys pragma must change',
      'should log a warning and dispose the connection if setting the pragma back fails',
    ],
  ),
};

const root = fileURLToPath(new URL('../..', import.meta.url));

/** Packages that the tests need. The others are linters, compilers and builds. */
const NEEDED =
  /^(chai|sinon|mocha|mock-fs|semver|rimraf|better-sqlite3|sqlite3|mysql|pg|tedious|JSONStream|source-map|cli-testlab|toxiproxy|mariadb|oracledb)/;
const SETTINGS = /'better-sqlite3': \{\n {4}client: 'better-sqlite3',[\s\S]*?\n {4}pool: \w+,\n/;
/** How the tests set something on a connection of better-sqlite3, and how on ours. */
const PRAGMA = /connection\.prepare\(sql\)\.run\(\);\s+callback\(null, connection\);/;
const OUR_PRAGMA = 'connection.execute(sql, []).then(() => callback(null, connection), callback);';

/**
 * `shared`: one database for all tests, as in a file. Otherwise each instance of Knex has its own, as with `:memory:`.
 */
const OURS = `
const { connect } = require('quorate/client');
const { quorateClient } = require('quorate/knex');
const servers = process.env.QUORATE_SERVERS.split(',');
const open = (name) => quorateClient({ database: connect({ servers, database: name }) });
let number = 0;
exports.shared = open('knex');
exports.fresh = () => open(\`knex-\${++number}\`);
`;

/** Installs this build beside the tests, so that its client is based on the same copy of Knex. */
function installOurs(cwd) {
  const place = join(cwd, 'node_modules', 'quorate');
  copyPackage(place, { folders: ['dist'] });
  symlinkSync('..', join(cwd, 'node_modules', 'knex'));
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const name of Object.keys(dependencies)) {
    const from = join(root, 'node_modules', name);
    mkdirSync(join(place, 'node_modules', name, '..'), { recursive: true });
    symlinkSync(from, join(place, 'node_modules', name));
  }
}

export async function run(workspace) {
  const cwd = await workspace.fetch();
  const edit = (name, change) => editFile(cwd, name, change);
  await workspace.installNeeded(cwd, NEEDED);
  const useOurs = (client) => (text) => {
    if (!SETTINGS.test(text)) throw new Error('the tests have their settings elsewhere');
    const pool = 'pool: { min: 0, max: 10, acquireTimeoutMillis: 10000 }';
    return text.replace(SETTINGS, `'better-sqlite3': { ${client}, connection: {}, ${pool},\n`);
  };
  const ours = join(cwd, 'test/quorate.js');
  installOurs(cwd);
  writeFileSync(ours, OURS);
  edit('test/knexfile.js', useOurs(`client: require('${ours}').shared`));
  edit(
    'test/integration2/util/knex-instance-provider.js',
    useOurs(`get client() { return require('${ours}').fresh(); }`),
  );
  edit('test/integration2/util/knex-instance-provider.js', (text) =>
    text.replace(PRAGMA, OUR_PRAGMA),
  );
  // The driver sqlite3 is a native module, which is not built.
  edit('test/integration2/dialects/sqlite.spec.js', (text) =>
    text.replace("{ driver: 'sqlite3', factory: getKnexForSqlite },", ''),
  );
  const { addresses } = await workspace.cluster();
  const tests = ['--config', 'test/mocha-integration-config-test.js'];
  const env = { DB: 'better-sqlite3', QUORATE_SERVERS: addresses.join(',') };
  return [await workspace.mocha('a cluster of three', tests, { cwd, env })];
}

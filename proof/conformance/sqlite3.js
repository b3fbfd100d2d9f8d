// The tests of the package sqlite3, with quorate/sqlite3 in its place.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { built } from './tools/quorate-client.js';

export const source = {
  repository: 'https://github.com/TryGhost/node-sqlite3.git',
  commit: 'a7badced76a78ccd191dd740e287f8ace025003b', // 6.0.1
};

const NO_FILE = 'the database has no file';
const CLOSING = 'close() waits for all calls, also for those made after it, and never fails';
const OBJECT = 'an object as a parameter is refused';

export const exceptions = {
  'error handling throw when calling Database() without new':
    'this suite wraps the class in a function',
  'null error should have created the database': NO_FILE,
  'open/close should not be unable to open an inaccessible database': NO_FILE,
  'open/close open and close non-existant database should have created the file': NO_FILE,
  'open/close open and close non-existant shared database should have created the file': NO_FILE,
  'open/close creating database without create flag should fail to open the database': NO_FILE,
  'parallel should verify that the database exists': NO_FILE,
  'open/close open and close shared memory database second database should get the user_version':
    'this suite gives each connection a database of its own',
  "open/close open and close memory database queuing shouldn't close the database again": CLOSING,
  'open/close closing with unfinalized statements should fail to close the database': CLOSING,
  'scheduling scheduling after the database was closed': CLOSING,
  'scheduling scheduling a query with callback after the database was closed': CLOSING,
  'scheduling running a query after the database was closed': CLOSING,
  'data types should ignore faulty toString in array': OBJECT,
  'data types should ignore faulty toString set to function': OBJECT,
};

/** Files of tests for what docs/reference/driver-differences.md lists as different, for the package's native classes, or with a generated file. */
const LEFT_OUT = [
  'async_calls',
  'backup',
  'each',
  'extension',
  'fts-content',
  'interrupt',
  'limit',
  'patching',
  'profile',
  'trace',
  'update_hook',
  'verbose',
];

const commonjs = (name) => built(name).replace(/js$/, 'cjs');

/** Each connection gets a database of its own in the cluster, even for `:memory:`. An existing file is restored there. */
const MODULE = `
const { existsSync } = require('node:fs');
const { connect } = require('${commonjs('quorate-client')}');
const { sqlite3 } = require('${commonjs('quorate-sqlite3')}');
const servers = process.env.QUORATE_SERVERS.split(',');
// An assertion that fails in a callback then fails its test at once, as with the package.
process.on('unhandledRejection', (error) => setImmediate(() => { throw error; }));
let number = 0;
const fresh = () => connect({ servers, database: \`sqlite3-\${++number}\` });
function Database(filename, ...rest) {
  const database = fresh();
  if (existsSync(filename)) {
    const callback = rest.pop();
    rest.push(() => database.restore(filename).then(() => callback(null), callback));
  }
  return new (sqlite3({ database }).Database)(filename.replace(':memory:', 'memory'), ...rest);
}
module.exports = { ...sqlite3({ database: fresh() }), Database };
`;

export async function run(workspace) {
  const cwd = await workspace.fetch();
  writeFileSync(join(cwd, 'package.json'), '{ "main": "quorate.js" }');
  writeFileSync(join(cwd, 'quorate.js'), MODULE);
  await workspace.install(cwd, ['install', 'mocha@10.2.0']);
  const convert = ['test/support/prepare.db', 'PRAGMA page_size = 4096; VACUUM'];
  await workspace.command('sqlite3', convert, { cwd });
  const { addresses } = await workspace.cluster();
  const tests = LEFT_OUT.flatMap((name) => ['--ignore', `test/${name}.test.js`]);
  const env = { QUORATE_SERVERS: addresses.join(',') };
  return [await workspace.mocha('a cluster of three', tests, { cwd, env })];
}

// Which databases of libSQL quorate/register takes. With the argument `before`, the real package writes two files first.
import { deepStrictEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import process from 'node:process';
import { createClient } from '@libsql/client';
import Database from 'libsql';
import PromiseDatabase from 'libsql/promise';

const valuesOf = async (client) => (await client.execute('SELECT x FROM t')).rows.map(({ x }) => x);
const refused = (message) => ({ code: 'NOT_SUPPORTED', message });

if (process.argv[2] === 'before') {
  const script = "PRAGMA journal_mode = WAL; CREATE TABLE t (x); INSERT INTO t VALUES ('kept')";
  new Database('shared-old.db').exec(script);
  new Database('secret.db', { encryptionKey: 'key' }).exec(script);
  // The rows stay in the -wal files.
  process.exit(0);
}

// A file with data is refused until the command in the message has imported it.
const bytes = readFileSync('shared-old.db');
let command;
throws(
  () => createClient({ url: 'file:shared-old.db' }),
  ({ code, message }) => {
    command = message.split('\n\n')[1];
    return code === 'SQLITE_CANTOPEN';
  },
);
deepStrictEqual(readFileSync('shared-old.db'), bytes);
execSync(command, { stdio: 'pipe' });
const client = createClient({ url: 'file:shared-old.db' });

// A read transaction keeps its snapshot, and lets others write.
const reading = await client.transaction('read');
deepStrictEqual(await valuesOf(reading), ['kept']);
await client.execute("INSERT INTO t VALUES ('added')");
deepStrictEqual(await valuesOf(reading), ['kept']);
await reading.commit();

// Another connection alters a table. The next run of each statement describes the new columns.
const altered = createClient({ url: 'file:shared-altered.db' });
const other = new Database('shared-altered.db');
other.exec("CREATE TABLE t (gone, x INTEGER); INSERT INTO t VALUES ('gone', 1)");
const typesOf = async () => (await altered.execute('SELECT x FROM t')).columnTypes;
const rowOf = async () => ({ ...(await altered.execute('SELECT * FROM t')).rows[0] });
deepStrictEqual([await typesOf(), await rowOf()], [['INTEGER'], { gone: 'gone', x: 1 }]);
other.exec("DROP TABLE t; CREATE TABLE t (x TEXT, added); INSERT INTO t VALUES ('new', 2)");
deepStrictEqual(await rowOf(), { x: 'new', added: 2 });
deepStrictEqual(await typesOf(), ['TEXT']);
deepStrictEqual(await valuesOf(altered), ['new']);
await altered.executeMultiple('DROP TABLE t; CREATE TABLE t (x BLOB)');
deepStrictEqual(await typesOf(), ['BLOB']);

const url = 'file:shared-new.db';
throws(() => createClient({ url, syncUrl: process.env.REMOTE }), refused(/remove syncUrl/));
throws(() => createClient({ url, encryptionKey: 'key' }), refused(/cannot encrypt/));
throws(() => new Database(`${url}?hexkey=00`), refused(/cannot encrypt/));
throws(() => new PromiseDatabase(url), refused(/libsql\/promise/));
equal(existsSync('shared-new.db'), false);
await rejects(client.sync(), refused(/embedded replica/));
await rejects(client.execute("PRAGMA REKEY = 'key'"), refused(/cannot encrypt/));
await rejects(client.executeMultiple("SELECT 1; PRAGMA key('key')"), refused(/cannot encrypt/));
await rejects(client.execute('ALTER TABLE t ALTER COLUMN x TO x TEXT'), refused(/rebuild/));
const readOnly = new Database('file:shared-old.db?mode=ro');
throws(() => readOnly.exec('DELETE FROM t'), { code: 'SQLITE_READONLY' });

// Everything else is the real package's, with its own features and errors.
const secret = createClient({ url: 'file:secret.db', encryptionKey: 'key' });
deepStrictEqual(await valuesOf(secret), ['kept']);
await rejects(secret.execute('SELEC'), { name: 'LibsqlError', code: 'SQLITE_ERROR' });
const inMemory = createClient({ url: ':memory:' });
await inMemory.executeMultiple('CREATE TABLE t (x); ALTER TABLE t ALTER COLUMN x TO x TEXT');
await rejects(inMemory.execute("ATTACH 'shared-new.db' AS other"), /is replicated/);
const promised = await new PromiseDatabase('secret.db', { encryptionKey: 'key' }).prepare(
  'SELECT x FROM t',
);
deepStrictEqual(await promised.all(), [{ x: 'kept' }]);
const remote = new Database(process.env.REMOTE);
remote.exec("CREATE TABLE t (x); INSERT INTO t VALUES ('remote')");
ok(remote instanceof Database);
deepStrictEqual(await valuesOf(createClient({ url: process.env.REMOTE })), ['remote']);
process.exit(0);

import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../../dist/index.js';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';

/* Which modules quorate/register replaces, and which database a file is. */

const project = new DropInProject().link();
const PRELUDE = `
  import Database from 'better-sqlite3';
  import * as fs from 'node:fs';
  import { dirname } from 'node:path';
  const print = (...values) => console.log(JSON.stringify(values));
  /** Adds a row, and returns the number of rows, or the error's message. */
  function visit(file) {
    fs.mkdirSync(dirname(file), { recursive: true });
    try {
      return new Database(file).exec('CREATE TABLE IF NOT EXISTS t (x)').prepare('INSERT INTO t VALUES (1)').run().lastInsertRowid;
    } catch ({ message }) { return message; }
  }`;
const EARLIER_PLACEHOLDER = `Quorate placeholder

The data of this file is in a Quorate cluster. To use it, start Node with --import quorate/register.
To turn it into a SQLite file again, use the command quorate backup.
`;
const saying = (text: string): unknown => expect.stringContaining(text);
let node: QuorateNode;

beforeAll(async () => {
  node = await startNode({ dir: join(project.root, 'node'), address: await freeAddress() });
  await node.ready();
});

afterAll(async () => {
  await Program.killAll();
  await node.close();
  rmSync(project.root, { recursive: true });
});

function write(file: string, text: string): string {
  const path = join(project.root, file);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

async function run(code: string, env: NodeJS.ProcessEnv = {}): Promise<unknown[]> {
  const finished = await project
    .start(PRELUDE + code, { QUORATE_SERVERS: node.address, ...env })
    .finish();
  expect(finished.code, finished.stderr).toBe(0);
  return JSON.parse(finished.stdout);
}

function visit(files: readonly string[], env?: NodeJS.ProcessEnv): Promise<unknown[]> {
  return run(`print(...${JSON.stringify(files)}.map(visit))`, env);
}

test('variables may be set after the preload, and each database is logged once', async () => {
  const code = `process.env.QUORATE_SERVERS = '${node.address}'; print(visit('late.db'), visit('late.db'));`;
  expect(await project.start(PRELUDE + code, {}).finish()).toMatchObject({
    stdout: '[1,2]\n',
    stderr: `quorate info: ${join(project.root, 'late.db')} is the database "late.db" of the cluster at ${node.address}\n`,
  });
});

test('a driver is replaced under an alias, behind a link and by its path', async () => {
  const manifest = write(
    'node_modules/alias/package.json',
    '{ "name": "better-sqlite3", "main": "lib/index.js" }',
  );
  write('node_modules/alias/lib/index.js', 'module.exports = class {};');
  symlinkSync(dirname(manifest), join(project.root, 'node_modules/hashed-0123'), 'junction');
  const printed = await run(`
    const require = (await import('node:module')).createRequire(import.meta.url);
    const names = ['alias', 'hashed-0123', './node_modules/alias/lib/index.js'];
    print(...await Promise.all(names.map(async (name) => [require(name) === Database, (await import(name)).default === Database])));`);
  expect(printed).toEqual(Array(3).fill([true, true]));
});

test('of two processes with files of one name, one is refused until QUORATE_FILES separates them', async () => {
  const files = ['users/ada/store.db', 'users/bob/store.db'];
  const raced = (await Promise.all(files.map((file) => visit([file])))).flat();
  expect(raced).toEqual(expect.arrayContaining([1, saying('set QUORATE_FILES')]));
  const rows = (added: number): number[] => raced.map((each) => added + (each === 1 ? 1 : 0));
  const elsewhere = files.map((file) => `host/${file}`);
  expect(await visit(elsewhere, { QUORATE_ROOT: 'host', QUORATE_FILES: 'users/**' })).toEqual(
    rows(1),
  );
  // While both files are on one host, nothing says that another script's file is the same database.
  const separated = files.filter((_, at) => raced[at] !== 1);
  expect(await visit(separated)).toEqual([saying('set QUORATE_ROOT')]);
  // On a host of its own, a script that lacks the variables finds the same databases.
  rmSync(join(project.root, 'host'), { recursive: true });
  expect(await visit(files)).toEqual(rows(2));
});

test('a database of an earlier release is found or refused under QUORATE_FILES, and never starts empty', async () => {
  for (const name of ['kept.db', 'lost.db'])
    await node.database(name).execute('CREATE TABLE t AS SELECT 1 AS x');
  write('old/kept.db', EARLIER_PLACEHOLDER);
  const files = ['old/kept.db', 'old/lost.db'];
  expect(await visit(files, { QUORATE_FILES: 'old' })).toEqual([
    2,
    saying('add lost.db=old/lost.db to QUORATE_FILES'),
  ]);
  expect(await visit([...files, 'local.db'], { QUORATE_FILES: 'lost.db=old/lost.db' })).toEqual([
    saying('it is the placeholder'),
    2,
    saying('a local file needs'),
  ]);
});

test('a copied placeholder and a file with data are refused, whatever the cluster holds', async () => {
  await visit(['original.db']);
  const original = join(project.root, 'original.db');
  const copies = ['renamed.db', 'tenant/original.db'];
  for (const copy of copies) copyFileSync(original, write(copy, ''));
  rmSync(original);
  await node.database('original.db').backup(original);
  const stray = saying('is a copied or renamed placeholder');
  expect(await visit([...copies, 'original.db'])).toEqual([
    stray,
    stray,
    saying('contains data, and so does'),
  ]);
});

test('node:fs copies and reads any file but a placeholder', async () => {
  write('plain/file', 'text');
  const printed = await run(`
    import { promisify } from 'node:util';
    visit('guarded/file');
    let copies = 0;
    const forms = (name) => [fs[name + 'Sync'], fs.promises[name], promisify(fs[name])];
    const ways = [
      ...[...forms('copyFile'), ...forms('cp')].map((copy) => (file) => copy(file, 'copy' + copies++)),
      ...forms('cp').map((copy) => (file) => copy(dirname(file), 'copy' + copies++, { recursive: true })),
      ...forms('readFile'),
      (file) => fs.createReadStream(file).toArray(),
    ];
    const tried = (file) => Promise.all(ways.map(async (way) => { try { await way(file); return 'done'; } catch ({ code }) { return code; } }));
    await fs.promises.cp('guarded', 'filtered', { recursive: true, filter: async (path) => !path.endsWith('file') });
    print(await tried('plain/file'), await tried('guarded/file'));`);
  expect(printed).toEqual([Array(13).fill('done'), Array(13).fill('NOT_SUPPORTED')]);
});

test('node:fs renames any file but a placeholder', async () => {
  const printed = await run(`
    import { promisify } from 'node:util';
    visit('rotated.db');
    const outcomes = [];
    for (const rename of [fs.renameSync, fs.promises.rename, promisify(fs.rename)]) {
      fs.writeFileSync('rotated.txt', 'text');
      for (const file of ['rotated.txt', 'rotated.db']) {
        try { await rename(file, file + '.1'); } catch ({ code }) { outcomes.push(code); }
        outcomes.push(fs.existsSync(file));
      }
    }
    print(...outcomes);`);
  expect(printed).toEqual(Array(3).fill([false, 'NOT_SUPPORTED', true]).flat());
});

test('node:fs replaces any file but a placeholder', async () => {
  const printed = await run(`
    import { pipeline } from 'node:stream/promises';
    import { promisify } from 'node:util';
    visit('target.db');
    const forms = (name) => [fs[name + 'Sync'], fs.promises[name], promisify(fs[name])];
    const replacing = [
      ...['copyFile', 'cp', 'rename'].flatMap(forms).map((move) => (file) => move('source', file)),
      ...forms('writeFile').map((write) => (file) => write(file, Buffer.from('new'))),
      (file) => pipeline(['new'], fs.createWriteStream(file)),
    ];
    const keeping = [
      (file) => fs.copyFileSync('source', file, fs.constants.COPYFILE_EXCL),
      (file) => fs.writeFileSync(file, 'new', { flag: 'wx' }),
      (file) => fs.cpSync('source', file, { force: false }),
      (file) => fs.appendFileSync(file, ''),
    ];
    const outcomes = [];
    for (const [ways, file] of [[replacing, 'target.txt'], [replacing, 'target.db'], [keeping, 'target.db']]) {
      for (const way of ways) {
        for (const each of ['source', 'target.txt']) fs.writeFileSync(each, 'old');
        try { await way(file); outcomes.push('done'); } catch ({ code }) { outcomes.push(code); }
      }
    }
    print(...outcomes, visit('target.db'));`);
  const replaced = [...Array(13).fill('done'), ...Array(13).fill('NOT_SUPPORTED')];
  expect(printed).toEqual([...replaced, 'EEXIST', 'EEXIST', 'done', 'done', 2]);
});

test('node:fs replaces a link to a placeholder, which stays as it is', async () => {
  const printed = await run(`
    visit('linked.db');
    fs.writeFileSync('next.txt', 'next');
    const ways = [fs.renameSync, fs.cpSync];
    print(...ways.map((replace, at) => {
      fs.symlinkSync('linked.db', 'current-' + at);
      fs.symlinkSync('next.txt', 'next-' + at);
      replace('next-' + at, 'current-' + at);
      return fs.readFileSync('current-' + at, 'utf8');
    }), visit('linked.db'));`);
  expect(printed).toEqual(['next', 'next', 2]);
});

test('a file that the program has emptied does not open with its old rows', async () => {
  const printed = await run(`
    const ways = [(file) => fs.writeFileSync(file, ''), fs.truncateSync, (file) => fs.closeSync(fs.openSync(file, 'w'))];
    print(...['', '.link'].flatMap((suffix) => ways.map((empty, at) => {
      const file = 'emptied-' + at + suffix.length;
      visit(file);
      fs.symlinkSync(file, file + '.link');
      empty(file + suffix);
      return visit(file);
    })));`);
  expect(printed).toEqual(Array(6).fill(saying('was deleted, but')));
});

test('a file that the program has deleted does not open with its old rows', async () => {
  const printed = await run(`
    import { promisify } from 'node:util';
    const unlinks = [fs.unlinkSync, fs.promises.unlink, promisify(fs.unlink)];
    const removals = [fs.rmSync, fs.promises.rm, promisify(fs.rm)];
    const trees = removals.map((rm) => () => rm('scratch', { recursive: true }));
    const outcomes = [];
    for (const [at, remove] of [...unlinks, ...removals, ...trees].entries()) {
      const file = 'scratch/deep/removed-' + at;
      visit(file);
      await remove(file);
      outcomes.push([fs.existsSync(file), visit(file), visit(file)]);
    }
    print(...outcomes);`);
  const refused = saying('was deleted, but');
  expect(printed).toEqual(Array(9).fill([false, refused, refused]));
});

test('a program that begins by deleting its file is refused at each start, until the database is deleted', async () => {
  const program = `fs.rmSync('fresh.db', { force: true }); print(visit('fresh.db'), visit('fresh.db'))`;
  const refused = Array(2).fill(saying('quorate delete'));
  expect(await run(program)).toEqual([1, 2]);
  expect(await run(program)).toEqual(refused);
  expect(await run(program)).toEqual(refused);
  expect(await node.database('fresh.db').query('SELECT * FROM t')).toHaveLength(2);
  await node.database('fresh.db').deleteDatabase();
  expect(await run(program)).toEqual([1, 2]);
});

test('naming a file that the program has deleted brings its rows back', async () => {
  const program = "visit('gone.db'); fs.rmSync('gone.db'); print(visit('gone.db'))";
  expect(await run(program)).toEqual([saying('was deleted, but')]);
  expect(await visit(['gone.db'], { QUORATE_FILES: 'gone.db=gone.db' })).toEqual([2]);
});

test('a program may delete its file and then remove the old rows itself', async () => {
  const steps = [
    ['SELECT * FROM v', 'SQLITE_CANTOPEN'],
    ['PRAGMA user_version', 'SQLITE_CANTOPEN'],
    ['CREATE TABLE c AS SELECT * FROM "A"', 'SQLITE_CANTOPEN'],
    ['BEGIN; DROP TABLE a; ROLLBACK; SELECT * FROM a', 'SQLITE_CANTOPEN'],
    [
      'BEGIN; DROP TABLE a; CREATE TABLE a (x); INSERT INTO a VALUES (2); COMMIT; SELECT * FROM v',
      'done',
    ],
    ['INSERT INTO b VALUES (2)', 'SQLITE_CANTOPEN'],
    ['CREATE TABLE IF NOT EXISTS b (x); DELETE FROM b; INSERT INTO b VALUES (2)', 'done'],
    ['PRAGMA user_version = 1; PRAGMA user_version', 'done'],
  ];
  const printed = await run(`
    new Database('reset.db').exec('CREATE TABLE a AS SELECT 1 x; CREATE TABLE b AS SELECT 1 x; CREATE VIEW v AS SELECT * FROM a; PRAGMA user_version = 1').close();
    fs.unlinkSync('reset.db');
    const db = new Database('reset.db');
    print(...${JSON.stringify(steps)}.map(([sql]) => { try { db.exec(sql); return [sql, 'done']; } catch ({ code }) { return [sql, code]; } }));`);
  expect(printed).toEqual(steps);
  expect(
    await run("print(...new Database('reset.db').prepare('SELECT * FROM a, b').raw().get())"),
  ).toEqual([2, 2]);
});

test('a copy that is written over the placeholder does not pass for a restore', async () => {
  // A write right after its creation would pass for Quorate's own.
  await run("print(visit('overwritten.db')); setTimeout(() => {}, 50);");
  const path = join(project.root, 'overwritten.db');
  copyFileSync(path, `${path}.bak`);
  copyFileSync(`${path}.bak`, path);
  const code = `${PRELUDE} print(visit('overwritten.db'))`;
  expect(await project.start(code, { QUORATE_SERVERS: node.address }).finish()).toMatchObject({
    stdout: '[2]\n',
    stderr: saying('overwritten.db was overwritten or touched'),
  });
});

test("a file that was open before is refused once another database's placeholder has replaced it", async () => {
  const printed = await run(`
    visit('live.db');
    visit('rebuilt.db');
    fs.writeFileSync('live.db', fs.readFileSync('rebuilt.db', 'utf8'));
    print(visit('live.db'), visit('rebuilt.db'));`);
  expect(printed).toEqual([saying('is a copied or renamed placeholder'), 2]);
});

test('an embedded node has scheduled backups, encryption and an HTTP port', async () => {
  const [address, http] = [await freeAddress(), await freeAddress()];
  const program = project.start(
    `${PRELUDE} console.log('rows:', visit('served.db')); setInterval(() => {}, 1000);`,
    {
      QUORATE_DIR: 'embedded',
      QUORATE_ADDRESS: address,
      QUORATE_PEERS: address,
      QUORATE_BACKUP_EVERY: '1s',
      QUORATE_BACKUP_TO: 'scheduled',
      QUORATE_KEY_FILE: write('key', '0123456789abcdef'.repeat(4)),
      QUORATE_BACKUP_KEY_FILE: write('backup-key', 'fedcba9876543210'.repeat(4)),
      QUORATE_HTTP: http,
    },
  );
  await program.says('rows: 1');
  expect(await (await fetch(`http://${http}/metrics`)).text()).toContain('quorate_');
  const backups = join(project.root, 'scheduled');
  await expect
    .poll(() => (existsSync(backups) ? readdirSync(backups, { recursive: true }).join() : ''), {
      timeout: 60_000,
    })
    .toContain('served.db');
  await program.stop('SIGKILL');
  await expect(startNode({ dir: join(project.root, 'embedded'), address })).rejects.toThrow(
    'encrypted',
  );
});

test('a variable that comes too late for the node is an error', async () => {
  const printed = await run(
    "process.env.QUORATE_KEY_FILE = 'key'; print(visit('a.db'), visit('a.db'))",
  );
  expect(printed).toEqual(Array(2).fill(saying('QUORATE_KEY_FILE was set after')));
});

import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { startNode } from '../../../dist/app/index.js';
import { listBackups, openSource, restoreBackup } from '../../../dist/backups/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { filesContaining } from '../../support/files-containing.ts';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { freePort } from '../../support/processes/processes.ts';
import {
  Program,
  quorate,
  quorateInProcess,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { S3Server } from '../../support/s3-server.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('encryption');
const SECRET = 'the quick brown fox';

afterAll(async () => {
  await stopAll();
});

function keyFile(name: string, text: string): string {
  const file = join(root, name);
  writeFileSync(file, text, { mode: 0o600 });
  return file;
}

const OLD = keyFile('old', `${'ab'.repeat(32)}\n`);
const NEW = keyFile('new', `${Buffer.alloc(32, 7).toString('base64')}\r\n${'ab'.repeat(32)}\r\n`);

const OTHER = keyFile('other', 'cd'.repeat(32));

const readable = (directory: string): string[] => filesContaining(directory, SECRET);

/** Rows whose text stands uncompressed in a log, more of them than a sort keeps in memory. */
const ROWS = `create table t (id integer primary key, x text);
  with recursive c(n) as (select 1 union all select n + 1 from c where n < 20000)
  insert into t(x) select '${SECRET}' || hex(randomblob(400)) from c;`;
const LOOK = 'select count(*), min(substr(x, 1, 19)) from t; pragma integrity_check';
const FOUND = new RegExp(`20000,${SECRET}[^]*ok`);

/** The result of `LOOK` on a member's own copy of the database. A query to a member would go to the leader. */
async function ownRows(directory: string, key: string): Promise<string> {
  const saved = join(root, 'own.sqlite');
  try {
    const dumped = await quorateInProcess(['dump', directory, 'app', saved, '--key-file', key]);
    expect(dumped).toMatchObject({ code: 0, stderr: '' });
    return (await new Program(['sqlite3', '-separator', ',', saved, LOOK]).finish()).stdout;
  } finally {
    rmSync(saved, { force: true });
  }
}

test("a data directory never contains the application's data as plain text", async () => {
  const directory = join(root, 'n');
  const options = ['--key-file', OLD, '--snapshot-threshold', '4'];
  const { program, address } = await startProgram(directory, options);
  const run = (sql: string) =>
    quorateInProcess(['shell', '-s', address, '--mode', 'csv', 'app', sql]);
  expect(await run(ROWS)).toMatchObject({ code: 0 });
  expect(await run('create index i on t(x); vacuum')).toMatchObject({ code: 0 });
  for (let i = 1; i < 9; i++) await run(`update t set x = x || '${SECRET}' where id = ${i}`);
  expect((await run(LOOK)).stdout).toMatch(FOUND);
  await expect
    .poll(() => readdirSync(directory), { timeout: 60_000 })
    .toContainEqual(expect.stringMatching(/^snapshot-/));
  expect(readable(directory)).toEqual([]);
  await program.stop('SIGKILL');
  expect(readable(directory)).toEqual([]);

  const again = await startProgram(directory, options, address);
  expect((await run(LOOK)).stdout).toMatch(FOUND);
  await again.program.stop();
  expect(readable(directory)).toEqual([]);
  // The search would find it.
  const saved = join(root, 'saved.sqlite');
  expect(await quorate(['dump', directory, 'app', saved, '--key-file', OLD])).toMatchObject({
    code: 0,
  });
  expect(readable(root)).toEqual(['saved.sqlite']);
  expect(await quorate(['inspect', directory, '--key-file', OLD])).toMatchObject({
    code: 0,
  });
  // Other tests search all of `root`.
  for (const path of [directory, saved]) rmSync(path, { recursive: true });
});

test.runIf(IS_FULL_RUN)(
  'members change to encryption in new directories, and from one key to the next',
  async () => {
    // Without threads, `ROWS` could exceed the time limit of a statement on a busy machine.
    const plain = await startInProcess(join(root, 'plain'), { threads: true });
    const run = (address: string, sql: string) =>
      quorateInProcess(['shell', '-s', address, '--mode', 'csv', 'app', sql]);
    expect(await run(plain.address, ROWS)).toMatchObject({ code: 0 });
    const directory = join(root, 'encrypted');
    const joining = ['--join', plain.address, '--key-file', OLD];
    let { program, address } = await startProgram(directory, joining);
    await expect
      .poll(async () => (await run(address, LOOK)).stdout, { timeout: 30_000 })
      .toMatch(FOUND);
    await expect
      .poll(() => ownRows(directory, OLD), { timeout: 60_000, interval: 250 })
      .toMatch(FOUND);
    expect(readable(join(root, 'plain'))).not.toEqual([]);
    for (const key of [NEW, keyFile('newest', readFileSync(NEW, 'utf8').split('\n')[0])]) {
      await program.stop();
      ({ program, address } = await startProgram(directory, ['--key-file', key], address));
      expect((await run(address, LOOK)).stdout).toMatch(FOUND);
      expect(await ownRows(directory, key)).toMatch(FOUND);
    }
    expect(readable(directory)).toEqual([]);
    await program.stop();
    await plain.close();
    const refused = await quorateInProcess(['inspect', join(root, 'plain'), '--key-file', NEW]);
    expect(refused.stderr).toMatch(/is not encrypted, but a key was given/);
    for (const path of [join(root, 'plain'), directory]) rmSync(path, { recursive: true });
  },
);

test.each(['directory', 's3'])('backups have a key of their own: %s', async (kind) => {
  const s3 = kind === 's3' ? await S3Server.start() : undefined;
  const place = s3 === undefined ? join(root, 'backups') : 's3://bucket/here';
  const node = await startNode({
    dir: join(root, `saving-${kind}`),
    address: `127.0.0.1:${await freePort()}`,
    encryptionKey: readFileSync(OLD, 'utf8'),
    backup: {
      everyMs: ONE_BACKUP.everyMs,
      to: place,
      encryptionKey: readFileSync(OTHER, 'utf8'),
      s3: s3?.options,
    },
    log: () => undefined,
  });
  try {
    const app = node.database('app');
    await app.execute('create table t (x text)');
    await app.execute('insert into t values (?)', [`${SECRET} before`]);
    const source = () => openSource(place, s3?.options, readFileSync(OTHER, 'utf8'));
    const patience = { timeout: 60_000, interval: 250 };
    await expect
      .poll(async () => (await listBackups(await source()).catch(() => [])).length, patience)
      .toBe(1);
    await app.execute('insert into t values (?)', [`${SECRET} behind`]);
    const written = Date.now();
    const loggedTo = async (): Promise<number> => {
      // The time of the log moves on only with a write.
      await node
        .database('clock')
        .executeMultiple('create table if not exists t (a); insert into t values (1)');
      return (await listBackups(await source()))[0].loggedTo ?? 0;
    };
    await expect.poll(loggedTo, patience).toBeGreaterThan(written);
  } finally {
    await node.close();
  }
  expect(readable(root)).toEqual([]);
  const files = [...(s3?.objects.values() ?? [])];
  expect(files.length > 0).toBe(kind === 's3');
  expect(files.some((bytes) => Buffer.from(bytes).includes(SECRET))).toBe(false);
  if (s3 === undefined) {
    // A hash of the content would let somebody without the key confirm a guess of it.
    const [folder] = readdirSync(place).map((name) => join(place, name));
    const { databases } = JSON.parse(readFileSync(join(folder, 'quorate-backup.json'), 'utf8'));
    const hashOf = (name: string) =>
      createHash('sha256')
        .update(readFileSync(join(folder, name)))
        .digest('hex');
    for (const { file, sha256 } of databases) expect(sha256).toBe(hashOf(file));
  }
  const dir = join(root, `restored-${kind}`);
  const encryptionKey = readFileSync(OLD, 'utf8');
  const options = { dir, address: node.address, from: place, s3: s3?.options, encryptionKey };
  await expect(restoreBackup(options)).rejects.toThrow(
    /is encrypted with the key [0-9a-f]{16}: pass a key file/,
  );
  const backupKey = readFileSync(OTHER, 'utf8');
  await restoreBackup({ ...options, backupKey });
  expect(readable(dir)).toEqual([]);
  const saved = join(root, `${kind}.sqlite`);
  await quorateInProcess(['dump', dir, 'app', saved, '--key-file', OLD]);
  const found = readFileSync(saved);
  for (const text of ['before', 'behind']) expect(found.includes(`${SECRET} ${text}`)).toBe(true);
  rmSync(saved);
  await s3?.close();
});

test('errors about keys say how to fix them', async () => {
  const directory = join(root, 'mistakes');
  const { program, address } = await startProgram(directory, ['--key-file', OLD]);
  await program.stop();
  const start = (...args: string[]) =>
    quorate(['start', '--dir', directory, '--address', address, ...args]);
  expect((await start()).stderr).toMatch(/with key [0-9a-f]{16}, but no key was given/);
  expect((await start('--key-file', OTHER)).stderr).toMatch(
    /but the given key is [0-9a-f]{16}: pass the right key/,
  );
  for (const [text, message] of [
    ['', /the given key is empty. To create a key, run: openssl rand -hex 32/],
    ['secret', /a line of 6 characters\) is not/],
    ['ab'.repeat(31), /a line of 62 characters\) is not/],
  ] as const) {
    const found = await start('--key-file', keyFile('bad', text));
    expect(found).toMatchObject({ code: 2 });
    expect(found.stderr).toMatch(message);
  }
  expect((await start('--key-file', join(root, 'lost'))).stderr).toMatch(/cannot read .*lost/);
  cpSync(OLD, join(directory, 'key'));
  expect((await start('--key-file', join(directory, 'key'))).stderr).toMatch(
    /is inside the data directory/,
  );
  expect((await quorate(['inspect', directory])).stderr).toMatch(/is encrypted with key/);
  // Another host needs the key only.
  const copy = join(root, 'copy');
  cpSync(directory, copy, { recursive: true });
  expect(await quorateInProcess(['inspect', copy, '--key-file', NEW])).toMatchObject({ code: 0 });
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/app/index.ts';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { PROGRAM, Program, quorate, startProgram } from '../../support/processes/program.ts';
import { startThreeProcesses } from '../../support/processes/three-processes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* `quorate import FILE` against a node in a process of its own. */

const root = directoryForFile('import-file');
const TRANSACTION_MS = 3_000;
let address = '';

beforeAll(async () => {
  const flags = ['--transaction-total-ms', String(TRANSACTION_MS)];
  ({ address } = await startProgram(join(root, '1'), flags));
});

afterAll(() => Program.killAll());

async function open(database: string): Promise<ReturnType<typeof connect>> {
  const db = connect({ servers: [address], database });
  onTestFinished(() => db.close());
  await db.execute('CREATE TABLE t(n INTEGER)');
  return db;
}

/** Starts an import whose rows the test writes to its standard input. */
function importing(database: string, ...options: readonly string[]) {
  return importingAt(address, database, ...options);
}

function importingAt(servers: string, database: string, ...options: readonly string[]) {
  const args = [PROGRAM, 'import', '-s', servers, database, '-', '--table', 't', ...options];
  const child = spawn(process.execPath, args);
  onTestFinished(() => void child.kill('SIGKILL'));
  let said = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => {
      said += text;
    });
  return { child, ended: once(child, 'close').then(([code]) => ({ code, said })) };
}

test('a compressed file is imported, and a missing one is reported', async () => {
  const db = await open('file');
  const path = join(root, 'rows.csv.gz');
  const args = ['import', '-s', address, 'file', path, '--table', 't'];
  const missing = await quorate(args);
  expect([missing.code, missing.stderr]).toEqual([1, expect.stringContaining('cannot be read')]);
  writeFileSync(path, gzipSync('N\n1\n2\n'));
  expect(await quorate(args)).toEqual({ code: 0, stdout: 'imported 2 rows into t\n', stderr: '' });
  expect(await db.query('SELECT n FROM t')).toMatchObject([{ n: 1 }, { n: 2 }]);
});

test('one transaction has no time limit while rows arrive', async () => {
  const db = await open('slow');
  const { child, ended } = importing('slow');
  const pieces = 50;
  for (let i = 0; i < pieces; i++) {
    child.stdin.write('{"n": 1}\n'.repeat(10));
    await sleep((1.6 * TRANSACTION_MS) / pieces);
  }
  expect(await db.query('SELECT n FROM t')).toEqual([]);
  child.stdin.end();
  expect(await ended).toEqual({ code: 0, said: 'imported 500 rows into t\n' });
});

test('input that stalls loses the write lock, and --batch is not the advice', async () => {
  const db = await open('stalled');
  const { child, ended } = importing('stalled', '--batch', '20');
  child.stdin.write(`n\n${'1\n'.repeat(30)}`);
  const count = async (): Promise<number> => (await db.query('SELECT n FROM t')).length;
  await expect.poll(count, { timeout: 30_000 }).toBe(20);
  await sleep(1.5 * TRANSACTION_MS);
  await db.execute('INSERT INTO t VALUES (2)');
  child.stdin.end('1\n');
  const advice =
    /smaller --batch\. If the input pauses, save it to a file first;.* --from-line 22\n/;
  expect(await ended).toEqual({ code: 1, said: expect.stringMatching(advice) });
  expect(await count()).toBe(21);
});

test('Ctrl-C stops an import that waits for rows, and says where to continue', async () => {
  const db = await open('stopped');
  const { child, ended } = importing('stopped', '--batch', '20');
  child.stdin.write(`n\n${'1\n'.repeat(30)}`);
  const count = async (): Promise<number> => (await db.query('SELECT n FROM t')).length;
  await expect.poll(count, { timeout: 30_000 }).toBe(20);
  child.kill('SIGINT');
  const said =
    'quorate: stopped by Ctrl-C; the rows before line 22 were imported. To continue, repeat the command with --from-line 22\n';
  expect(await ended).toEqual({ code: 130, said });
  await db.execute('INSERT INTO t VALUES (2)');
  expect(await count()).toBe(21);
});

test.runIf(IS_FULL_RUN)(
  '--batch stores each row once, although the leader is killed within a batch',
  async () => {
    const nodes = await startThreeProcesses(join(root, 'three'));
    const servers = nodes.map((node) => node.address);
    const db = connect({ servers, database: 'app' });
    onTestFinished(() => db.close());
    await db.execute('CREATE TABLE t(n INTEGER)');
    const numbers = Array.from({ length: 5_000 }, (_, i) => i);
    const stored = async () => (await db.query('SELECT n FROM t ORDER BY rowid')).map(({ n }) => n);
    const { child, ended } = importingAt(servers.join(), 'app', '--batch', '1000');
    child.stdin.write(`n\n${numbers.slice(0, 2_500).join('\n')}\n`);
    await expect.poll(async () => (await stored()).length, { timeout: 60_000 }).toBe(2_000);
    const leader = await db.cluster.leader();
    await nodes[servers.indexOf(String(leader?.address))].stop('SIGKILL');
    child.stdin.end(numbers.slice(2_500).join('\n'));
    expect(await ended).toMatchObject({
      code: 0,
      said: expect.stringContaining('imported 5,000 rows'),
    });
    expect(await stored()).toEqual(numbers);
  },
);

test('a late key in a pipe is refused for a new table, and not put into a similar column', async () => {
  const { child, ended } = importing('late-key');
  child.stdin.end(`${'{"type": 1}\n'.repeat(1_000)}{"_type": 2}\n`);
  const said = expect.stringMatching(/line 1001: the JSON key "_type" .*Save the input to a file/);
  expect(await ended).toEqual({ code: 1, said });
});

test('a pipe that shows too late that its empty cells are NULL is refused', async () => {
  const db = await open('late');
  await db.execute('ALTER TABLE t ADD COLUMN s TEXT');
  const filling = `2,${'x'.repeat(1000)}\n`.repeat(300);
  const run = (first: string, ...options: string[]) => {
    const { child, ended } = importing('late', ...options);
    child.stdin.end(`n,s\n${first}\n${filling}3,""\n`);
    return ended;
  };
  const said = expect.stringMatching(/line 303 .* since line 2 .*--null ''; nothing was imported/);
  expect(await run('1,')).toEqual({ code: 1, said });
  expect(await run('1,', '--from-line', '300')).toEqual({ code: 1, said });
  expect(await run('1,', '--null', '')).toMatchObject({ code: 0 });
  // An empty number is NULL in either case.
  expect(await run(',a')).toMatchObject({ code: 0 });
  expect(await db.query('SELECT s FROM t WHERE n = 1')).toMatchObject([{ s: null }]);
});

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import process from 'node:process';
import { PassThrough } from 'node:stream';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { connect } from '../../../src/app/index.ts';
import { whyNoLeader } from '../../../src/cli/database-hints.ts';
import { Output } from '../../../src/cli/shell/output/output.ts';
import { ShellSession } from '../../../src/cli/shell/shell-session.ts';
import { interact } from '../../../src/cli/shell/terminal.ts';
import { freePort } from '../../support/processes/processes.ts';
import {
  PROGRAM,
  Program,
  quorate,
  quorateInProcess,
  startProgram,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* `quorate shell` and `quorate cluster` against a node in a process of its own. */

const root = directoryForFile('shell');
let address = '';

beforeAll(async () => {
  ({ address } = await startProgram(join(root, '1'), ['--id', '1']));
});

afterAll(async () => {
  await Program.killAll();
});

const shell = (args: readonly string[], input = '') =>
  quorate(['shell', '-s', address, ...args], input);

/** Runs the shell in this process, where it has no standard input. */
const shellInProcess = (args: readonly string[]) =>
  quorateInProcess(['shell', '-s', address, ...args]);

test.each([
  ['csv', 'a,b\n1,"x,""y"\n'],
  ['json', '[{"a":1,"b":"x,\\"y"}]\n'],
  ['list', '1|x,"y\n'],
])('one statement as %s', async (mode, stdout) => {
  const result = await shellInProcess(['-m', mode, 'app', `select 1 as a, 'x,"y' as b`]);
  expect(result).toEqual({ code: 0, stdout, stderr: '' });
});

/** Each way in which rows get into a file, which may have 4 KiB here. */
test.each(["app '.mode csv' '.output cut.csv'", '-m csv app'])(
  'a disk that takes only a part is no success: %s',
  async (args) => {
    const rows = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 2000) select i from n`;
    const line = `ulimit -f 4; exec "$0" "$1" shell -s ${address} ${args} '${rows}' > standard.csv`;
    const cut = new Program(['bash', '-c', line, process.execPath, PROGRAM], { cwd: root });
    const { code, stderr } = await cut.finish();
    expect(stderr).toMatch(
      /FILE_FAILED: cannot write to (cut\.csv|standard output), so the output is incomplete.*EFBIG/,
    );
    expect(code).toBe(1);
  },
);

test('a reader that closes the pipe, as head does, ends the shell without a stack trace', async () => {
  const rows = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 99999) select i from n`;
  const line = `"$0" "$1" shell -s ${address} -m list app '${rows}' | head -1`;
  const head = new Program(['bash', '-c', line, process.execPath, PROGRAM]);
  expect(await head.finish()).toEqual({ code: 0, stdout: '1\n', stderr: '' });
});

test('statements over lines, transactions and dot commands from standard input', async () => {
  const lines = ['create table t(', ' x);', 'begin;', 'insert into t values(1);', 'rollback;'];
  lines.push(
    'begin;',
    'insert into t values(2);',
    'commit;',
    '.mode csv',
    'select * from t;',
    '.leader',
  );
  expect(await shell(['app'], lines.join('\n'))).toEqual({
    code: 0,
    stdout: `x\n2\n1 ${address}\n`,
    stderr: '',
  });
});

test('one connection lasts as long as the shell, typed, piped or in an argument', async () => {
  const lines = [
    'drop table if exists child; drop table if exists parent;',
    'create table parent(id integer primary key);',
    'create table child(id integer primary key, p references parent on delete cascade);',
    'insert into parent values(1); insert into child values(10, 1), (11, 1);',
    'pragma foreign_keys = off;',
    'create temp table seen(id);',
    'insert into seen values(last_insert_rowid());',
    'drop table parent;',
    'select (select count(*) from child) as children, id from seen;',
  ];
  const expected = { code: 0, stdout: 'children,id\n2,11\n', stderr: '' };
  expect(await shell(['-m', 'csv', 'state'], lines.join('\n'))).toEqual(expected);
  expect(await shell(['-m', 'csv', 'state', lines.join(' ')])).toEqual(expected);
  expect(await shellInProcess(['-m', 'list', 'state', 'pragma foreign_keys'])).toMatchObject({
    stdout: '1\n',
  });
});

test('DROP TABLE does not take the rows of other tables with it unasked', async () => {
  const family = `create table "the parent"(id integer primary key, q unique); create table leaf(p references "The Parent"(q) on delete set null);
    create table other(p references "the parent"); insert into "the parent" values(1, 2); insert into leaf values(2);`;
  const refused = await shell(
    ['-m', 'list', 'drops'],
    `${family} drop table if exists main."the parent";`,
  );
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(
      'DROP_CASCADES: dropping the parent would delete or change rows of leaf',
    ),
  });
  const text = 'drop table leaf; drop table "the parent"; select count(*) from sqlite_schema';
  expect(await shellInProcess(['-m', 'list', 'drops', text])).toEqual({
    code: 0,
    stdout: '1\n',
    stderr: '',
  });
});

test('the first failure ends the text, on standard error, with 1', async () => {
  expect(await shell(['-m', 'list', 'app'], 'select 1; select bad;\nselect 3;')).toEqual({
    code: 1,
    stdout: '1\n',
    stderr: 'Error: SQLITE_ERROR: no such column: bad [line 1, column 18]\n',
  });
});

test('.read as an argument names the file, line and column of a failure', async () => {
  const path = join(root, 'failing.sql');
  writeFileSync(path, '\nselect bad;');
  expect(await shell(['app', `.read ${path}`])).toEqual({
    code: 1,
    stdout: '',
    stderr: `quorate: SQLITE_ERROR: no such column: bad [${path} line 2, column 8]\n`,
  });
});

test('an input that ends inside a transaction says that it was rolled back', async () => {
  const told = 'TX_ABORTED: the input ended inside a transaction, which was rolled back';
  const lost = 'create table lost(x); begin; insert into lost values(1);';
  const once = await shell(['app', lost]);
  expect(once).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(told) });
  const piped = await shell(['app'], 'begin;\ninsert into lost values(2);\n');
  expect(piped).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(told) });
  expect(await shellInProcess(['-m', 'list', 'app', 'select count(*) from lost'])).toMatchObject({
    stdout: '0\n',
  });
});

test('SQL behind a dot command in the arguments runs', async () => {
  const printed = await shellInProcess(['app', '.mode csv', "select '=1' as a"]);
  expect(printed).toEqual({ code: 0, stdout: 'a\n=1\n', stderr: '' });
  const safe = await shellInProcess(['--spreadsheet', 'app', "select '=1' as a"]);
  expect(safe).toEqual({ code: 0, stdout: "\ufeffa\n'=1\n", stderr: '' });
});

test('Ctrl-C ends a shell and says what has become of the data', async () => {
  const endless =
    'with recursive n(i) as (select 1 union all select i + 1 from n) select max(i) from n;';
  for (const [before, told] of [
    ['create table stopped(x);', 'No transaction was open'],
    ['begin; insert into stopped values(1);', 'The open transaction was rolled back'],
  ] as const) {
    const text = `${before} select 'now'; ${endless}`;
    const program = Program.quorate(['shell', '-s', address, '-m', 'list', 'app'], text);
    await program.says('now');
    const { code, stderr } = await program.stop('SIGINT');
    expect(code).toBe(130);
    expect(stderr).toContain(told);
  }
  const left = await shellInProcess(['-m', 'list', 'app', 'select count(*) from stopped']);
  expect(left.stdout).toBe('0\n');
});

test('a mistyped database name is reported, and .databases lists the right ones', async () => {
  await shellInProcess(['booking', 'create table seat(x)']);
  const hint = 'there is no database boking yet; did you mean booking?\n';
  expect(await shell(['boking', 'select * from seat'])).toMatchObject({
    code: 1,
    stderr: `${hint}quorate: SQLITE_ERROR: no such table: seat\n`,
  });
  const piped = await shell(['boking'], 'select * from seat;');
  expect(piped.stderr).toBe(`Error: SQLITE_ERROR: no such table: seat [line 1]\n${hint}`);
  expect(await shellInProcess(['boking', '.tables'])).toMatchObject({ code: 0, stderr: hint });
  expect(await shellInProcess(['booking', 'select * from seet'])).toMatchObject({
    stderr: 'quorate: SQLITE_ERROR: no such table: seet\n',
  });
  const status = await quorateInProcess(['migrate', 'status', '-s', address, '-d', 'boking']);
  expect(status).toMatchObject({ code: 0, stderr: `quorate: ${hint}` });
  const listed = await shellInProcess(['-m', 'csv', 'boking', '.databases']);
  expect(listed.stdout).toContain('booking');
  expect(listed.stdout).not.toContain('boking');
});

/** Types lines at a prompt; what it printed, and what it said on standard error. */
async function type(
  name: string,
  lines: readonly string[],
  server = address,
): Promise<[string, string]> {
  vi.stubEnv('HOME', root); // Its history is written there.
  const printed: string[] = [];
  const said = vi.spyOn(console, 'error').mockImplementation(() => undefined);
  const database = connect({ servers: [server], database: name });
  const session = new ShellSession(
    database,
    new Output({ mode: 'list' }, (text) => void printed.push(text)),
    undefined,
  );
  const input = new PassThrough();
  input.end(lines.map((line) => `${line}\n`).join(''));
  try {
    const terminal = new PassThrough().resume() as unknown as NodeJS.WriteStream;
    await interact(session, input as unknown as NodeJS.ReadStream, terminal);
    // A terminal that is still being read would keep the process alive.
    expect(input.isPaused()).toBe(true);
    return [printed.join(''), said.mock.calls.join('\n')];
  } finally {
    await session.close();
    await database.close();
    said.mockRestore();
    vi.unstubAllEnvs();
  }
}

test('at the prompt, quit and help work without the dot', async () => {
  for (const word of ['exit', 'quit', 'QUIT;', '.quit']) {
    expect(await type('app', ['select 1;', word, 'select 2;'])).toEqual([
      expect.stringMatching(/commands\.\n1\n$/),
      '',
    ]);
  }
  expect((await type('app', ['help', 'select 7', 'exit', ';']))[0]).toContain('.import');
});

test('Ctrl-D ends the shell after the statements that were typed before it', async () => {
  expect(await type('app', ['select 1;', 'select 2;', '\x04'])).toEqual([
    expect.stringMatching(/\n1\n2\n$/),
    '',
  ]);
});

test('a user who leaves inside a transaction is told that nothing of it is stored', async () => {
  const lines = ['create table typed(x);', 'begin;', 'insert into typed values(1);', 'exit'];
  expect((await type('left', lines))[1]).toContain('The open transaction was rolled back');
  expect(await shellInProcess(['-m', 'list', 'left', 'select count(*) from typed'])).toMatchObject({
    stdout: '0\n',
  });
});

test('the prompt greets with a hint where the database is missing', async () => {
  expect((await type('nowhere', ['exit']))[0]).toContain('there is no database nowhere yet');
});

test('the prompt does not say that it is connected where nobody answers', async () => {
  const [printed] = await type('app', ['exit'], `127.0.0.1:${await freePort()}`);
  expect(printed).toContain('Not connected yet: no leader found among the servers: 127.0.0.1:');
  expect(printed).toContain('connection refused');
});

test('a shell that ends at once does not say that there is no leader', async () => {
  const database = connect({ servers: [address], database: 'app' });
  const told = whyNoLeader(database);
  await database.close();
  expect(await told).toBeUndefined();
});

test('a transfer to the leader succeeds, and leaves open transactions alone', async () => {
  const database = connect({ servers: [address], database: 'transfer' });
  await database.transaction(
    async (tx) => {
      await tx.execute('create table t(a)');
      const result = await quorate(['cluster', 'transfer', address, '-s', address]);
      expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining(`at ${address}`) });
    },
    { idleMs: 60_000 },
  );
  expect(await database.query('select * from t')).toEqual([]);
  await database.close();
});

test('refusals of the cluster command have error codes', async () => {
  for (const [args, code] of [
    [['remove', '99'], 'MEMBER_NOT_FOUND'],
    [['assign', '99', 'voter'], 'MEMBER_NOT_FOUND'],
    [['transfer', '99'], 'MEMBER_NOT_FOUND'],
    [['add', '1', '127.0.0.1:9'], 'DUPLICATE_ID'],
  ] as const) {
    const result = await quorate(['cluster', ...args, '-s', address]);
    expect(result).toMatchObject({ code: 1, stdout: '' });
    expect(result.stderr).toContain(`quorate: ${code}: `);
  }
});

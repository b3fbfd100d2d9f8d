import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { connect, type Database } from '../../../dist/index.js';
import {
  Program,
  quorate,
  quorateInProcess,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('offline');
const file = (name: string): string => join(root, name);
/** The directory of a node that was killed. */
const dead = file('dead');
let rows = 0;

/** Names, lengths and times of change: whoever writes changes one of them. */
function stateOf(directory: string): string[] {
  return readdirSync(directory).map((name) => {
    const { size, mtimeMs, ctimeMs } = statSync(join(directory, name));
    return `${name} ${size} ${mtimeMs} ${ctimeMs}`;
  });
}

interface Report {
  readonly ok: boolean;
  readonly usedBy?: string;
  readonly id: string;
  readonly lastIndex: number;
  readonly members: readonly { readonly id: string; readonly role: string }[];
  readonly databases: readonly { readonly name: string; readonly bytes: number }[];
  readonly problems: readonly string[];
}

async function inspect(
  directory: string,
  run = quorateInProcess,
): Promise<Report & { readonly code: number | null }> {
  const { code, stdout, stderr } = await run(['inspect', directory, '--json']);
  expect(stderr).toBe('');
  return { ...JSON.parse(stdout), code };
}

/** How many rows a dump has, and what SQLite says of the file. */
async function rowsIn(path: string): Promise<string> {
  const sql = 'pragma integrity_check; select count(*), count(distinct v) from t';
  return (await new Program(['sqlite3', path, sql]).finish()).stdout;
}

const closedSegments = (directory: string): string[] =>
  readdirSync(directory).filter((name) => /^\d{16}-/.test(name));

/** Writes so much that the node brings its page file up to date, and that a test can cut segments off the log. */
async function untilCheckpoint(database: Database): Promise<void> {
  await database.execute('create table padding (v blob)');
  await vi.waitFor(
    async () => {
      await database.execute('insert into padding values (randomblob(1000000))');
      expect(readdirSync(dead)).toContain('quorate-checkpoint');
      expect(closedSegments(dead).length).toBeGreaterThan(2);
    },
    { timeout: 240_000, interval: 10 },
  );
}

/** Inserts rows with four writers, and counts them in `rows`. */
async function writeUntil(database: Database, isOver: () => boolean): Promise<void> {
  const write = async (): Promise<void> => {
    while (!isOver()) {
      await database.execute('insert into t (v) values (hex(randomblob(3000)))');
      rows++;
      // Without a pause a slow look would make the data larger, and the next look slower.
      await delay(20);
    }
  };
  await Promise.all([write(), write(), write(), write()]);
}

beforeAll(async () => {
  const { program, address } = await startProgram(dead);
  const database = connect({ servers: [address], database: 'app' });
  await database.execute('create table t (id integer primary key, v text)');
  // While the node writes, each look finds a whole directory: without a checkpoint, and with one.
  for (let look = 0; look < 4; look++) {
    if (look === 2) await untilCheckpoint(database);
    const before = rows;
    const path = file(`live-${look}.sqlite`);
    let isOver = false;
    // The writers stop when the dump's file exists, because the dump has then finished reading the directory.
    const writers = writeUntil(database, () => isOver || existsSync(path));
    try {
      // Separate processes do not hold up the writers.
      expect(await inspect(dead, quorate)).toMatchObject({ code: 0, ok: true, problems: [] });
      const dumped = await quorate(['dump', dead, 'app', path]);
      expect(dumped).toMatchObject({ code: 0, stderr: '' });
    } finally {
      isOver = true;
      await writers;
    }
    const [state, counts = ''] = (await rowsIn(path)).split('\n');
    expect(state).toBe('ok');
    expect(Number(counts.split('|')[0])).toBeGreaterThanOrEqual(before);
  }
  expect((await inspect(dead)).usedBy).toBe(
    `process ${program.pid} on ${(await new Program(['hostname']).finish()).stdout.trim()}`,
  );
  await database.close();
  await program.stop('SIGKILL');
});

afterAll(async () => {
  await stopAll();
});

test('a dump says which entries an idle member cannot prove committed, and how to get them', async () => {
  const [one, two] = [file('quiet-1'), file('quiet-2')];
  const first = await startInProcess(one);
  const second = await startInProcess(two, { join: [first.address] });
  await first.database('app').execute('create table t (id integer primary key, v text)');
  await expect.poll(async () => (await second.status()).databases).toContain('app');
  for (const node of [second, first]) await node.close();
  const dump = ['dump', two, 'app', file('quiet.sqlite')];
  const known = ['dump', two, 'app', file('known.sqlite'), '--committed-only'];
  expect(await quorateInProcess(known)).toMatchObject({ code: 0, stderr: '' });
  // Older releases do not write down what was committed.
  rmSync(join(two, 'quorate-commit'));
  const refused = await quorateInProcess([...dump, '--committed-only']);
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(
      /database app, but only in log entries that are not known to be committed.*omit --committed-only/,
    ),
  });
  expect(await quorateInProcess(dump)).toMatchObject({ code: 0, stderr: '' });
});

test('the directory of a dead node gives all that was acknowledged, and stays as it is', async () => {
  const before = stateOf(dead);
  const report = await inspect(dead);
  expect(report).toMatchObject({ code: 0, ok: true, members: [{ id: report.id, role: 'voter' }] });
  expect(report.usedBy).toBeUndefined();
  expect(report.databases.map(({ name }) => name)).toEqual(['app']);
  const { code, stdout } = await quorate(['dump', dead, 'app', file('dead.sqlite')]);
  expect([code, stdout]).toEqual([0, expect.stringContaining('integrity_check: ok')]);
  expect(await rowsIn(file('dead.sqlite'))).toBe(`ok\n${rows}|${rows}\n`);
  expect(stateOf(dead)).toEqual(before);
  expect(readdirSync(root).filter((name) => name.includes('partial'))).toEqual([]);
});

describe('errors say what is wrong and what to do', () => {
  test('an existing file, a missing database, a path that is not a data directory', async () => {
    writeFileSync(file('taken'), 'mine');
    expect(await quorate(['dump', dead, 'app', file('taken')])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('FILE_EXISTS'),
    });
    expect(readFileSync(file('taken'), 'utf8')).toBe('mine');
    const inside = await quorateInProcess(['dump', dead, 'app', join(dead, 'app.sqlite')]);
    expect(inside.stderr).toContain('choose an output file outside it');
    const none = await quorateInProcess(['dump', dead, 'App', file('none.sqlite')]);
    expect(none.stderr).toContain("contains no database named 'App'; it contains app");
    expect(existsSync(file('none.sqlite'))).toBe(false);
    const told = async (directory: string) =>
      (await quorateInProcess(['inspect', directory])).stderr;
    expect(await told(file('nowhere'))).toContain('there is no directory');
    expect(existsSync(file('nowhere'))).toBe(false);
    expect(await told(join(dead, 'info.yaml'))).toContain(
      `pass the directory that contains it, ${dead}`,
    );
    mkdirSync(file('empty'));
    const empty = await inspect(file('empty'), quorate);
    expect(empty).toMatchObject({
      code: 1,
      problems: [expect.stringContaining('not the data directory of a node')],
    });
    expect(readdirSync(file('empty'))).toEqual([]);
  });

  test('a log whose end is gone: the dump says that it is older', async () => {
    const copy = file('cut');
    cpSync(dead, copy, { recursive: true, filter: (path) => !path.endsWith('.live') });
    const [, , ...later] = readdirSync(copy).filter((name) => /^(\d{16}-|open-)/.test(name));
    for (const name of later) rmSync(join(copy, name));
    expect((await inspect(copy)).problems[0]).toContain('part of the log may be lost');
    const saved = await quorateInProcess(['dump', copy, 'app', file('cut.sqlite')]);
    expect(saved.stdout).toContain('may lack recent writes');
  });

  test('a damaged segment is named, and the data before it can be dumped', async () => {
    const copy = file('damaged');
    cpSync(dead, copy, { recursive: true, filter: (path) => !path.endsWith('.live') });
    const name = closedSegments(copy).at(-1) ?? 'open-1';
    const bytes = readFileSync(join(copy, name));
    bytes[100_000] ^= 1;
    writeFileSync(join(copy, name), bytes);
    const report = await inspect(copy);
    expect(report).toMatchObject({ code: 1, ok: false });
    expect(report.problems[0]).toContain(`${name} is damaged at byte`);
    expect((await quorateInProcess(['inspect', copy])).stdout).toMatch(
      new RegExp(`${name} .*DAMAGED`),
    );
    // A checkpoint after the damaged entry would make up for it.
    rmSync(join(copy, 'quorate-checkpoint'));
    const path = file('damaged.sqlite');
    const refused = await quorateInProcess(['dump', copy, 'app', path]);
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('--until-damage') });
    const saved = await quorateInProcess(['dump', copy, 'app', path, '--until-damage']);
    expect(saved.stdout).toContain('the log is damaged');
    expect(await rowsIn(path)).toMatch(/^ok\n[1-9]/);
  });
});

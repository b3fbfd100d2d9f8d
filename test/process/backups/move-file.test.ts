import { spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { QuorateNode } from '../../../dist/index.js';
import {
  answerOf,
  PROGRAM,
  Program,
  startInProcess,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* `quorate restore --move` with the files of an application in WAL mode. */

const root = directoryForFile('move');
const CONTAINER = ['-r', '--pid', '--fork', '--mount-proc'];
const hasContainers = spawnSync('unshare', [...CONTAINER, 'true']).status === 0;
let node: QuorateNode;

beforeAll(async () => {
  node = await startInProcess(join(root, 'node'));
});

afterAll(async () => {
  await stopAll();
});

function application(name: string): DatabaseSync {
  const db = new DatabaseSync(join(root, name));
  db.exec('pragma journal_mode = wal; create table sale (id); insert into sale values (1)');
  return db;
}

const restore = (name: string) => ['restore', '-s', node.address, `--only=${name}`];
const move = (name: string) => [...restore(name), '--move', join(root, name)];
const salesIn = (name: string) => node.database(name).query('select id from sale');

test('a file that was closed is moved without a doubt', async () => {
  application('closed.db').close();
  const { code, said } = await answerOf(move('closed.db'));
  expect(code).toBe(0);
  expect(said).not.toContain('cannot tell');
});

test('the file of an application that has ended without closing it is moved', async () => {
  const db = application('live.db');
  for (const suffix of ['', '-wal', '-shm'])
    copyFileSync(join(root, `live.db${suffix}`), join(root, `ended.db${suffix}`));
  db.close();
  const said = expect.stringContaining('cannot tell');
  expect(await answerOf(move('ended.db'))).toEqual({ code: 0, said });
  expect(await salesIn('ended.db')).toEqual([{ id: 1 }]);
});

test.skipIf(!hasContainers)(
  'the advice saves the later commits of an application in another container',
  async () => {
    const db = application('open.db');
    const command = ['unshare', ...CONTAINER, process.execPath, PROGRAM, ...move('open.db')];
    const { stderr } = await new Program(command).finish();
    const advice = /cannot tell .* without --move and with the file (\S+)\. /.exec(stderr);
    db.exec('insert into sale values (2)');
    db.close();
    expect(await answerOf([...restore('open.db'), `${advice?.[1]}`])).toMatchObject({ code: 0 });
    expect(await salesIn('open.db')).toEqual([{ id: 1 }, { id: 2 }]);
  },
);

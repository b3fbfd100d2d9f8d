import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { type QuorateNode, restoreCluster, startNode } from '../../dist/index.js';
import { freePort } from '../support/processes/processes.ts';
import { answerOf } from '../support/processes/program.ts';
import { PATIENT } from '../support/processes/three-nodes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { installLibsql } from './libsql.ts';
import { interoperabilityRequired } from './peers.ts';

/* Files and dumps with vector indexes, on their way from real libSQL into a cluster and out of it again. */

const root = directoryForFile('libsql-files');
const libsql = await installLibsql(root);
const nodes: QuorateNode[] = [];
let names = 0;

afterAll(async () => {
  for (const node of nodes) await node.close();
});

const newPath = (): string => join(root, `${++names}`);

function withLibsql(file: string, script: string): string {
  if (typeof libsql === 'string') throw new Error(libsql);
  const database = libsql(file);
  database.exec(script);
  database.close();
  return file;
}

async function restored(file: string, allowUnusable = false): Promise<QuorateNode> {
  const place = { dir: newPath(), address: `127.0.0.1:${await freePort()}` };
  await restoreCluster({ ...place, databases: { app: file }, allowUnusable });
  const node = await startNode({ ...place, ...PATIENT });
  nodes.push(node);
  await node.ready();
  return node;
}

async function column(node: QuorateNode, sql: string, database = 'app'): Promise<unknown[]> {
  return (await node.database(database).query(sql)).map((row) => row[0]);
}

function sqlite3(file: string, command: string): string {
  return execFileSync('sqlite3', [file, command], { encoding: 'utf8', maxBuffer: 2 ** 26 }).trim();
}

const SCHEMA = `
  create table doc (id integer primary key, kind, v F32_BLOB(2));
  create index near on doc (libsql_vector_idx(v, 'metric=L2') /* by distance */);
  create index odd on doc (libsql_vector_idx(v)) where kind = 1;
  create table word (w text primary key, v FLOAT32(2)) without rowid;
  create index words on word (libsql_vector_idx(v));`;
const ROWS = `
  with recursive n(i) as (select 1 union all select i + 1 from n where i < 600)
    insert into doc select i, i % 2, iif(i = 600, null, vector32(json_array(i, 1))) from n;
  insert into word values ('up', vector32('[0,1]')), ('right', '[1,0]');`;
const NAMES = 'select name from sqlite_schema order by 1';

async function expectAllRows(node: QuorateNode, database = 'app'): Promise<void> {
  const ask = (sql: string): Promise<unknown[]> => column(node, sql, database);
  expect(await ask(NAMES)).toEqual(['doc', 'near', 'odd', 'word', 'words']);
  expect(await ask('select count(*) from doc union all select count(*) from word')).toEqual([
    600, 2,
  ]);
  expect(await ask('select count(id) from doc where kind = 1')).toEqual([300]);
  expect(await ask("select id from vector_top_k('near', '[7.1,1]', 2)")).toEqual([7, 8]);
  expect(await ask("select id from vector_top_k('odd', '[2,1]', 2)")).toEqual([3, 5]);
  expect(await ask("select id from vector_top_k('words', '[1,0]', 1)")).toEqual(['right']);
  expect(await ask('pragma integrity_check')).toEqual(['ok']);
}

test('libSQL can be installed where it is required', () => {
  if (interoperabilityRequired) expect(libsql).toBeTypeOf('function');
});

describe.skipIf(typeof libsql === 'string')('vector indexes of libSQL', () => {
  const settings = ['auto_vacuum = none', 'auto_vacuum = full', 'page_size = 8192'];
  test.each(settings)('are converted by a restore, with %s', async (setting) => {
    const file = withLibsql(newPath(), `pragma ${setting}; ${SCHEMA} ${ROWS}`);
    const before = readFileSync(file);
    const node = await restored(file);
    expect(readFileSync(file).equals(before)).toBe(true);
    await expectAllRows(node);
    await node.database('app').execute('vacuum');
    await expectAllRows(node);
  });

  test('are converted when their tables are empty', async () => {
    const node = await restored(withLibsql(newPath(), SCHEMA));
    await node.database('app').executeMultiple(ROWS);
    await expectAllRows(node);
  });

  test('come with a dump, and the backup of the result can be checked and restored', async () => {
    const node = await restored(withLibsql(newPath(), 'create table other (a)'));
    const dump = newPath();
    writeFileSync(dump, sqlite3(withLibsql(newPath(), SCHEMA + ROWS), '.dump'));
    const loaded = await answerOf(['shell', '-s', node.address, 'dumped', `.read ${dump}`]);
    expect(loaded).toMatchObject({ code: 0 });
    await expectAllRows(node, 'dumped');
    const backup = newPath();
    await node.database('dumped').backup(backup);
    expect(sqlite3(backup, 'pragma quick_check')).toBe('ok');
    await expectAllRows(await restored(backup));
    const scratch = newPath();
    await answerOf(['restore', '--dir', scratch, '--address', '127.0.0.1:9100', `app=${backup}`]);
    const { said } = await answerOf(['dump', scratch, 'app', newPath()]);
    expect(said).toContain('integrity_check: ok');
  });

  test('leave shadow tables behind in a script, which a backup and its restore keep', async () => {
    const node = await restored(withLibsql(newPath(), 'create table other (a)'));
    const database = node.database('script');
    await database.executeMultiple(`${SCHEMA} ${ROWS}
      create table libsql_vector_meta_shadow (name text primary key, metadata blob) without rowid;
      create table near_shadow (index_key integer, data blob, primary key (index_key))`);
    const backup = newPath();
    await database.backup(backup);
    expect(await column(await restored(backup), NAMES)).toEqual(
      await column(node, NAMES, 'script'),
    );
  });
});

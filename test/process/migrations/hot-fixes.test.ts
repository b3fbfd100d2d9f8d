import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { connect, migrationsFromFolder, type QuorateNode } from '../../../dist/index.js';
import { answerOf } from '../../support/processes/program.ts';
import { startThreeNodes } from '../../support/processes/three-nodes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Does on three nodes exactly what the error messages say. */

type Files = Readonly<Record<string, string>>;

const root = directoryForFile('hot-fixes');
const nodes: QuorateNode[] = [];
const INIT = { '0001_post.sql': 'create table post (id integer primary key, title text)' };

function folder(files: Files): string {
  const directory = mkdtempSync(join(root, 'release-'));
  for (const [name, sql] of Object.entries({ ...INIT, ...files }))
    writeFileSync(join(directory, name), sql);
  return directory;
}

async function start(database: string, files: Files) {
  const schema = { migrations: await migrationsFromFolder(folder(files)) };
  const db = connect({
    servers: nodes.map(({ address }) => address),
    database,
    schema,
    log: () => undefined,
  });
  onTestFinished(() => db.close());
  await db.schema?.ready();
  return db;
}

function up(database: string, files: Files) {
  return answerOf(['migrate', 'up', '-m', folder(files), '-s', nodes[0].address, '-d', database]);
}

beforeAll(async () => {
  nodes.push(...(await startThreeNodes(root)));
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.close({ handover: false })));
});

it('two branches that change one table serve after the command from the error', async () => {
  const [tags, fix] = ['alter table post add tags', 'alter table post add fix'];
  await start('staging', { '0002_tags.sql': tags });
  const running = await start('production', { '0002_fix.sql': fix });
  const merged = { '0002_tags.sql': tags, '0003_fix.sql': fix };
  await (await start('staging', merged)).query('select tags, fix from post');
  const { code, said } = await up('production', merged);
  expect(code).not.toBe(0);
  const [, command = ''] = said.match(/and then run quorate (.*)/) ?? [];
  expect(await answerOf(command.split(' '))).toMatchObject({ code: 0 });
  await (await start('production', merged)).query('select tags, fix from post');
  await running.execute('insert into post (fix) values (1)');
});

it('a hot-fix after a rollback is applied in both ways that the error gives', async () => {
  const rename = { '0002_name.sql': 'alter table post rename title to name' };
  const fix = 'create unique index one_id on post (id)';
  for (const database of ['restored', 'left-out']) {
    await (await start(database, {})).close();
    await (await start(database, rename)).close();
    await expect(start(database, { '0002_fix.sql': fix })).rejects.toThrow(
      /restore 0002_name before 0002_fix.* leave 0002_fix out as well, and apply that with quorate migrate up/,
    );
  }
  const both = { ...rename, '0003_fix.sql': fix };
  await (await start('restored', both)).query('select name from post indexed by one_id');
  const rolledBack = await start('left-out', {});
  expect(await up('left-out', both)).toMatchObject({ code: 0 });
  await rolledBack.query('select title from post indexed by one_id');
});

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Database, migrationsFromFolder, type QuorateNode } from '../../../dist/index.js';
import { eventually, freePort } from '../../support/processes/processes.ts';
import { answerOf, Program } from '../../support/processes/program.ts';
import { startThreeNodes } from '../../support/processes/three-nodes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Three real nodes, directories of migrations, and an operator with nothing but the command line. */

const root = directoryForFile('migrate');
const nodes: QuorateNode[] = [];
let servers = '';
/** A copy of the first release, which nobody upgrades. */
let old: Database;

const FILES = {
  '0001_item.expand.sql': 'create table item (id integer primary key, title text);',
  '0002_name.expand.sql': 'alter table item add column name text;',
  '0003_drop.contract.sql': 'alter table item drop column title;',
  '0004_bad.expand.sql': 'create table good (x); create table bad (x;',
};

/** A directory with the first few of them. */
function folder(count: number): string {
  const directory = join(root, `release-${count}`);
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of Object.entries(FILES).slice(0, count)) {
    writeFileSync(join(directory, name), text);
  }
  return directory;
}

function migrate(...args: readonly string[]): Program {
  return Program.quorate(['migrate', ...args, '-s', servers, '-d', 'app']);
}

async function answer(...args: readonly string[]): Promise<{ code: number; stdout: string }> {
  const { code, said } = await answerOf(['migrate', ...args, '-s', servers, '-d', 'app']);
  return { code, stdout: said };
}

beforeAll(async () => {
  nodes.push(...(await startThreeNodes(root)));
  servers = nodes.map(({ address }) => address).join(',');
  const [, second] = nodes;
  if (second === undefined) throw new Error('no second node');
  const migrations = await migrationsFromFolder(folder(1));
  old = second.database('app', { schema: { migrations, release: '1.0.0' } });
  await old.schema?.ready();
});

afterAll(async () => {
  await Program.killAll();
  await Promise.all(nodes.map((node) => node.close({ handover: false })));
});

it('up applies what it may, names the program that blocks the rest, and ends once the suggested command was run', async () => {
  const checked = await answer('check', '-m', folder(3), '--json');
  expect(checked.code).toBe(0);
  expect(JSON.parse(checked.stdout)).toMatchObject([
    {
      verdict: 'fine',
      canServe: false,
      waits: [{ migration: '0003_drop', obstacle: 'older-code' }],
    },
  ]);

  const left = migrate('up', '-m', folder(3), '--release', '2.0.0');
  await left.says('older code would break: upgrade them');
  expect(left.stdout).toContain('0002_name is applied');
  // The first word may be the leader's refusal. It is healthy, so nobody is told to exclude it.
  await left.says(`for ${nodes[1]?.address} (release 1.0.0)\n`);
  expect(left.stdout).not.toContain('migrate exclude');
  expect((await left.stop('SIGINT')).code).toBe(130);
  // Nobody waits for it any more, and the old copy is still waited for.
  const members = 'select kind, release from __quorate_schema_member';
  expect(await old.query(members)).toEqual([{ kind: 'node', release: '1.0.0' }]);

  const waits = migrate('up', '-m', folder(3), '--release', '2.0.0');
  const blocked = migrate('up', '-m', folder(3), '--timeout', '4').finish();
  await waits.says('older code would break');
  expect(await blocked).toMatchObject({
    code: 3,
    stdout: expect.stringContaining('0003_drop is waiting'),
  });
  const address = nodes[1]?.address ?? '';
  expect((await answer('exclude', address, '--reason', 'gone')).code).toBe(0);
  expect(await waits.finish()).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/0003_drop is applied.*\n(.*\n)*done: .* are applied\n$/),
  });
  await eventually('the old copy is fenced', async () => {
    const error = await old.query('select title from item').catch((e: unknown) => e);
    return Object(error).code === 'SCHEMA_FENCED' ? true : undefined;
  });
});

it('a mistyped name or database makes the command fail', async () => {
  for (const action of ['repair', 'release', 'override']) {
    const decided = migrate(action, '0003_dorp').finish();
    expect(await decided).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('MIGRATION_UNKNOWN: there is no migration "0003_dorp"'),
    });
    expect((await answer(action, '0003_drop')).code).toBe(0);
  }
  const idle = await migrate('repair', '0001_item').finish();
  expect(idle).toMatchObject({ code: 0, stderr: expect.stringContaining('nothing to repair') });
  const typo = await answer('verify', '-n', 'apt');
  expect(typo.code).toBe(4);
  expect(typo.stdout).toMatch(/BAD │ history .* no migration is applied .* has migrations in app/);
  const at = ['-s', servers, '-d', 'other'];
  const elsewhere = await Program.quorate(['migrate', 'verify', ...at]).finish();
  expect(elsewhere.code).toBe(4);
  expect(elsewhere.stdout).toContain('no migration is applied in this database');
});

it('an old build is refused before it is deployed; a failing migration changes nothing and ends with 4', async () => {
  const checked = await answer('check', '-m', folder(1));
  expect(checked.code).toBe(4);
  expect(checked.stdout).toMatch(
    /SCHEMA_TOO_NEW: 0003_drop was applied at .* of release 2\.0\.0 .*deploy release 2\.0\.0/,
  );
  const verify = await answer('verify', '-m', folder(3));
  expect(verify.code).toBe(0);
  expect(verify.stdout.match(/ nodes +│/g)).toHaveLength(3);
  const failed = await migrate('up', '-m', folder(4), '--json').finish();
  expect(failed.code).toBe(4);
  const lines = failed.stdout
    .trim()
    .split('\n')
    .map((line): unknown => JSON.parse(line));
  expect(lines).toContainEqual(expect.objectContaining({ event: 'failed', name: '0004_bad' }));
  expect(lines.at(-1)).toMatchObject({ event: 'end', end: 'failed', exitCode: 4 });
  const status = JSON.parse((await answer('status', '--json')).stdout);
  expect(status).toMatchObject([{ version: 2, participants: [{ state: 'excluded' }] }]);
  // On a busy host the migration gets a dry run first, whose failure is no attempt.
  const failure = {
    name: '0004_bad',
    attempts: expect.toBeOneOf([0, 1]),
    error: expect.stringContaining('syntax'),
  };
  expect(status).toMatchObject([{ pending: [], failures: [failure] }]);
  expect((await answer('status')).stdout).toMatch(/0004_bad FAILED and is not applied: .*syntax/);
});

it('a check ends when no server answers', async () => {
  const nowhere = ['-s', `127.0.0.1:${await freePort()}`, '-d', 'app'];
  const check = Program.quorate(['migrate', 'check', '-m', folder(1), ...nowhere]);
  const { code, stderr } = await check.finish();
  expect(code).toBe(1);
  expect(stderr).toMatch(/TIMEOUT: .*ECONNREFUSED/);
});

it('check and up --phase expand let the leader judge files without a kind', async () => {
  const directory = join(root, 'judged');
  mkdirSync(directory);
  writeFileSync(
    join(directory, '0001_item.sql'),
    'create table item (id integer primary key, title)',
  );
  const migrations = await migrationsFromFolder(directory);
  const older = nodes[0].database('judged', { schema: { migrations } });
  await older.schema?.ready();
  writeFileSync(join(directory, '0002_unique.sql'), 'create unique index one on item (title)');
  writeFileSync(join(directory, '0003_copy.sql'), 'create table word as select title from item');
  const run = (...args: string[]) =>
    answerOf(['migrate', ...args, '-m', directory, '-s', servers, '-d', 'judged']);
  const checked = await run('check');
  expect(checked.code).toBe(3);
  expect(checked.said).toContain('0002_unique (expand), 0003_copy (breaking)');
  expect(checked.said).toContain('it copies item.title, which the older release can still change');
  await older.close();
  expect((await run('up', '--phase', 'expand', '--to', '0003_copy')).code).toBe(2);
  expect((await run('up', '--phase', 'expand')).code).toBe(0);
  expect((await run('check')).said).toContain('migrations to apply: 0003_copy (breaking)');
});

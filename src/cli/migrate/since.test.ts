import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { migrationsFromFolder } from '../../app/index.ts';
import { changedSince } from './since.ts';

const root = directoryForFile('since');
const folder = join(root, 'db', 'migrations');

function git(...args: string[]): void {
  const who = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  execFileSync('git', ['-C', root, ...who, ...args], { stdio: 'ignore' });
}

function write(name: string): void {
  writeFileSync(join(folder, `${name}.sql`), `create table ${name.slice(5)} (x);\n`);
}

test('only files that are new or changed since a git reference, or that follow a migration, are reported', async () => {
  mkdirSync(folder, { recursive: true });
  for (const name of ['0001_a', '0002_b', '0003_c']) write(name);
  git('init', '--quiet');
  git('add', '.');
  git('commit', '--quiet', '-m', 'first');
  git('tag', 'v1');
  writeFileSync(join(folder, '0002_b.sql'), 'create table b (x, y);\n');
  write('0004_d');
  git('add', '.');
  git('commit', '--quiet', '-m', 'second');
  write('0005_e');
  const migrations = await migrationsFromFolder(folder);
  const since = async (text: string) => [...(await changedSince(migrations, folder, text))];
  expect(await since('v1')).toEqual(['0002_b', '0004_d', '0005_e']);
  expect(await since('HEAD')).toEqual(['0005_e']);
  expect(await since('0003_c')).toEqual(['0004_d', '0005_e']);
  await expect(since('v2')).rejects.toMatchObject({ code: 'USAGE' });
  await expect(since('--output=x')).rejects.toMatchObject({ code: 'USAGE' });
});

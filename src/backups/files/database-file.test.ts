import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { hasSqlite3 } from '../../../test/support/engine-pair.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { encryptedBytes } from '../storage/encrypted-files.ts';
import { openDatabaseFile } from './database-file.ts';
import { openImportedFile } from './imported-file.ts';

const root = directoryForFile('file');

/** Why a file cannot be used; '' when it can. */
async function judge(path: string, open = openDatabaseFile): Promise<string> {
  try {
    const file = await open('app', path, () => undefined);
    await file.close();
    return '';
  } catch (error) {
    expect(error).toMatchObject({ code: 'NOT_A_DATABASE' });
    return String(error);
  }
}

test('a journal beside the real file is found through every link', async () => {
  const directory = join(root, 'real');
  mkdirSync(directory);
  const header = Buffer.alloc(4096);
  header.write('SQLite format 3\0', 'latin1');
  writeFileSync(join(directory, 'a.db'), header);
  writeFileSync(join(directory, 'a.db-wal'), 'newest rows');
  symlinkSync('real/a.db', join(root, 'link.db'));
  symlinkSync('link.db', join(root, 'link-to-link.db'));
  symlinkSync('real', join(root, 'directory'));
  for (const name of ['real/a.db', 'link.db', 'link-to-link.db', 'directory/a.db']) {
    expect(await judge(join(root, name))).toContain('part of its data is still in');
  }
});

test.each([
  ['gzip', gzipSync('SQLite format 3\0'), 'compressed with gzip: unpack it first, with gunzip -c'],
  ['zip', Buffer.from('PK\x03\x04…'), 'compressed with zip: unpack it first, with unzip -p'],
  ['a dump', Buffer.from('PRAGMA foreign_keys=OFF;\nBEGIN;\n'), 'if it is an SQL dump'],
  ['a dump in UTF-16', Buffer.from('\ufeffBEGIN;', 'utf16le'), 'if it is an SQL dump'],
  ['noise in whole pages', Buffer.alloc(8192, '\x9f\x01\x00\xe3', 'latin1'), 'or an encrypted one'],
  [
    'an encrypted file',
    encryptedBytes(new Uint8Array(4096), 'ab'.repeat(32)),
    'its folder and --backup-key-file',
  ],
  ['something else', Buffer.from('\x00\x01\x02'), 'it is not a SQLite database'],
  ['nothing', Buffer.alloc(0), 'the file is empty'],
])('%s is recognised', async (name, bytes, told) => {
  const path = join(root, name);
  writeFileSync(path, bytes);
  expect(await judge(path)).toContain(told);
});

describe.skipIf(!hasSqlite3)('the command in the message makes a usable copy', () => {
  longTest.each([
    ["Ada's UTF-16.db", "pragma encoding = 'UTF-16';"],
    [
      'UTF-16be.db',
      "pragma encoding = 'UTF-16be'; pragma page_size = 1024; pragma journal_mode = persist;",
    ],
    [
      'UTF-16 with a log.db',
      "pragma encoding = 'UTF-16'; pragma journal_mode = wal;\n.dbconfig no_ckpt_on_close on\n",
    ],
  ])('%s', async (name, settings) => {
    const path = join(root, name);
    const rows = "create table t(x); insert into t values('Zoë'); pragma user_version = 7;";
    execFileSync('sqlite3', [path], { input: `${settings}${rows}` });
    const command =
      /you can make with (.*)$/.exec(await judge(path, openImportedFile))?.[1] ?? 'false';
    const directory = mkdtempSync(join(root, 'copy-'));
    execFileSync('sh', ['-c', command], { cwd: directory });
    const copy = join(directory, 'copy.sqlite');
    expect(await judge(copy)).toBe('');
    const read = 'select x, user_version from t, pragma_user_version';
    expect(execFileSync('sqlite3', [copy, read], { encoding: 'utf8' })).toBe('Zoë|7\n');
  });
});

import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasSqlite3, TRUSTING_SQLITE3 } from '../../../test/support/engine-pair.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { contentOf } from '../../common/platform/index.ts';
import { EmptyFileError } from './database-file.ts';
import { openImportedFile } from './imported-file.ts';

/* The oracle is the program sqlite3, which opens a copy of the same files. */

const root = directoryForFile('import');
const ROWS = `CREATE TABLE t AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 60)
  SELECT i, printf('%.*c', i * 37 % 2000, 'x') AS text FROM n;
  CREATE INDEX by_text ON t (text); DELETE FROM t WHERE i % 3 = 0; PRAGMA user_version = 7;`;
const CONTENT =
  'SELECT rowid, * FROM t; PRAGMA user_version; PRAGMA auto_vacuum; PRAGMA integrity_check';
const SPILLED = "PRAGMA cache_size = 1; BEGIN; UPDATE t SET text = upper(text) || '!';";
const ENDINGS = ['', 'BEGIN; INSERT INTO t VALUES (0, 0);', SPILLED];

const sqlite3 = (path: string, input: string): string =>
  execFileSync('sqlite3', [path], { input: TRUSTING_SQLITE3 + input, encoding: 'utf8' });
const filesIn = (directory: string): [string, string][] =>
  readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'latin1')]);

/** Returns a directory with the files that a program leaves if it is killed at the end of a script. */
function leftBy(script: string): string {
  const directory = mkdtempSync(join(root, 'case-'));
  mkdirSync(join(directory, 'live'));
  sqlite3(
    join(directory, 'live/app.db'),
    `${script}\n.system cp -R ${directory}/live ${directory}/left\n`,
  );
  return join(directory, 'left');
}

async function expectImported(directory: string, path = join(directory, 'app.db')): Promise<void> {
  const before = filesIn(directory);
  const file = await openImportedFile('app', path, () => undefined);
  const chunks: Uint8Array[] = [];
  for await (const chunk of file.chunks()) chunks.push(chunk);
  await file.close();
  expect(file.path).toBe(path);
  expect(filesIn(directory)).toEqual(before);
  writeFileSync(`${directory}.db`, Buffer.concat(chunks));
  cpSync(directory, `${directory}-oracle`, { recursive: true });
  expect(sqlite3(`${directory}.db`, CONTENT)).toBe(sqlite3(`${directory}-oracle/app.db`, CONTENT));
}

describe.skipIf(!hasSqlite3)('an import has what SQLite reads, and changes no file', () => {
  const cases = ['delete', 'persist', 'truncate', 'wal'].flatMap((mode, row) =>
    ENDINGS.map((ending, column) => {
      const pageSize = [4096, 512, 4096, 1024, 65536][(row + 2 * column) % 5];
      return `PRAGMA page_size = ${pageSize}; PRAGMA auto_vacuum = ${(row + column) % 3}; PRAGMA journal_mode = ${mode}; ROWS ${ending}`;
    }),
  );
  test.each(cases)('%s', (script) => expectImported(leftBy(script.replace('ROWS', ROWS))));

  test('a hot journal of a few small pages', async () => {
    const directory = leftBy(`PRAGMA page_size = 512; CREATE TABLE t AS SELECT 'committed' AS text;
      ${SPILLED} CREATE TABLE filler AS SELECT zeroblob(50000);`);
    await expectImported(directory);
  });

  test('a write-ahead log without its -shm file, behind a link', async () => {
    const directory = leftBy(`PRAGMA journal_mode = wal; ${ROWS}`);
    rmSync(join(directory, 'app.db-shm'));
    symlinkSync(join(directory, 'app.db'), `${directory}-link`);
    await expectImported(directory, `${directory}-link`);
  });

  test('a file that needs a function of its program to change the page size comes with advice', async () => {
    const script = `PRAGMA page_size = 8192; PRAGMA journal_mode = wal; ${ROWS} CREATE INDEX hashed ON t (sha3(text));`;
    const directory = leftBy(script);
    const path = join(directory, 'app.db');
    const refusal = String(await openImportedFile('app', path, () => undefined).catch(String));
    expect(refusal).toContain('no such function: sha3');
    sqlite3(path, `.cd ${directory}\n${/Run "(.*)" in the program/.exec(refusal)?.[1]}`);
    await expectImported(directory, join(directory, 'resized'));
  });

  test('a file with an index on a text key can get another page size', async () => {
    const index = `CREATE INDEX by_key ON t (lower(text)); PRAGMA writable_schema = ON;
      UPDATE sqlite_schema SET sql = replace(sql, 'lower', 'quorate_casefold');`;
    const path = join(leftBy(`PRAGMA page_size = 8192; ${ROWS} ${index}`), 'app.db');
    const file = await openImportedFile('app', path, () => undefined);
    await file.close();
    expect(file.path).toBe(path);
  });

  test('a file whose first transaction was cut off is empty', async () => {
    const directory = leftBy(`PRAGMA cache_size = 1; BEGIN; ${ROWS}`);
    const path = join(directory, 'app.db');
    expect(contentOf(path)).toBe('data');
    const opening = openImportedFile('app', path, () => undefined);
    await expect(opening).rejects.toBeInstanceOf(EmptyFileError);
    await expect(opening).rejects.toThrow(`${path} cannot be used`);
    expect(readdirSync(directory)).toEqual(['app.db', 'app.db-journal']);
  });
});

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { replaceFile } from './replace-file.ts';

const posixTest = test.skipIf(process.platform === 'win32');

let directory: string;
const at = (name: string): string => join(directory, name);

const replace = (name: string): Promise<void> =>
  replaceFile(at(name), (path) => fs.promises.writeFile(path, 'new', { mode: 0o600 }));

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'quorate-replace-'));
});

afterEach(() => fs.rmSync(directory, { recursive: true }));

posixTest.for(['exists', 'is missing'])('a link is followed to a file that %s', async (kind) => {
  fs.mkdirSync(at('volume'));
  if (kind === 'exists') fs.writeFileSync(at('volume/real'), '');
  fs.writeFileSync(at('volume/real-journal'), 'stale');
  fs.symlinkSync('real', at('volume/latest'));
  fs.symlinkSync('volume/latest', at('link'));
  await replace('link');
  expect(fs.readlinkSync(at('link'))).toBe('volume/latest');
  expect(fs.readFileSync(at('volume/real'), 'utf8')).toBe('new');
  expect(fs.readdirSync(at('volume')).sort()).toEqual(['latest', 'real']);
});

posixTest.for(['current/../copy', 'link'])(
  '%s: ".." after a link is the parent of its target',
  async (name) => {
    fs.mkdirSync(at('releases/1'), { recursive: true });
    fs.symlinkSync('releases/1', at('current'));
    fs.symlinkSync('current/../copy', at('link'));
    await replaceFile(`${directory}/${name}`, (path) => fs.promises.writeFile(path, 'new'));
    expect(fs.readdirSync(at('releases')).sort()).toEqual(['1', 'copy']);
    expect(fs.existsSync(at('copy'))).toBe(false);
  },
);

posixTest('a link that leads to no possible file is refused', async () => {
  fs.symlinkSync('loop', at('loop'));
  fs.symlinkSync('unmounted/real', at('lost'));
  for (const name of ['loop', 'lost'])
    await expect(replace(name)).rejects.toMatchObject({ code: 'SQLITE_CANTOPEN' });
});

posixTest('a special file is not replaced', async () => {
  execFileSync('mkfifo', [at('pipe')]);
  fs.symlinkSync('pipe', at('link'));
  await expect(replace('link')).rejects.toMatchObject({ code: 'SQLITE_CANTOPEN' });
  expect(fs.statSync(at('pipe')).isFIFO()).toBe(true);
});

posixTest('the file keeps its mode and owner', async () => {
  fs.writeFileSync(at('shared'), '');
  fs.chmodSync(at('shared'), 0o664);
  if (process.getuid?.() === 0) fs.chownSync(at('shared'), 1234, 2345);
  const { mode, uid, gid } = fs.statSync(at('shared'));
  await replace('shared');
  expect(fs.statSync(at('shared'))).toMatchObject({ mode, uid, gid, size: 3 });
});

test('the name may be as long as SQLite allows', async () => {
  const name = 'x'.repeat(255 - '-journal'.length);
  await replace(name);
  expect(fs.readdirSync(directory)).toEqual([name]);
});

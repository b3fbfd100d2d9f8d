import { randomBytes } from 'node:crypto';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { restoreBackup } from '../../../src/backups/index.ts';
import { answerOf, startInProcess, stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('backup-isolation');
const PATIENCE = { timeout: 90_000, interval: 200 };
const YEAR_MS = 365 * 86_400_000;

afterAll(async () => {
  await stopAll();
});

const backupsIn = (to: string): string[] =>
  readdirSync(to)
    .filter((name) => /^\d{4}-/.test(name))
    .sort();
const statusOf = (address: string) => answerOf(['status', '-s', address]);
const saying = (code: number, text: string) => ({ code, said: expect.stringContaining(text) });

let restores = 0;
const restore = (from: string, options: object = {}) =>
  restoreBackup({
    from,
    dir: join(root, `restored-${++restores}`),
    address: '127.0.0.1:9001',
    ...options,
  });

test('a damaged database is kept and named, and all others are backed up and restored', async () => {
  const [dir, to] = [join(root, 'tenants'), join(root, 'tenants-backups')];
  const before = await startInProcess(dir);
  const connection = await before.database('damaged').connection();
  await connection.executeMultiple(
    'create table price (cents check (cents > 0)); pragma ignore_check_constraints = on; insert into price values (0)',
  );
  await connection.close();
  await before
    .database('odd')
    .executeMultiple('create table t (a); create view v as select no_such_function(a) from t');
  await before.database('intact').execute('create table note (text)');
  await before.close();
  const { address } = before;
  const node = await startInProcess(dir, { address, backup: { everyMs: YEAR_MS, to } });
  await expect
    .poll(() => statusOf(address), PATIENCE)
    .toEqual(saying(0, 'integrity_check fails for damaged.'));
  await node.database('intact').execute("insert into note values ('newest')");
  await expect(node.database('damaged').restore(to)).rejects.toThrow(
    'damaged fails its integrity check',
  );
  await node.close();

  const folder = join(to, backupsIn(to)[0]);
  for (const from of [to, folder]) {
    const { databases, notes } = await restore(from);
    expect(databases.map(({ name }) => name).sort()).toEqual(['damaged', 'intact', 'odd']);
    expect(notes.filter((note) => note.startsWith('warning'))).toEqual([
      expect.stringContaining(
        'damaged fails its integrity check (CHECK constraint failed in price)',
      ),
      expect.stringContaining('the schema of odd'),
    ]);
  }
  await expect(restore(to, { only: ['damaged'] })).rejects.toThrow('--allow-unusable');
  expect((await restore(to, { only: ['damaged'], allowUnusable: true })).databases).toHaveLength(1);

  // The file of one database is lost.
  rmSync(join(folder, 'damaged.sqlite'));
  await expect(restore(to)).rejects.toThrow(/damaged.sqlite is missing.*--except damaged/);
  await expect(restore(to, { except: ['*'] })).rejects.toThrow('no databases to restore');
  const rest = await answerOf([
    'restore',
    '--dir',
    join(root, 'rest'),
    '--address',
    address,
    '--except',
    'damaged',
    to,
  ]);
  expect(rest).toMatchObject({ code: 0, said: expect.stringMatching(/^intact: /m) });
  expect(await restore(to, { only: ['intact'] })).toMatchObject({ notes: [] });
  const restored = await startInProcess(join(root, `restored-${restores}`), {
    address,
    moved: true,
  });
  expect(await restored.database('intact').query('select text from note')).toEqual([
    { text: 'newest' },
  ]);
}, 200_000);

test('a new key gets a new backup, and the status names the backups whose key is gone', async () => {
  const [dir, to] = [join(root, 'keys'), join(root, 'keys-backups')];
  const [older, newer] = [0, 1].map(() => randomBytes(32).toString('hex'));
  const first = await startInProcess(dir, {
    backup: { everyMs: YEAR_MS, to, encryptionKey: older },
  });
  const { address } = first;
  const restart = (encryptionKey?: string) =>
    startInProcess(dir, { address, backup: { everyMs: YEAR_MS, to, encryptionKey } });
  await first.database('app').execute('create table t (a)');
  await expect.poll(() => statusOf(address), PATIENCE).toEqual(saying(0, 'newest backup'));
  await first.close();
  const [old] = backupsIn(to);

  const second = await restart(`${newer}\n${older}`);
  await expect.poll(() => backupsIn(to), PATIENCE).toHaveLength(2);
  const fresh = backupsIn(to).find((name) => name !== old);
  await expect
    .poll(() => statusOf(address), PATIENCE)
    .toEqual(saying(0, `newest backup: ${fresh}`));
  expect((await statusOf(address)).said).not.toContain('Warning');
  await second.close();

  const third = await restart(newer);
  await expect
    .poll(() => statusOf(address), PATIENCE)
    .toEqual(saying(0, `to restore older backups: ${old}.`));
  await third.database('app').execute('insert into t values (1)');
  await third.close();
  expect(backupsIn(to)).toHaveLength(2);
  const keyFile = join(root, 'key');
  writeFileSync(keyFile, newer, { mode: 0o600 });
  const command = (name: string, ...more: string[]) =>
    answerOf([
      'restore',
      '--dir',
      join(root, name),
      '--address',
      address,
      '--backup-key-file',
      keyFile,
      ...more,
      to,
    ]);
  // The cluster never had a key for its data, so the restore needs none.
  expect(await command('plain')).toEqual(saying(0, 'now start the node'));

  const keyless = await restart(undefined);
  await expect
    .poll(() => statusOf(address), PATIENCE)
    .toEqual(saying(1, 'to restore the NEWEST backup'));
  await keyless.close();
}, 200_000);

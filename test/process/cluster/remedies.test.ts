import { cpSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  PROGRAM,
  Program,
  quorateInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const FLIP_BIT = fileURLToPath(new URL('flip-bit.cjs', import.meta.url));

const root = directoryForFile('remedies');
const at = (name: string): string => join(root, name);

afterAll(async () => {
  await stopAll();
});

async function rowsAfter(address: string, ...statements: string[]): Promise<number> {
  const database = connect({ servers: [address], database: 'app' });
  // A leader whose only follower has just restarted may still step down. The key settles the outcome then.
  for (const sql of statements) await database.execute(sql, [], { key: sql });
  const row = await database.first('select count(*) as n from t');
  await database.close();
  return Number(row?.n);
}

async function untilArchived(address: string): Promise<void> {
  const now = Date.now();
  await eventually('the log to be archived', async () => {
    const { stdout } = await quorateInProcess(['status', '-s', address, '--json']);
    return JSON.parse(stdout).backup?.loggedTo > now || undefined;
  });
}

test('status and recover lead to the backups if they have more, and recover refuses if it cannot read them', async () => {
  const [lost, address] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const flags = ['--roles', 'manual', '--backup-every', '365d', '--backup-to', at('backups')];
  writeFileSync(at('key'), 'ab'.repeat(32), { mode: 0o600 });
  const key = ['--backup-key-file', at('key')];
  flags.push(...key);
  const survivor = (dir: string) =>
    startProgram(at(dir), [...flags, '--id', '2', '--start', 'wait'], address);
  await startProgram(at('lost'), flags, lost);
  const { program } = await survivor('newer');
  await quorateInProcess(['cluster', 'add', '-s', lost, '2', address]);
  await quorateInProcess(['cluster', 'assign', '-s', lost, '2', 'voter']);
  await rowsAfter(lost, 'create table t (x)', 'insert into t values (1)');
  await untilArchived(lost);
  await program.stop('SIGTERM');
  cpSync(at('newer'), at('older'), { recursive: true });
  await survivor('newer');
  await rowsAfter(lost, 'insert into t values (2)');
  await untilArchived(lost);
  await stopAll();

  const { program: older } = await survivor('older');
  await eventually('the advice to restore', async () => {
    const { stdout } = await quorateInProcess(['status', '-s', address]);
    return stdout.includes('quorate restore --dir NEW-DIRECTORY') || undefined;
  });
  await older.stop('SIGTERM');

  const recover = (dir: string, ...more: string[]) =>
    quorateInProcess(['recover', at(dir), '--dry-run', ...more]);
  expect(await recover('newer', ...key)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('have nothing that this node lacks'),
  });
  expect(await recover('older', '--ignore-backups')).toMatchObject({ code: 0 });
  renameSync(at('backups'), at('moved'));
  expect(await recover('older')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('UNKNOWN whether the backups'),
  });
  const unseen = await quorateInProcess(['recover', at('older')]);
  expect(unseen.code).toBe(1);
  expect(unseen.stderr).toMatch(/RECOVERY_REFUSED.*UNKNOWN whether the backups.*--ignore-backups/s);
  cpSync(at('older'), at('given-up'), { recursive: true });
  const accepted = await quorateInProcess(['recover', at('given-up'), '--ignore-backups']);
  expect(accepted).toMatchObject({ code: 0, stdout: expect.stringContaining('Done.') });
  expect(await recover('older', '--backup-to', at('moved'))).toMatchObject({ code: 1 });
  renameSync(at('moved'), at('backups'));

  const refused = await recover('older');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('RECOVERY_REFUSED') });
  const [, printed = ''] = /"quorate (restore .*)"/.exec(refused.stderr) ?? [];
  expect(printed).toContain('--backup-key-file BACKUP-KEY-FILE');
  const complete = printed.replace('BACKUP-KEY-FILE', at('key'));
  expect((await recover('older', ...key)).stderr).toContain(`"quorate ${complete}"`);
  expect(await quorateInProcess(complete.split(' '))).toMatchObject({ code: 0 });
  await startProgram(at('older-restored'), [], address);
  expect(await rowsAfter(address)).toBe(2);
});

test('the backup that a mismatch needs is taken after all nodes were killed', async () => {
  const servers: string[] = [];
  while (servers.length < 3) servers.push(`127.0.0.1:${await freePort()}`);
  const withBackups = ['--backup-every', '365d', '--backup-to', at('mismatch')];
  const backups = (): string[] => readdirSync(at('mismatch')).filter((name) => /^\d/.test(name));
  const startAll = (flags: readonly string[]): Program[] =>
    servers.map((address, i) => {
      const own = ['--dir', at(`peer-${i}`), '--address', address, '--peers', servers.join()];
      const args = ['start', ...own, '--threads', 'off', '--election-timeout', '2s', ...flags];
      return new Program([process.execPath, '--require', FLIP_BIT, PROGRAM, ...args]);
    });
  const database = connect({ servers, database: 'app', timeoutMs: 60_000 });
  const { cluster } = database;
  startAll(withBackups);
  await database.executeMultiple("create table t (x); insert into t values ('balance=1'), ('a')");
  await eventually('three voters', async () => {
    const voters = (await cluster.members()).filter(({ role }) => role === 'voter');
    return voters.length === 3 || undefined;
  });
  await untilArchived(servers.join());
  await Program.killAll();

  // These processes make no backups, so they end before the one that is needed.
  const programs = startAll([]);
  await eventually('a flipped bit', async () => {
    const program = programs[servers.indexOf((await cluster.leader())?.address ?? '')];
    program?.signal('SIGUSR2');
    return program?.stdout.includes('flipped') || undefined;
  });
  await database.execute("update t set x = 'b' where x = 'a'");
  await eventually('both followers to be repaired', async () => {
    const states = await Promise.all(servers.map((address) => cluster.status(address)));
    const repaired = states.filter((each) => each.mismatch && each.counters.snapshotsInstalled > 0);
    return repaired.length === 2 || undefined;
  });
  await Program.killAll();

  startAll(withBackups);
  await eventually('a second backup', async () => backups().length === 2 || undefined);
  await untilArchived(servers.join());
  const restore = ['-s', servers.join(), '--only', 'app', '--as', 'copy', '--yes', at('mismatch')];
  expect(await quorateInProcess(['restore', ...restore])).toMatchObject({ code: 0 });
  const copy = connect({ servers, database: 'copy' });
  expect((await copy.query('select x from t')).map(({ x }) => x)).toEqual(['balance=9', 'b']);
  await Promise.all([copy.close(), database.close()]);
  await Program.killAll();
});

test('a downgrade is done only once it has taken a backup, and a further restart takes none', async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const flags = ['--backup-every', '365d', '--backup-to', at('downgraded')];
  const backups = (): string[] => readdirSync(at('downgraded')).filter((name) => /^\d/.test(name));
  const { program: first } = await startProgram(at('node'), flags, address);
  await rowsAfter(address, 'create table t (x)');
  await untilArchived(address);
  await first.stop('SIGTERM');
  for (let restarts = 0; restarts < 2; restarts++) {
    const { program } = await startProgram(
      at('node'),
      [...flags, '--raft-log-format', '1'],
      address,
    );
    await eventually('format 1', async () => {
      const { stdout } = await quorateInProcess(['status', '-s', address]);
      return stdout.includes('format 1 on all members') || undefined;
    });
    expect(backups()).toHaveLength(2);
    await program.stop('SIGTERM');
  }
});

import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../../src/app/index.ts';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { BALANCED, LedgerLoad } from '../../support/ledger-load.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  Program,
  quorateInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('purge');
/** Has no repeated part, so that the compression of a snapshot leaves its first occurrence as it is. */
const SECRET = 'Zq7#xW2!kP9v';
const PATIENCE = { timeout: 90_000, interval: 200 };

afterAll(async () => {
  await stopAll();
});

function filesWithSecret(directory: string): string[] {
  const has = (name: string): boolean => {
    try {
      return readFileSync(join(directory, name)).includes(SECRET);
    } catch {
      // A folder, or a file that the running node has just renamed.
      return false;
    }
  };
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter(has);
}

test.runIf(IS_FULL_RUN)(
  'a purge under load survives the death of the leader and of the command, and monitoring that of the majority',
  async () => {
    const backups = join(root, 'backups');
    const tokenFile = join(root, 'tokens');
    writeFileSync(tokenFile, `${randomBytes(32).toString('hex')}\n`);
    const free = async () => `127.0.0.1:${await freePort()}`;
    const servers = [await free(), await free(), await free()];
    const http = [await free(), await free(), await free()];
    const dirs = servers.map((_, i) => join(root, `n${i}`));
    const start = async (i: number): Promise<Program> => {
      const joining = i === 0 ? [] : ['--join', servers[0]];
      const serving = ['--http', http[i], '--http-token-file', tokenFile];
      const saving = ['--backup-every', '300d', '--backup-to', backups];
      const flags = [...joining, ...serving, ...saving, '--election-timeout', '2000'];
      return (await startProgram(dirs[i], flags, servers[i])).program;
    };
    const nodes = [await start(0)];
    const [gone, kept] = ['customer-1', 'customer-2'].map((database) =>
      connect({ servers, database }),
    );
    const { cluster } = kept;
    await gone.execute('create table person (name)');
    await gone.execute('insert into person values (?)', [SECRET]);
    nodes.push(...(await Promise.all([start(1), start(2)])));
    const voters = async () => (await cluster.members()).filter(({ role }) => role === 'voter');
    await expect.poll(voters, PATIENCE).toHaveLength(3);
    await expect
      .poll(() => readdirSync(backups).filter((name) => /^\d{4}-/.test(name)), PATIENCE)
      .toHaveLength(1);
    // More than the log between two checkpoints, so that the page file gets the rows too.
    for (let count = 0; count < 18; count++) {
      await gone.execute('insert into person values (? || hex(randomblob(500000)))', [SECRET]);
    }
    await gone.close();
    for (const dir of dirs)
      await expect.poll(() => filesWithSecret(dir), PATIENCE).toContain('quorate-pages');
    const own = await cluster.tokens.add('first customer', { databases: 'customer-1' });
    const metrics = await cluster.tokens.add('prometheus', { databases: '*', readOnly: true });
    const load = await LedgerLoad.start(kept);
    await load.advance();

    // The tenant goes on writing, which would create its database again.
    const tenant = (async () => {
      const body = JSON.stringify({
        statements: [
          'create table if not exists person (name)',
          { q: 'insert into person values (?)', params: [SECRET] },
        ],
      });
      for (;;) {
        const headers = { authorization: `Bearer ${own}` };
        const answer = await fetch(`http://${http[1]}/customer-1/`, {
          method: 'POST',
          headers,
          body,
        });
        await answer.text();
        if (answer.status === 401) return;
      }
    })();
    const purge = ['delete', '-s', servers.join(), 'customer-1', '--purge', '--yes'];
    // A leftover of a backup keeps the first command from finishing before the kill.
    const leftovers = dirs.map((dir) => join(dir, 'quorate-backup-unfinished'));
    for (const leftover of leftovers) mkdirSync(leftover);
    const first = Program.quorate(purge);
    await first.says('deleted customer-1');
    await tenant;
    const leader = servers.indexOf((await eventually('a leader', () => cluster.leader())).address);
    await nodes[leader].stop('SIGKILL');
    await first.says(`waiting: ${servers[leader]} does not answer`);
    await first.says('has the folder quorate-backup-unfinished');
    expect((await first.stop('SIGKILL')).stdout).toBe(
      'revoked the token first customer\ndeleted customer-1\n',
    );
    for (const leftover of leftovers) rmSync(leftover, { recursive: true });

    const unfinished = await quorateInProcess([...purge, '--timeout', '2']);
    expect(unfinished).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('NOT complete'),
    });

    const last = Program.quorate(purge);
    nodes[leader] = await start(leader);
    const { code, stdout } = await last.finish(120_000);
    expect(dirs.flatMap(filesWithSecret)).toEqual([]);
    expect(code).toBe(0);
    expect(stdout).toContain(
      `purged: no member's data directory contains data of customer-1 any more (${servers.toSorted().join(', ')})`,
    );
    expect(stdout).toContain('also give access to other databases: prometheus');
    const holding = readdirSync(backups).filter(
      (name) => filesWithSecret(join(backups, name)).length > 0,
    );
    expect(holding).not.toEqual([]);
    for (const name of holding) expect(stdout).toContain(`  ${name} contains the database\n`);
    expect(await cluster.databases('customer-*')).toEqual(['customer-2']);
    await load.advance();
    await load.stop();
    expect(await load.audit()).toEqual(BALANCED);

    // All members start again on what the purge has left. The first is alone for a while, and still can be monitored.
    await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
    await start(0);
    const scrape = async (token: string) =>
      (await fetch(`http://${http[0]}/metrics`, { headers: { authorization: `Bearer ${token}` } }))
        .status;
    await expect.poll(() => scrape(metrics), PATIENCE).toBe(200);
    await expect.poll(() => scrape(own), PATIENCE).toBe(401);
    await Promise.all([start(1), start(2)]);
    expect(await load.audit()).toEqual(BALANCED);
    expect(dirs.flatMap(filesWithSecret)).toEqual([]);
    await kept.close();
  },
  400_000,
);

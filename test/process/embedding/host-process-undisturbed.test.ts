import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { startNode } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { freePort } from '../../support/processes/processes.ts';
import { answerOf, Program, startInProcess, stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A node does not disturb the process and the project in which it runs. */

const root = directoryForFile('guest');
const ENTRY = JSON.stringify(new URL('../../../dist/app/quorate.js', import.meta.url).href);
const anyAddress = async () => `127.0.0.1:${await freePort()}`;

afterAll(async () => {
  await stopAll();
});

function file(name: string, text: string): string {
  writeFileSync(join(root, name), text);
  return join(root, name);
}

test.each([
  ['--require', 'arguments'],
  ['--import', 'arguments'],
  ['--require', 'NODE_OPTIONS'],
  ['--import', 'NODE_OPTIONS'],
])('a module of %s in %s runs once, and in none of the threads', async (option, where) => {
  const preload = file('preload.cjs', "require('node:fs').writeSync(1, 'preloaded\\n')");
  const dir = mkdtempSync(join(root, 'preload-'));
  const backup = { everyMs: ONE_BACKUP.everyMs, to: `${dir}-backups` };
  const application = file(
    'application.mjs',
    `import { startNode } from ${ENTRY};
    const node = await startNode(${JSON.stringify({ dir, address: await anyAddress(), backup })});
    await node.ready();
    const db = node.database('app');
    await db.execute('create table t (a)');
    await db.query('with recursive n(i) as (select 1 union all select i + 1 from n where i < 500000) select sum(i) from n');
    while (!(await node.status()).backup?.last) await new Promise((resolve) => setTimeout(resolve, 50));
    await node.close();`,
  );
  const options = [option, preload, '--dns-result-order', 'ipv4first'];
  const program =
    where === 'arguments'
      ? new Program([process.execPath, ...options, application])
      : new Program([process.execPath, application], { env: { NODE_OPTIONS: options.join(' ') } });
  expect(await program.finish()).toMatchObject({ code: 0, stdout: 'preloaded\n' });
});

test('workers of node:cluster share no port, and the lock of a killed worker is free', async () => {
  const addresses = [await anyAddress(), await anyAddress(), await anyAddress()];
  const application = file(
    'cluster.mjs',
    `import cluster from 'node:cluster';
    import { once } from 'node:events';
    import { startNode } from ${ENTRY};
    if (cluster.isWorker) {
      const options = { ...JSON.parse(process.env.OPTIONS), threads: false, log() {} };
      process.send(await startNode(options).then(() => 'started', (error) => error.code));
    } else {
      const [one, two, http] = ${JSON.stringify(addresses)};
      const start = async (options) => {
        // Without the command flock, only a socket shows whether the directory's owner is alive.
        const worker = cluster.fork({ OPTIONS: JSON.stringify(options), PATH: '' });
        console.log((await once(worker, 'message'))[0]);
        return worker;
      };
      const options = { dir: 'one', address: one, http: { address: http } };
      const first = await start(options);
      await start({ dir: 'two', address: one });
      await start({ dir: 'two', address: two, http: { address: http } });
      await start({ dir: 'one', address: two });
      first.process.kill('SIGKILL');
      await once(first, 'exit');
      await start(options);
      for (const worker of Object.values(cluster.workers)) worker.process.kill('SIGKILL');
    }`,
  );
  const { stdout } = await new Program([process.execPath, application], { cwd: root }).finish();
  expect(stdout).toBe('started\nADDRESS_IN_USE\nADDRESS_IN_USE\nDIRECTORY_LOCKED\nstarted\n');
});

test('git ignores the files of a node, and no others', async () => {
  const project = join(root, 'project');
  const [data, own] = [join(project, 'data'), join(project, 'own')];
  for (const dir of [data, own]) mkdirSync(dir, { recursive: true });
  writeFileSync(join(data, 'seed.csv'), '');
  writeFileSync(join(own, '.gitignore'), '*\n');
  const git = (...args: string[]) => execFileSync('git', args, { cwd: project, encoding: 'utf8' });
  git('init', '-q');
  await (await startInProcess(own)).close();
  expect(readFileSync(join(own, '.gitignore'), 'utf8')).toBe('*\n');

  const first = await startInProcess(data, { snapshot: { threshold: 4 } });
  for (let table = 0; table < 10; table++)
    await first.database('app').execute(`create table t${table} (a)`);
  await expect.poll(() => readdirSync(data).join()).toContain('snapshot-');
  await first.close();
  await startInProcess(data, { address: first.address });
  // Git lists no sockets, so ask for each name.
  const names = readdirSync(data).map((name) => `data/${name}`);
  const ignored = git('check-ignore', ...names).split('\n');
  expect(names.filter((name) => !ignored.includes(name))).toEqual(['data/seed.csv']);
});

test.each([true, false])(
  'a node that stops by itself frees its ports (threads: %s)',
  async (threads) => {
    const dir = mkdtempSync(join(root, 'stopping-'));
    const options = { address: await anyAddress(), http: { address: await anyAddress() }, threads };
    const node = await startInProcess(dir, options);
    const stopped = new Promise((resolve) => node.on('stopped', resolve));
    // A node stops when it finds that it has lost the lock of its directory.
    for (const name of readdirSync(dir))
      if (name.startsWith('quorate-lock-')) rmSync(join(dir, name));
    await stopped;
    await startInProcess(`${dir}-next`, options);
    await node.close({ handover: false });
    expect((await fetch(`http://${options.http.address}/health`)).status).toBe(200);
  },
);

test('an address that answers in another protocol is called that', async () => {
  const http = await anyAddress();
  await startInProcess(join(root, 'served'), { http: { address: http } });
  const other = 'not with the Quorate or dqlite protocol';
  expect((await answerOf(['status', '-s', http])).said).toContain(other);
  const logged: string[] = [];
  const log = ({ message }: { readonly message: string }) => void logged.push(message);
  await using _ = await startNode({ temporary: true, join: [http], log });
  await expect.poll(() => logged.join(), { timeout: 60_000 }).toContain(other);
  expect(logged.join()).not.toContain('quorate recover');
});

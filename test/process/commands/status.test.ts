import { hostname } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  quorate,
  quorateInProcess,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* `quorate status` as whoever is woken at night meets it, and a script that looks at its exit code. */

const root = directoryForFile('status');

afterEach(stopAll);

test('exits with 0 while all is well, and names a member that is gone', async () => {
  const first = await startInProcess(join(root, '1'));
  // Nothing is stored yet, so nothing is missing in memory.
  const alone = async () => (await quorateInProcess(['status', '-s', first.address])).stdout;
  await expect.poll(alone).toMatch(/ 0 B +100 % +none +\d+\.\d+\.\d+$/m);
  const second = await startProgram(join(root, '2'), ['--join', first.address]);
  const status = (...options: string[]) => quorate(['status', '-s', first.address, ...options]);
  const well = await eventually('two members that are well', async () => {
    const answer = await status('--json');
    return answer.code === 0 && JSON.parse(answer.stdout).members.length === 2 ? answer : undefined;
  });
  expect(JSON.parse(well.stdout).members).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ address: first.address, leader: true, answers: true }),
      expect.objectContaining({ address: second.address, leader: false, answers: true }),
    ]),
  );
  await second.program.stop('SIGKILL');
  const { code, stdout } = await status();
  expect(code).toBe(1);
  expect(stdout).toMatch(/^NOT OK: /);
  expect(stdout).toContain(`${second.address} does not answer (ECONNREFUSED): restart the node`);
});

test('says that nobody answers', async () => {
  const { code, stdout } = await quorate(['status', '-s', `127.0.0.1:${await freePort()}`]);
  expect(code).toBe(1);
  expect(stdout).toMatch(/^NOT OK: STATE UNKNOWN: no node answers/);
});

test('names who holds a lock, and how many wait for it', async () => {
  const { address } = await startInProcess(join(root, 'locks'));
  const database = connect({ servers: [address], database: 'app' });
  const status = async (): Promise<string> =>
    (await quorateInProcess(['status', '-s', address])).stdout;
  await database.lock('stock report', {}, async () => {
    expect(await status()).toContain(
      `lock "stock report" in app: held by process ${process.pid} on ${hostname()} for less than a minute`,
    );
    const next = database.lock('stock report', { timeoutMs: 60_000 }, async () => 'next');
    await eventually('one who waits', async () =>
      (await status()).includes('; 1 waiting') ? true : undefined,
    );
    next.catch(() => undefined);
  });
  await database.close();
});

test('the status, the metrics and a purge name a replica, and all is well when it has gone', async () => {
  const [leaderHttp, http, address] = [await freePort(), await freePort(), await freePort()].map(
    (port) => `127.0.0.1:${port}`,
  );
  const leader = await startInProcess(join(root, 'leader'), { http: { address: leaderHttp } });
  await leader.database('app').execute('create table t (x)');
  const status = (...args: string[]) => quorateInProcess(['status', '-s', ...args]);
  const get = async (url: string): Promise<string> => (await fetch(`http://${url}`)).text();
  const purge = async (): Promise<string> =>
    (await quorateInProcess(['delete', '-s', leader.address, 'old', '--purge', '--yes'])).stdout;
  expect(await purge()).not.toContain('replica');
  expect(await get(`${leaderHttp}/metrics`)).not.toContain('quorate_replica_');

  const flags = ['--replica', '--join', leader.address, '--http', http];
  const { program } = await startProgram(join(root, 'scratch'), flags, address);
  const patient = { timeout: 60_000, interval: 250 };
  const listing = (state: string): object => ({
    code: 0,
    stdout: expect.stringMatching(`\n${address} +${state} +0\n`),
  });
  await expect.poll(() => status(address), patient).toMatchObject(listing('current'));
  await expect.poll(() => status(leader.address), patient).toMatchObject(listing('following'));
  expect(JSON.parse((await status(address, '--json')).stdout)).toMatchObject({
    members: [{ address: leader.address }],
    replicas: [{ id: expect.any(String), address }],
  });
  await expect.poll(() => get(`${http}/readyz`), patient).toBe('ok\n');
  await expect
    .poll(() => get(`${http}/metrics`), patient)
    .toContain('quorate_replica_state{state="current"} 1');
  await expect
    .poll(() => get(`${leaderHttp}/metrics`), patient)
    .toContain(`quorate_replica_lag_entries{address="${address}"} 0`);
  expect(await purge()).toContain(`replicas were not purged (${address})`);

  await program.stop('SIGKILL');
  const withoutFollower = { code: 0, stdout: expect.not.stringContaining('following') };
  await expect.poll(() => status(leader.address), patient).toMatchObject(withoutFollower);
});

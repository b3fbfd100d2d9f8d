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

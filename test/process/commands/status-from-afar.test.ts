import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { forwardPort } from '../../support/processes/forwarded-port.ts';
import { freePort } from '../../support/processes/processes.ts';
import {
  Program,
  quorateInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* `quorate status` on a host that does not reach every member at its own address. */

const root = directoryForFile('status-from-afar');
const PATIENT = { timeout: 60_000, interval: 250 };
const HARMFUL = /quorate recover|rename|new, empty data directory|NO MAJORITY|not a member/;
/** A busy machine must not cause an election, since a member that accepts no connections could not follow it. */
const TIMERS = ['--election-timeout', '3000'];

afterEach(stopAll);

const status = (server: string) => quorateInProcess(['status', '-s', server]);

/** Starts a member whose own address is a forwarded port. */
async function startBehindPort(name: string, options: readonly string[]) {
  const bind = `127.0.0.1:${await freePort()}`;
  const port = await forwardPort(bind);
  const flags = ['--bind', bind, ...TIMERS, ...options];
  return { ...(await startProgram(join(root, name), flags, port.address)), bind, port };
}

async function startCluster(name: string) {
  const leader = await startBehindPort(`${name}-1`, []);
  const second = await startBehindPort(`${name}-2`, ['--join', leader.address]);
  const third = await startBehindPort(`${name}-3`, ['--join', leader.address]);
  await expect
    .poll(() => status(leader.address), PATIENT)
    .toMatchObject({ code: 0, stdout: expect.stringContaining('3 of 3 voters are healthy') });
  return [leader, second, third] as const;
}

test('knows a member through a forwarded port, and asks the leader about those that it cannot reach', async () => {
  const members = await startCluster('forwarded');
  const [leader, second, third] = members;
  const gateway = await forwardPort(leader.bind);
  await expect.poll(() => status(gateway.address), PATIENT).toMatchObject({ code: 0 });
  expect((await status(gateway.address)).stdout).not.toContain(gateway.address);

  // The members keep their connections to each other, but nobody can open a new one.
  for (const { port } of members) port.stopAccepting();
  const rows = [
    `${leader.address} +leader +via ${gateway.address} `,
    `${second.address} +voter +from the leader `,
    '^OK: reads and writes work; 3 of 3 voters are healthy',
  ];
  for (const row of rows) {
    await expect
      .poll(() => status(gateway.address), PATIENT)
      .toMatchObject({ code: 0, stdout: expect.stringMatching(row) });
  }
  const list = await quorateInProcess(['cluster', 'list', '-s', gateway.address]);
  expect(list.stdout).toContain(`via ${gateway.address}`);
  expect(list.stdout).toContain('reachable from the leader');

  const throughFollower = await status((await forwardPort(second.bind)).address);
  expect(throughFollower.code).toBe(1);
  expect(throughFollower.stdout).toContain(
    `STATE UNKNOWN: 1 of 3 voters are reachable from this host, but ${second.address} reports that it is in contact with the leader ${leader.address}`,
  );
  expect(throughFollower.stdout).not.toMatch(HARMFUL);

  // The leader still counts the member as healthy when this status begins.
  await third.program.stop('SIGKILL');
  const degraded = await status(gateway.address);
  expect(degraded.code).toBe(1);
  expect(degraded.stdout).toContain('2 of 3 voters are healthy');
  expect(degraded.stdout).toContain(`${third.address} does not answer`);
  expect(degraded.stdout).not.toMatch(HARMFUL);
});

test('advises to recover only when the survivor itself has lost its leader', async () => {
  const [leader, second, survivor] = await startCluster('lost');
  const gateway = await forwardPort(survivor.bind);
  await Promise.all([leader, second].map(({ program }) => program.stop('SIGKILL')));
  await expect
    .poll(async () => (await status(gateway.address)).stdout, PATIENT)
    .toMatch(/^NOT OK: NO MAJORITY: 1 of 3 voters are reachable.*quorate recover/);
  expect((await status(gateway.address)).stdout).not.toMatch(
    /rename|new, empty data directory|not a member/,
  );
});

test('a new node that reaches only a follower is not told to recover the cluster', async () => {
  const [leader, follower] = await startCluster('joining');
  leader.port.stopAccepting();
  const place = ['--dir', join(root, 'joining-4'), '--address', `127.0.0.1:${await freePort()}`];
  const joining = Program.quorate(['start', ...place, '--join', follower.address]);
  await joining.says(`is in contact with the leader ${leader.address}, but the request to join`);
  expect(joining.stderr).not.toMatch(HARMFUL);
});

// A job that fails shows in `quorate status` and the metrics, wherever the application runs.
import { expect, test } from 'vitest';
import { connect, type Database, startNode } from '../../../dist/index.js';
import { exposition, nodeMetrics } from '../../../src/common/metrics/index.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { quorateInProcess } from '../../support/processes/program.ts';
import { SOON, TLS, TLS_FLAGS } from '../../support/processes/replicas.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';

const SECRET = 'card 4111 was declined';

test('a failing job of a member, a replica or a tenant is a warning and a metric, until it succeeds', async () => {
  const logged: string[] = [];
  const log = ({ message }: { message: string }): void => void logged.push(message);
  await using member = await startNode({
    dir: directoryForTest('member'),
    address: await freeAddress(),
    tls: TLS,
    acceptTokens: true,
    log,
  });
  const servers = [member.address];
  await using replica = await startNode({
    replica: true,
    join: servers,
    dir: directoryForTest('replica'),
    address: await freeAddress(),
    tls: TLS,
    log,
  });
  const token = await member.cluster.tokens.add('tenant', { databases: 'tenant' });
  await using tenant = connect({ servers, database: 'tenant', tls: { ca: TLS.cert }, token, log });
  const databases: Database[] = [member.database('member'), replica.database('replica'), tenant];
  let isBroken = true;
  for (const database of databases) {
    database.once('yearly', { cron: '0 0 1 1 *' }, async () => undefined);
    database.once('charge', { every: '1s', onError: () => undefined }, async () => {
      if (isBroken) throw new Error(SECRET);
    });
  }
  const status = () => quorateInProcess(['status', '-s', member.address, ...TLS_FLAGS]);
  const metrics = async (): Promise<string> =>
    exposition(nodeMetrics(await member.measurements()), 'prometheus');

  for (const { name } of databases) {
    const warning = `Warning: the scheduled job "charge" in ${name} has failed in its last \\d+ runs`;
    await expect
      .poll(status, SOON)
      .toMatchObject({ code: 0, stdout: expect.stringMatching(warning) });
    expect(await metrics()).toContain(`quorate_job_failed_runs{database="${name}",name="charge"}`);
  }
  expect(await member.readiness()).toMatchObject({ state: 'serving' });
  expect((await status()).stdout + (await metrics())).not.toContain(SECRET);
  const { failingJobs } = await tenant.cluster.status(member.address);
  expect(failingJobs).toMatchObject([{ database: 'tenant', name: 'charge' }]);
  expect(logged.filter((line) => line.includes('yearly is new'))).toHaveLength(3);

  isBroken = false;
  await expect.poll(async () => (await status()).stdout, SOON).not.toContain('scheduled job');
  expect(await metrics()).not.toContain('quorate_job_failed_runs{');
});

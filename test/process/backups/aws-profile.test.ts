/* Quorate cannot read the profile in AWS_PROFILE, and never uses the container's role in its place. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, expect, test, vi } from 'vitest';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { answerOf, startInProcess, stopAll } from '../../support/processes/program.ts';
import { S3Server } from '../../support/s3-server.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('aws-profile');
const PATIENCE = { timeout: 90_000, interval: 200 };
const REFUSAL = 'AWS_PROFILE is not supported';

afterEach(async () => {
  vi.unstubAllEnvs();
  await stopAll();
});

test('a node that has run before serves without backups, while new nodes and commands refuse', async (context) => {
  const s3 = await S3Server.start();
  let askedForRole = 0;
  const agent = createServer((_request, response) => {
    askedForRole++;
    const keys = { AccessKeyId: s3.accessKeyId, SecretAccessKey: s3.secretAccessKey, Token: 'x' };
    response.end(JSON.stringify({ ...keys, Expiration: new Date(Date.now() + 3_600_000) }));
  });
  await once(agent.listen(0, '127.0.0.1'), 'listening');
  context.onTestFinished(async () => {
    agent.closeAllConnections();
    agent.close();
    await s3.close();
  });
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, '');
  const { port } = agent.address() as AddressInfo;
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `http://127.0.0.1:${port}/role`);
  vi.stubEnv('AWS_ENDPOINT_URL', s3.endpoint);
  vi.stubEnv('AWS_REGION', s3.region);
  const dir = join(root, 'existing');
  const backup = { everyMs: ONE_BACKUP.everyMs, to: 's3://bucket/shop' };
  const first = await startInProcess(dir, { backup });
  const { address } = first;
  await first.database('app').execute('CREATE TABLE note (text)');
  await expect.poll(async () => (await first.status()).backup?.last, PATIENCE).toBeTruthy();
  await first.close();

  vi.stubEnv('AWS_PROFILE', 'archive');
  const before = [askedForRole, s3.requests.length];
  const node = await startInProcess(dir, { address, backup });
  await node.database('app').execute("INSERT INTO note VALUES ('served')");
  const status = () => answerOf(['status', '-s', address]);
  await expect.poll(status, PATIENCE).toEqual({ code: 1, said: expect.stringContaining(REFUSAL) });
  for (const options of [{}, { join: [address] }]) {
    const starting = startInProcess(join(root, 'new'), { backup, ...options });
    await expect(starting).rejects.toThrow(REFUSAL);
  }
  const listed = await answerOf(['restore', '--list', backup.to]);
  expect(listed).toEqual({ code: 2, said: expect.stringContaining(REFUSAL) });
  await node.close();
  expect([askedForRole, s3.requests.length]).toEqual(before);

  vi.stubEnv('AWS_PROFILE', '');
  await startInProcess(dir, { address, backup });
  await expect.poll(status, PATIENCE).toMatchObject({ code: 0 });
});

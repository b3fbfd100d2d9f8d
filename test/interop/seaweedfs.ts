import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AwsClient } from 'aws4fetch';
import { eventually, freePort, runCommand } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';

const KEYS = { accessKeyId: 'TESTKEYID', secretAccessKey: 'test/secret+key' };

/** Why SeaweedFS cannot be started; undefined = it can. */
export async function seaweedfsProblem(): Promise<string | undefined> {
  const { code } = await runCommand(['sh', '-c', 'command -v weed']);
  return code === 0 ? undefined : 'the program weed is missing: run .ci/install peers';
}

/**
 * Starts SeaweedFS on 127.0.0.1, as an S3 server that checks signatures and has the bucket "bucket". Returns the options
 * that reach it. `Program.killAll` ends it.
 */
export async function startSeaweedfs(directory: string) {
  mkdirSync(directory);
  const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }];
  const identities = [{ name: 'backups', credentials, actions: ['Admin'] }];
  writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities }));
  const port = await freePort();
  const ports = [`-s3.port=${port}`, `-s3.port.grpc=${await freePort()}`, '-s3.port.iceberg=0'];
  for (const part of ['master', 'volume', 'filer'])
    ports.push(`-${part}.port=${await freePort()}`, `-${part}.port.grpc=${await freePort()}`);
  const local = ['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false'];
  const files = ['-dir=.', '-filer.localSocket=filer.sock', '-s3.localSocket=s3.sock'];
  const s3 = ['-s3', '-s3.config=s3.json', '-master.volumeSizeLimitMB=64', '-volume.max=64'];
  const server = new Program(['weed', 'server', ...local, ...ports, ...files, ...s3], {
    cwd: directory,
  });
  const endpoint = `http://127.0.0.1:${port}`;
  const client = new AwsClient({ ...KEYS, service: 's3', region: 'us-east-1', retries: 0 });
  const put = (path: string): Promise<Response> =>
    client.fetch(`${endpoint}/${path}`, { method: 'PUT', body: '' });
  await eventually('SeaweedFS', async () => (await put('bucket')).ok || undefined, 120_000).catch(
    (cause) => Promise.reject(new Error(`SeaweedFS does not start:\n${server.stderr}`, { cause })),
  );
  return { endpoint, ...KEYS };
}

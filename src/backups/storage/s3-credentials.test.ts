import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { S3Server } from '../../../test/support/s3-server.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { systemClock } from '../../common/platform/index.ts';
import { connectToBucket } from './open-bucket.ts';
import { S3CredentialCache } from './s3-credentials.ts';
import { s3Settings } from './s3-options.ts';

const HOUR_MS = 3_600_000;
const root = directoryForFile('credentials');
const tokenFile = join(root, 'token');
let s3: S3Server;
let agentUrl: string;
let answer: (request: IncomingMessage, body: string) => [status: number, body: string];
const agent = createServer(async (request, response) => {
  const [status, body] = answer(request, Buffer.concat(await request.toArray()).toString());
  response.writeHead(status).end(body);
});

beforeAll(async () => {
  s3 = await S3Server.start();
  await once(agent.listen(0, '127.0.0.1'), 'listening');
  agentUrl = `http://127.0.0.1:${(agent.address() as AddressInfo).port}`;
});

beforeEach(() => {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, '');
  writeFileSync(tokenFile, 'first-token\n');
});

afterEach(() => void vi.unstubAllEnvs());

afterAll(async () => {
  agent.closeAllConnections();
  agent.close();
  await s3.close();
});

function containerAnswer(token: string, expiresAt: number): [number, string] {
  const keys = { AccessKeyId: s3.accessKeyId, SecretAccessKey: s3.secretAccessKey };
  const Expiration = new Date(expiresAt).toISOString();
  return [200, JSON.stringify({ ...keys, Token: token, Expiration, RoleArn: 'role' })];
}

function useContainerAgent(): void {
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `${agentUrl}/v1/credentials`);
  vi.stubEnv('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE', tokenFile);
}

/** Makes a request that the S3 server checks, and returns the session token that it carried. */
async function sessionTokenUsed(): Promise<string | undefined> {
  await connectToBucket('s3://bucket', { endpoint: s3.endpoint, region: s3.region }).list();
  return s3.requests.at(-1)?.sessionToken;
}

test("requests are signed with the credentials of a container's agent", async () => {
  useContainerAgent();
  answer = ({ url, headers }) =>
    containerAnswer(`${url} ${headers.authorization}`, Date.now() + HOUR_MS);
  expect(await sessionTokenUsed()).toBe('/v1/credentials first-token');
});

test('the token of a service account is exchanged for the credentials of a role', async () => {
  vi.stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', tokenFile);
  vi.stubEnv('AWS_ROLE_ARN', 'arn:aws:iam::1:role/backups');
  vi.stubEnv('AWS_ENDPOINT_URL_STS', agentUrl);
  let asked = {};
  answer = (_, body) => {
    asked = Object.fromEntries(new URLSearchParams(body));
    const keys = `<AccessKeyId>${s3.accessKeyId}</AccessKeyId><SecretAccessKey>${s3.secretAccessKey}</SecretAccessKey>`;
    const rest = '<SessionToken>a+b=</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration>';
    return [200, `<AssumeRoleWithWebIdentityResponse><Credentials>${keys}${rest}</Credentials>`];
  };
  expect(await sessionTokenUsed()).toBe('a+b=');
  expect(asked).toEqual({
    Action: 'AssumeRoleWithWebIdentity',
    Version: '2011-06-15',
    RoleArn: 'arn:aws:iam::1:role/backups',
    RoleSessionName: 'quorate',
    WebIdentityToken: 'first-token',
  });
  answer = () => [400, '<Error><Code>InvalidIdentityToken</Code><Message>first-token</Message>'];
  const cache = new S3CredentialCache(s3Settings('s3://bucket').credentials);
  await expect(cache.get()).rejects.toThrow(/^cannot get credentials .*: InvalidIdentityToken$/);
});

test('credentials are renewed before they expire, and outlast a failure of the agent until then', async () => {
  useContainerAgent();
  let now = 0;
  let calls = 0;
  answer = ({ headers }) => containerAnswer(`${++calls} ${headers.authorization}`, now + HOUR_MS);
  const clock = { ...systemClock, wallMs: () => now };
  const cache = new S3CredentialCache(s3Settings('s3://bucket').credentials, clock);
  const token = async (): Promise<string> => (await cache.get()).sessionToken;
  expect(await Promise.all([token(), token()])).toEqual(['1 first-token', '1 first-token']);
  writeFileSync(tokenFile, 'second-token');
  now += HOUR_MS / 2;
  expect(await token()).toBe('1 first-token');
  now += HOUR_MS / 2 - 60_000;
  expect(await token()).toBe('2 second-token');
  answer = () => [500, ''];
  now += HOUR_MS - 60_000;
  expect(await token()).toBe('2 second-token');
  now += 60_000;
  await expect(token()).rejects.toMatchObject({ code: 'S3_FAILED' });
});

test('keys come first, half a key is refused, and so is an agent across the network without TLS', () => {
  // Only settings are read here. Nothing is sent.
  const sourceOf = () => s3Settings('s3://bucket').credentials;
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', 'http://agent.invalid/');
  expect(sourceOf).toThrow('must be an https URL');
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI', '/v2/credentials/1');
  expect(sourceOf()).toMatchObject({ kind: 'container', url: { pathname: '/v2/credentials/1' } });
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  expect(sourceOf).toThrow('needs credentials');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  expect(sourceOf().kind).toBe('keys');
});

test('a profile is refused, and not replaced by the role of the container', () => {
  const sourceOf = () => s3Settings('s3://bucket').credentials.kind;
  useContainerAgent();
  for (const unset of ['', 'default']) {
    vi.stubEnv('AWS_PROFILE', unset);
    expect(sourceOf()).toBe('container');
  }
  vi.stubEnv('AWS_PROFILE', 'archive');
  expect(sourceOf).toThrow('AWS_PROFILE is not supported');
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  expect(sourceOf()).toBe('keys');
});

test("the token of a service account goes to the endpoint that Amazon's clients would choose", () => {
  // Only settings are read here. Nothing is sent.
  const hosts = () => {
    const { bucketUrl, credentials } = s3Settings('s3://bucket', { region: 'eu-west-1' });
    return [bucketUrl.host, 'url' in credentials && credentials.url.host];
  };
  const ofAmazon = ['s3.eu-west-1.amazonaws.com', 'sts.eu-west-1.amazonaws.com'];
  vi.stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', tokenFile);
  vi.stubEnv('AWS_ROLE_ARN', 'role');
  expect(hosts()).toEqual(ofAmazon);
  vi.stubEnv('AWS_ENDPOINT_URL', 'https://all.invalid');
  expect(hosts()).toEqual(['all.invalid', 'all.invalid']);
  vi.stubEnv('AWS_ENDPOINT_URL_S3', 'https://s3.invalid');
  expect(hosts()).toEqual(['s3.invalid', 'all.invalid']);
  for (const unusable of ['http://all.invalid', 'https://{bucket}.all.invalid']) {
    vi.stubEnv('AWS_ENDPOINT_URL', unusable);
    expect(hosts).toThrow('AWS_ENDPOINT_URL_STS');
  }
  vi.stubEnv('AWS_ENDPOINT_URL_STS', 'https://sts.invalid');
  expect(hosts()).toEqual(['s3.invalid', 'sts.invalid']);
  vi.stubEnv('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS', 'true');
  expect(hosts()).toEqual(ofAmazon);
});

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { type S3Fault, type S3Request, S3Server } from '../../../test/support/s3-server.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { openDisk, timeLimit } from '../../common/platform/index.ts';
import { connectToBucket } from './open-bucket.ts';
import { partBytesFor, type S3Client } from './s3-client.ts';
import { S3Http } from './s3-http.ts';
import { s3Settings } from './s3-options.ts';

let server: S3Server;
let client: S3Client;
const root = directoryForFile('s3');
const { signal } = new AbortController();
const text = (content: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(content);

async function upload(name: string, signal: AbortSignal): Promise<void> {
  const file = await (await openDisk(root)).open(name, 'read');
  const { size } = statSync(join(root, name));
  await client.upload(name, file, size, signal).finally(() => file.close());
}

beforeAll(async () => {
  server = await S3Server.start();
});

beforeEach(() => {
  server.objects.clear();
  server.requests.length = 0;
  server.fault = () => undefined;
  // A prefix with everything that has to be encoded, in a URL and in its signature.
  client = connectToBucket('s3://bucket/a b/ü+(1)*&=/', server.options);
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

afterAll(async () => {
  await server.close();
});

test('objects are written, listed over several pages, read and removed', async () => {
  const names = ['1/a', '1/b', '2/c d', '2/e', '3/f'];
  for (const name of names) await client.put(name, text(name));
  expect(server.objects.has('a b/ü+(1)*&=/2/c d')).toBe(true);
  await client.delete('1/b');
  const listed = await client.list();
  expect(listed.map(({ key }) => key)).toEqual(['1/a', '2/c d', '2/e', '3/f']);
  expect(listed[1]?.bytes).toBe(5);
  expect(await client.get('2/c d')).toBe('2/c d');
});

test('a partial listing reads on behind pages that are empty or short', async () => {
  const names = Array.from({ length: 30 }, (_, n) => `1/${String(n).padStart(2, '0')}`);
  for (const name of names) await client.put(name, text(name));
  const truncated =
    '<IsTruncated>true</IsTruncated><NextContinuationToken>page+0</NextContinuationToken>';
  const body = `<ListBucketResult>${truncated}</ListBucketResult>`;
  server.fault = ({ query }) =>
    query.has('continuation-token') ? undefined : { kind: 'answer', body };
  const keys = (await client.list(signal, '1/', '1/')).map(({ key }) => key);
  expect(keys.slice(0, 20)).toEqual(names.slice(0, 20));
  expect(keys.length).toBeLessThan(names.length);
});

test('a large file is sent in parts, and downloaded completely over breaking connections', async () => {
  const bytes = randomBytes(17 * 2 ** 20);
  writeFileSync(join(root, 'large'), bytes);
  let faults = 0;
  server.fault = ({ method, query }) => {
    if (method === 'PUT' && query.get('partNumber') === '2' && faults++ < 2) {
      return faults === 1 ? { kind: 'hang-up' } : { kind: 'status', status: 503, code: 'SlowDown' };
    }
    // The upload has succeeded, but the answer is lost.
    const isEnd = method === 'POST' && query.has('uploadId') && server.uploads.size > 0;
    return isEnd ? { kind: 'lost-answer' } : undefined;
  };
  await upload('large', signal);
  expect(server.uploads.size).toBe(0);
  expect(server.requests.filter(({ query }) => query.has('partNumber'))).toHaveLength(4);
  let broken = 0;
  server.fault = () => (broken++ < 2 ? { kind: 'hang-up' } : undefined);
  await client.download('large', join(root, 'again'));
  expect(Buffer.compare(readFileSync(join(root, 'again')), bytes)).toBe(0);
});

test('a lost request to join a few parts, or to begin a download, is given up within a minute (LAG)', async () => {
  const send = vi.spyOn(S3Http.prototype, 'send');
  const lastLimitMs = () => send.mock.lastCall?.[0].timeoutMs;
  writeFileSync(join(root, 'parts'), new Uint8Array(17 * 2 ** 20));
  await upload('parts', signal);
  expect(lastLimitMs()).toBeLessThan(60_000);
  expect(send.mock.lastCall?.[0].limitsSilence).toBe(true);
  await client.download('parts', join(root, 'joined'));
  expect(lastLimitMs()).toBeLessThan(60_000);
});

test('a request is retried after a temporary failure', async () => {
  const faults: { isMeant: (request: S3Request) => boolean; fault: S3Fault }[] = [
    {
      // A socket was silent for too long.
      isMeant: ({ method }) => method === 'PUT',
      fault: { kind: 'status', status: 400, code: 'RequestTimeout' },
    },
    {
      isMeant: ({ query }) => query.has('partNumber'),
      fault: { kind: 'status', status: 409, code: 'OperationAborted' },
    },
    { isMeant: ({ key }) => key === '', fault: { kind: 'hang-up' } },
    {
      // The status was sent before the server knew how it ends.
      isMeant: ({ query }) => query.has('uploadId') && !query.has('partNumber'),
      fault: { kind: 'status', status: 200, code: 'InternalError' },
    },
    { isMeant: ({ method }) => method === 'DELETE', fault: { kind: 'lost-answer' } },
  ];
  server.fault = (request) => {
    const at = faults.findIndex(({ isMeant }) => isMeant(request));
    return at < 0 ? undefined : faults.splice(at, 1)[0].fault;
  };
  writeFileSync(join(root, 'large'), new Uint8Array(17 * 2 ** 20));
  await upload('large', signal);
  expect((await client.list()).map(({ key }) => key)).toEqual(['large']);
  await client.delete('large');
  expect(faults).toEqual([]);
  expect([server.objects.size, server.uploads.size]).toEqual([0, 0]);
});

test('status 200 without the documented answer is no success, and the request is retried', async () => {
  const prologue = '<?xml version="1.0" encoding="UTF-8"?>\n  ';
  const isCompletion = ({ method, query }: S3Request) => method === 'POST' && query.has('uploadId');
  const answers: [isMeant: (request: S3Request) => boolean, body: string][] = [
    [({ query }) => query.has('uploads'), `${prologue}<InitiateMultipartUploadResult><UploadId>1`],
    [({ query }) => query.has('partNumber'), '<html>Please log in</html>'],
    [isCompletion, prologue],
    [isCompletion, `${prologue}<CompleteMultipartUploadResult xmlns="x"><Location>`],
    [({ key }) => key === '', '<ListBucketResult><IsTruncated>false</IsTruncated>'],
    [({ method, key }) => method === 'PUT' && key.endsWith('small'), ''],
    [({ method }) => method === 'DELETE', '<html>Please log in</html>'],
  ];
  server.fault = (request) => {
    const at = answers.findIndex(([isMeant]) => isMeant(request));
    return at < 0 ? undefined : { kind: 'answer', body: answers.splice(at, 1)[0][1] };
  };
  writeFileSync(join(root, 'large'), new Uint8Array(17 * 2 ** 20));
  await upload('large', signal);
  await client.put('small', text('1'));
  expect((await client.list()).map(({ key }) => key)).toEqual(['large', 'small']);
  await client.delete('large');
  expect([answers, server.objects.size]).toEqual([[], 1]);
  server.fault = () => ({ kind: 'status', status: 404, code: 'NoSuchBucket' });
  await expect(client.delete('small')).rejects.toThrow('NoSuchBucket');
});

test('an endpoint with {bucket} gives virtual-hosted URLs, which are signed for that host', async () => {
  // The request is not sent to that name: it goes to the local server, which is told the host in the header.
  const urls: string[] = [];
  vi.spyOn(globalThis, 'fetch').mockImplementation((url, options) => {
    urls.push(String(url));
    return server.fetch(new URL(String(url)), options ?? {});
  });
  const endpoint = 'https://{bucket}.s3.invalid';
  const hosted = connectToBucket('s3://bucket/a b', { ...server.options, endpoint });
  await hosted.put('1/c', text('1'));
  expect(await hosted.list()).toMatchObject([{ key: '1/c', bytes: 1 }]);
  expect(urls.map((url) => url.split('?')[0])).toEqual([
    'https://bucket.s3.invalid/a%20b/1/c',
    'https://bucket.s3.invalid/',
  ]);
});

test.each([17 * 2 ** 20, 2 ** 34, 2 ** 34 + 1, 2 ** 38])(
  'a file of %d bytes takes no more parts than any provider accepts',
  (size) => {
    const bytes = partBytesFor(size);
    expect(Math.ceil(size / bytes)).toBeLessThanOrEqual(1_000);
    expect(bytes).toBeGreaterThanOrEqual(16 * 2 ** 20);
    expect(bytes).toBeLessThan(2 ** 29);
  },
);

test('a time limit survives garbage collection if only another signal refers to it', async () => {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const signal = AbortSignal.any([new AbortController().signal, timeLimit(100)]);
  const ended = once(signal, 'abort');
  await setImmediate();
  collect();
  await ended;
  expect(signal.reason).toMatchObject({ message: 'no response within 0 s' });
});

test('a refused or cancelled upload leaves nothing behind', async () => {
  writeFileSync(join(root, 'large'), new Uint8Array(20 * 2 ** 20));
  server.fault = ({ query }) =>
    query.get('partNumber') === '2'
      ? { kind: 'status', status: 403, code: 'AccessDenied' }
      : undefined;
  const refused = upload('large', signal);
  await expect(refused).rejects.toMatchObject({ code: 'S3_FAILED' });
  const stop = new AbortController();
  server.fault = ({ query }) => {
    if (query.has('partNumber')) stop.abort(new Error('stopped'));
    return undefined;
  };
  await expect(upload('large', stop.signal)).rejects.toThrow('stopped');
  expect([server.uploads.size, server.objects.size]).toEqual([0, 0]);
});

test('refusals contain advice, and no secret', async () => {
  const cases = [
    [{ secretAccessKey: 'another secret' }, 'AWS_SECRET_ACCESS_KEY'],
    [{ accessKeyId: 'OTHERKEY' }, 'AWS_ACCESS_KEY_ID'],
    [{ region: 'elsewhere' }, '--s3-region'],
  ] as const;
  for (const [change, cure] of cases) {
    const refused = connectToBucket('s3://bucket/x', { ...server.options, ...change });
    const error: Error = await refused.list().then(
      () => new Error('was let in'),
      (reason: Error) => reason,
    );
    expect(error.message).toContain(cure);
    expect(error.message).not.toMatch(/another secret|test\/secret|OTHERKEY/);
  }
  const nowhere = connectToBucket('s3://other/x', server.options);
  await expect(nowhere.list()).rejects.toThrow(/NoSuchBucket.*create the bucket/);
});

test('missing options come from the environment', () => {
  for (const name of [
    'AWS_ENDPOINT_URL_S3',
    'AWS_ENDPOINT_URL',
    'AWS_REGION',
    'AWS_DEFAULT_REGION',
  ])
    vi.stubEnv(name, '');
  vi.stubEnv('AWS_ACCESS_KEY_ID', '');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'x');
  expect(() => s3Settings('s3://bucket')).toThrow(
    /set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY/,
  );
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_REGION', 'eu-west-1');
  const settings = s3Settings('s3://bucket//deep//er/');
  expect(settings).toMatchObject({
    prefix: 'deep/er/',
    region: 'eu-west-1',
    credentials: { accessKeyId: 'id' },
  });
  expect(settings.bucketUrl.href).toBe('https://s3.eu-west-1.amazonaws.com/bucket');
  const { bucketUrl } = s3Settings('s3://bucket', { region: 'cn-north-1' });
  expect(bucketUrl.href).toBe('https://s3.cn-north-1.amazonaws.com.cn/bucket');
  vi.stubEnv('AWS_ENDPOINT_URL', 'http://127.0.0.1:9000');
  expect(s3Settings('s3://bucket').bucketUrl.host).toBe('127.0.0.1:9000');
});

test.each([
  ['s3://', /valid bucket name/],
  ['s3://id:secret@bucket/x', /must not contain credentials/],
  ['s3://bucket/x?region=y', /prefix/],
  ['s3://bucket/../x', /prefix/],
])('%s is refused', (url, reason) => {
  expect(() => s3Settings(url, server.options)).toThrow(reason);
  expect(() => s3Settings(url, server.options)).not.toThrow(/secret@/);
});

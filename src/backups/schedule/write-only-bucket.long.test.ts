import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { freePort } from '../../../test/support/processes/processes.ts';
import { type S3Request, S3Server } from '../../../test/support/s3-server.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { startNode } from '../../app/start-node.ts';
import { parseBackupName } from '../../common/base/index.ts';
import { parseLogFileName } from '../storage/log-files.ts';

vi.setConfig({ testTimeout: 180_000 });

const root = directoryForFile('write-only');
const WAIT = { timeout: 40_000, interval: 200 };

const isNoUpload = ({ method }: S3Request): boolean => method !== 'PUT';
const isDownload = ({ method, key }: S3Request): boolean => method === 'GET' && key !== '';

test.concurrent.for([
  { refuses: 'all but uploads', code: 'AccessDenied', isRefused: isNoUpload },
  { refuses: 'downloads', code: 'AccessDenied', isRefused: isDownload },
  { refuses: 'cold objects', code: 'InvalidObjectState', isRefused: isDownload },
])(
  'a bucket that refuses $refuses gets backups and their log',
  async ({ refuses, code, isRefused }, { onTestFinished }) => {
    const server = await S3Server.start();
    const [to, s3] = ['s3://bucket', server.options];
    server.fault = (request) =>
      isRefused(request) ? { kind: 'status', status: 403, code } : undefined;
    const place = { dir: join(root, refuses), address: `127.0.0.1:${await freePort()}` };
    // An empty node would wait for a bucket that it cannot list.
    await (await startNode(place)).close();
    const node = await startNode({ ...place, backup: { everyMs: 7_000, to, s3 } });
    onTestFinished(() => node.close().finally(() => server.close()));
    const db = node.database('app');
    const newestBackup = async (): Promise<number> =>
      parseBackupName((await node.status()).backup?.last ?? '')?.index ?? 0;
    const archivedIndexes = (): number[] =>
      [...server.objects.keys()].map((key) => parseLogFileName('', key.split('/')[1])?.last ?? 0);

    await db.execute('create table t (v)');
    await vi.waitUntil(newestBackup, WAIT);
    const { index } = await db.execute("insert into t values ('archived')");
    await vi.waitUntil(() => archivedIndexes().some((last) => last >= index), WAIT);
    const later = await db.execute("insert into t values ('copied')");
    await vi.waitUntil(async () => (await newestBackup()) >= later.index, WAIT);
    await vi.waitUntil(async () => (await node.status()).backup?.problem.includes(code), WAIT);

    server.fault = () => undefined;
    await db.restore(to, { s3, as: 'copy' });
    const rows = await node.database('copy').query('select v from t');
    expect(rows).toEqual([{ v: 'archived' }, { v: 'copied' }]);
  },
);

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { S3Server } from '../../../test/support/s3-server.ts';
import { backupName, MANIFEST, UPLOAD_PLAN } from './manifest.ts';
import { openBucket } from './open-bucket.ts';
import { openStorage } from './open-storage.ts';

test('listing a large folder after a file name returns only the first few files', async () => {
  const server = await S3Server.start();
  try {
    const storage = openBucket({ to: 's3://bucket/here', s3: server.options }, tmpdir());
    for (const file of ['a', 'b', 'c', 'd', 'e'])
      await storage.write('one', file, new Uint8Array(1));
    const filesOf = async (after?: string) => {
      return [...((await storage.folder('one', undefined, after))?.files.keys() ?? [])];
    };
    expect(await filesOf()).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(await filesOf('b')).toEqual(['c', 'd', 'e']);
    expect(await filesOf('e')).toEqual([]);
    for (let n = 10; n < 40; n++) await storage.write('one', `f${n}`, new Uint8Array(1));
    expect(await filesOf('e')).toHaveLength(20);
  } finally {
    await server.close();
  }
});

test('a backup is not uploaded over one of the same name (KEPT)', async () => {
  const server = await S3Server.start();
  try {
    const storage = openBucket({ to: 's3://bucket/here', s3: server.options }, tmpdir());
    const manifest = {
      time: 1_000,
      index: 1,
      cluster: 'one',
      period: 0,
      node: 'n1:1',
      databases: [],
    };
    const publish = async (content: string) => {
      const staged = await storage.stage('same-name');
      writeFileSync(join(staged, 'app.sqlite'), content);
      await storage.publish(staged, manifest, async () => {}, new AbortController().signal);
    };
    await publish('first');
    await expect(publish('other')).rejects.toThrow('exists already');
    await storage.removeStaged('same-name');
    expect(await storage.text(backupName(manifest), 'app.sqlite')).toBe('first');
  } finally {
    await server.close();
  }
});

test.each(['s3:bucket', 's3:/bucket/x', 'S3:https://s3.example.com/bucket'])(
  '%s is no directory',
  async (to) => {
    await expect(openStorage({ to })).rejects.toThrow(
      'valid bucket name. Use the form s3://BUCKET/PREFIX',
    );
  },
);

test('a member that has lost its claim does not publish its backup', async () => {
  const server = await S3Server.start();
  const staged = mkdtempSync(join(tmpdir(), 'quorate-staged-'));
  try {
    for (const file of ['app.sqlite', MANIFEST]) writeFileSync(join(staged, file), '1');
    const storage = openBucket({ to: 's3://bucket/here', s3: server.options }, tmpdir());
    const database = { name: 'app', file: 'app.sqlite', bytes: 1, sha256: '' };
    const manifest = {
      time: 1_000,
      index: 1,
      cluster: 'one',
      period: 0,
      node: 'n1:1',
      databases: [database],
    };
    const sent: string[][] = [];
    const overtaken = (): Promise<void> => {
      sent.push([...server.objects.keys()]);
      return Promise.reject(new Error('overtaken'));
    };
    const { signal } = new AbortController();
    await expect(storage.publish(staged, manifest, overtaken, signal)).rejects.toThrow('overtaken');
    const files = [UPLOAD_PLAN, 'app.sqlite'].map((file) => `here/${backupName(manifest)}/${file}`);
    expect(sent).toEqual([files]);
    expect([...server.objects.keys()]).toEqual(files);
  } finally {
    rmSync(staged, { recursive: true, force: true });
    await server.close();
  }
});

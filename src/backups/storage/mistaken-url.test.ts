import { expect, test } from 'vitest';
import { DirectoryStorage } from './directory-storage.ts';
import { mistakenUrl } from './mistaken-url.ts';

test.each([
  ['gs://bucket', '--s3-endpoint https://storage.googleapis.com'],
  ['"s3://bucket/daily"', 'has quotes'],
  ['azure://container', 'S3 gateway'],
  ['r2://bucket', '--s3-endpoint'],
  ['file:///mnt/backup', 'pass the path'],
])('backups and restores name the real cause for %s', async (to, advice) => {
  const storage = new DirectoryStorage(to);
  await expect(storage.stage('one')).rejects.toThrow(advice);
  await expect(storage.folders()).rejects.toThrow(advice);
});

test.each(['C://backups', 'backups', '/mnt/gs://bucket'])('%s is a path', (to) => {
  expect(mistakenUrl(to)).toBeUndefined();
});

import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import {
  type ArchiveEnd,
  type ArchiveReport,
  messageOf,
  must,
  QuorateError,
} from '../../common/base/index.ts';
import { unlessAborted } from '../../common/platform/index.ts';
import { readRuns } from '../../core/offline/index.ts';
import { bytesOf } from '../schedule/file-content.ts';
import { chooseBackup, foldersOfCluster, missingFile, openSource } from '../storage/catalogue.ts';
import { decryptedBytes } from '../storage/encrypted-files.ts';
import { type LogFile, logOf } from '../storage/log-files.ts';
import { type BackupStorage, readManifest, type StorageOptions } from '../storage/storage.ts';
import { chooseCluster } from './choose-cluster.ts';

/**
 * Finds out how far a restore from a destination would reach, for the choice between a restore and a recovery.
 * `cluster` is the name in the cluster's backups; without it, the destination must hold those of only one. Never rejects.
 */
export async function findArchiveEnd(
  destination: StorageOptions,
  cluster: string | undefined,
  signal: AbortSignal,
): Promise<ArchiveReport> {
  const place = destination.to;
  try {
    return { place, end: await unlessAborted(endOf(destination, cluster, signal), signal) };
  } catch (error) {
    return { place, problem: messageOf(error) };
  }
}

async function endOf(
  { to, s3, encryptionKey }: StorageOptions,
  cluster: string | undefined,
  signal: AbortSignal,
): Promise<ArchiveEnd> {
  const source = await openSource(to, s3, encryptionKey);
  const { storage } = source;
  const { folders } = await chooseCluster({ ...source, cluster }, undefined, signal);
  const { name } = chooseBackup(folders, to);
  const manifest = await readManifest(storage, name, signal);
  const missing = missingFile(must(folders.find((folder) => folder.name === name)), manifest);
  if (missing !== undefined) throw new QuorateError('BACKUP_DAMAGED', `${name} ${missing}`);
  const file = logOf(foldersOfCluster(folders, manifest.cluster), manifest).chain.at(-1);
  const { index, time, keyId } = manifest;
  const backup = { cluster: manifest.cluster, isEncrypted: keyId !== undefined };
  if (file === undefined || file.last < index) return { ...backup, index, time };
  const term = await lastTermIn(storage, file, signal).catch(() => undefined);
  return { ...backup, index: file.last, term, time: file.time };
}

/** Returns undefined without the file's key. Throws if the file cannot be read. */
async function lastTermIn(
  storage: BackupStorage,
  { folder, name, last }: LogFile,
  signal: AbortSignal,
): Promise<number | undefined> {
  const stored = await bytesOf(storage.read(folder, name, signal));
  const packed = decryptedBytes(stored, storage.encryptionKey);
  if (packed === undefined) return undefined;
  const run = [...readRuns(await promisify(gunzip)(packed))].at(-1);
  return run?.entries[last - run.first]?.term;
}

import {
  type ArchiveEnd,
  type ArchiveReport,
  messageOf,
  must,
  QuorateError,
} from '../../common/base/index.ts';
import { unlessAborted } from '../../common/platform/index.ts';
import { chooseBackup, foldersOfCluster, missingFile, openSource } from '../storage/catalogue.ts';
import { hostReader, readLogFile } from '../storage/log-entries.ts';
import { readManifest, type StorageOptions } from '../storage/storage.ts';
import { chooseCluster } from './choose-cluster.ts';
import { provenLogOf } from './proven-log.ts';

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
  const reader = hostReader(storage);
  const line = foldersOfCluster(folders, manifest.cluster);
  const file = (await provenLogOf(reader, line, manifest, signal)).chain.at(-1);
  const { index, time, keyId } = manifest;
  const backup = { cluster: manifest.cluster, isEncrypted: keyId !== undefined };
  if (file === undefined || file.last < index) return { ...backup, index, time };
  const content = await readLogFile(reader, file, signal).catch(() => undefined);
  const term = content?.entries.get(file.last)?.term;
  return { ...backup, index: file.last, term, time: file.time };
}

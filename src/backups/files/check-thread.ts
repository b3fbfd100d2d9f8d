import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import process from 'node:process';
import { parentPort, workerData } from 'node:worker_threads';
import { messageOf, must, PAGE_SIZE_BYTES, QuorateError } from '../../common/base/index.ts';
import { StoredFile } from '../../common/platform/index.ts';
import type { Engine } from '../../core/engine/index.ts';
import { filePages, type PageSource } from '../../core/pages/index.ts';
import { createEngine } from '../../host/index.ts';
import type { CheckedFile, CheckThreadData } from './check-files.ts';

// Worker thread that hashes and checks the files of a backup. It runs with low priority.

/** Read buffer that is reused for all files, since a backup may have thousands of small ones. */
const chunk = new Uint8Array(256 * PAGE_SIZE_BYTES);
const LOW_PRIORITY = 15;

function pagesOf(file: StoredFile): PageSource {
  return filePages(file.sizeBytes / PAGE_SIZE_BYTES, (page, target) => {
    bytesRead[0] += PAGE_SIZE_BYTES;
    if (file.read((page - 1) * PAGE_SIZE_BYTES, target) === PAGE_SIZE_BYTES) return;
    throw new QuorateError('BACKUP_DAMAGED', `the database file is truncated at page ${page}`);
  });
}

/** The SQLite instance for all checks, since each instance takes megabytes. It is replaced if a check throws. */
let shared: Engine | undefined;

/** Returns the first problem that SQLite finds in a file, or undefined. */
function problemOf(path: string): string | undefined {
  const file = new StoredFile(path, encryptionKey);
  shared ??= createEngine();
  const engine = shared;
  try {
    const connection = engine.open(pagesOf(file), { readOnly: true });
    const statement = must(connection.prepare('pragma integrity_check'));
    const result = statement.step() ? statement.text(0) : 'integrity_check returned no result';
    connection.close();
    return result === 'ok' ? undefined : result;
  } catch (error) {
    engine.abandon();
    shared = undefined;
    return messageOf(error);
  } finally {
    file.close();
  }
}

/** Hashes the stored bytes of a file, without decrypting them. */
function hashOf(path: string): Pick<CheckedFile, 'bytes' | 'sha256'> {
  const file = openSync(path, 'r');
  try {
    const hash = createHash('sha256');
    for (let bytes = 0; ;) {
      const count = readSync(file, chunk, 0, chunk.length, bytes);
      if (count === 0) return { bytes, sha256: hash.digest('hex') };
      hash.update(chunk.subarray(0, count));
      bytes += count;
      bytesRead[0] += count;
    }
  } finally {
    closeSync(file);
  }
}

const {
  integrity,
  files,
  encryptionKey,
  isUrgent,
  bytesRead = [0],
} = workerData as CheckThreadData;
// Lower this thread's priority. Only on Linux does process id 0 mean the calling thread; elsewhere the whole process
// would be slowed down.
if (process.platform === 'linux' && !isUrgent)
  setPriority(0, Math.max(getPriority(0), LOW_PRIORITY));
const checked: CheckedFile[] = files.map((path) => ({
  problem: integrity ? problemOf(path) : undefined,
  ...(isUrgent ? { bytes: statSync(path).size, sha256: '' } : hashOf(path)),
}));
must(parentPort, 'not a worker thread').postMessage(checked);
